namespace RecoverKV.Actors.Protocol;

/// <summary>
/// R8: how long a write that begins at a random moment waits for one replica. Each heartbeat round or probe stands for
/// such a write. They begin at regular times, so a long pause weighs as much as all the writes that it would hold up.
/// Not thread-safe.
/// </summary>
internal sealed class DelayMeter(ProtocolOptions options)
{
    /// <summary>How many windows the result covers.</summary>
    public const int Windows = 10;

    // With fewer, the slow start of a process on a busy machine would count as a lasting delay.
    private const int MinWindows = 6;

    private readonly TimeSpan _longest = options.Window;
    private readonly int _samplesPerWindow = (int)Math.Ceiling(options.Window / options.HeartbeatInterval);
    private readonly Queue<(long Number, TimeSpan At, Uid Last)> _open = new();
    private readonly Queue<TimeSpan> _windows = new();
    private TimeSpan _sum;
    private int _samples;

    /// <summary>The mean delay in the recent windows, without the worst one, so that a single pause does not count.
    /// Null until there are enough of them.</summary>
    public TimeSpan? Delay { get; private set; }

    /// <summary>Whether <see cref="Delay"/> covers all its windows.</summary>
    public bool IsFull => _windows.Count == Windows;

    /// <summary>The mean delay in the last complete window.</summary>
    public TimeSpan Latest { get; private set; }

    /// <summary>The one rule: whether a delay is noticeably longer than another one. The allowance grows with the other
    /// delay, because jitter does. False if either is not known.</summary>
    public static bool Exceeds(TimeSpan? delay, TimeSpan? other, ProtocolOptions options) =>
        delay > 1.5 * other + options.ToleratedDelay;

    /// <summary>Whether a delay is within half of that allowance. False if either is not known.</summary>
    public static bool Matches(TimeSpan? delay, TimeSpan? other, ProtocolOptions options) =>
        delay <= 1.25 * other + options.ToleratedDelay / 2;

    /// <summary>The delay of the fastest majority; null if too few delays are known.</summary>
    public static TimeSpan? OfMajority(IEnumerable<TimeSpan?> delays, int majority) =>
        delays.Where(delay => delay is not null).Order().ElementAtOrDefault(majority - 1);

    /// <summary>A round begins. It ends when the replica has answered it and has the entries up to
    /// <paramref name="last"/> on disk, or after one window.</summary>
    public void Begin(TimeSpan now, long number, Uid last = default)
    {
        while (_open.TryPeek(out var oldest) && now - oldest.At >= _longest) Add(now - _open.Dequeue().At);
        _open.Enqueue((number, now, last));
    }

    /// <summary>The replica has answered this round, and has the entries up to this uid on disk.</summary>
    public void Reached(TimeSpan now, long number, Uid contiguous = default)
    {
        while (_open.TryPeek(out var oldest) && oldest.Number <= number && oldest.Last <= contiguous)
            Add(now - _open.Dequeue().At);
    }

    /// <summary>The open rounds will not be answered.</summary>
    public void AbandonRounds() => _open.Clear();

    /// <summary>Records the delay of one round.</summary>
    public void Add(TimeSpan delay)
    {
        _sum += Times.Min(delay, _longest);
        if (++_samples < _samplesPerWindow) return;
        _windows.Enqueue(Latest = _sum / _samples);
        (_sum, _samples) = (TimeSpan.Zero, 0);
        if (_windows.Count > Windows) _windows.Dequeue();
        if (_windows.Count < MinWindows) return;
        Delay = (TimeSpan.FromTicks(_windows.Sum(window => window.Ticks)) - _windows.Max()) / (_windows.Count - 1);
    }
}
