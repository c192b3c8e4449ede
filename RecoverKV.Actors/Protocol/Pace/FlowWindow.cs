namespace RecoverKV.Actors.Protocol.Pace;

/// <summary>When bytes were sent or requested, and how many had been delivered until then.</summary>
internal readonly record struct FlowMark(TimeSpan At, long Delivered);

/// <summary>
/// R3, R6, R10: how many bytes of batches, entries or parts may be on their way between two nodes. It starts at one
/// small message, and at most doubles in a round trip. It then stays at what the link delivers in two round trips and
/// half a fetch timeout, so a heartbeat behind those bytes is still in time. Not thread-safe.
/// </summary>
internal sealed class FlowWindow(ProtocolOptions options)
{
    // Several messages share the window, so that the link stays busy and heartbeats pass between them.
    private const int MessagesPerWindow = 4;

    // 1 Mbit/s. What a message takes beyond its time at this rate is latency, which no smaller window would cure.
    private const double SlowLink = 125_000;

    private readonly long _most = Math.Max(
        Math.Max(8 * 1024 * 1024, (long)options.BatchBytes * options.BatchesInFlight),
        Math.Max(options.MinWindowBytes, (long)options.FetchBytes * options.FetchesInFlight));

    private long _delivered, _lastBytes;

    // The same as Fastest, unless even the smallest window has taken longer since.
    private TimeSpan _latency = TimeSpan.MaxValue;

    public long Bytes { get; private set; } = options.MinWindowBytes;

    /// <summary>The shortest time that a delivery has taken; null before the first.</summary>
    public TimeSpan? Fastest { get; private set; }

    /// <summary>The bytes per second during the last delivery.</summary>
    public long Rate { get; private set; }

    /// <summary>The size of the next message, unless a single record is larger.</summary>
    public long MessageBytes => Math.Max(options.MinWindowBytes, Bytes / MessagesPerWindow);

    /// <summary>What a request for entries or parts says about their size: 0 if the sender may choose.</summary>
    public int RequestBytes => MessageBytes < options.FetchBytes ? (int)MessageBytes : 0;

    /// <summary>How many such responses may be on their way. With only one, the link is idle for a round trip between
    /// two, which matters unless a record takes it seconds.</summary>
    public int Responses => (int)Math.Min(options.FetchesInFlight, Math.Max(
        Bytes / Math.Max(Math.Min(MessageBytes, options.FetchBytes), _lastBytes),
        _lastBytes < 2 * Rate * options.FetchTimeout.TotalSeconds ? 2 : 1));

    public FlowMark Mark(TimeSpan now) => new(now, _delivered);

    /// <summary>A message has arrived that was sent or requested at the mark.</summary>
    public void Delivered(FlowMark mark, TimeSpan now, long bytes)
    {
        (_delivered, _lastBytes) = (_delivered + bytes, bytes);
        var took = Times.Max(now - mark.At, TimeSpan.FromMicroseconds(100));
        var meanwhile = _delivered - mark.Delivered;
        (Fastest, _latency) = (Times.Min(took, Fastest ?? took), Times.Min(took, _latency));
        if (Bytes == options.MinWindowBytes)
            _latency = Times.Max(_latency, took - TimeSpan.FromSeconds(meanwhile / SlowLink));
        var allowed = options.FetchTimeout / 2 + 2 * _latency;
        Rate = (long)(meanwhile / took.TotalSeconds);
        var fitting = (long)(Rate * allowed.TotalSeconds);
        // A quick delivery of a few bytes says nothing against a large window.
        var next = took > allowed ? Math.Min(Bytes, fitting) : Math.Clamp(fitting, Bytes, Bytes + bytes);
        Bytes = Math.Clamp(next, options.MinWindowBytes, _most);
    }
}
