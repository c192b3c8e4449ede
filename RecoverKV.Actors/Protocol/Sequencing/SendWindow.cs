using RecoverKV.Actors.Protocol.Pace;

namespace RecoverKV.Actors.Protocol.Sequencing;

/// <summary>R3: the batches that a replica has been sent in one view, and does not have on disk without a gap yet. Not
/// thread-safe.</summary>
/// <param name="flow">Their bound, which outlasts the view.</param>
internal sealed class SendWindow(FlowWindow flow)
{
    // A batch's header and commit message, with their framing.
    private const long Overhead = 512;

    private readonly Queue<(Uid Last, long Bytes, FlowMark Mark)> _sent = new();
    private TimeSpan _lastTook;

    public FlowWindow Flow => flow;

    public long Bytes { get; private set; }

    public bool HasRoom(long bytes) => Bytes == 0 || Bytes + bytes <= flow.Bytes;

    /// <summary>For how long batches wait behind each other.</summary>
    public TimeSpan QueueingAt(TimeSpan now) => _sent.TryPeek(out var oldest) && flow.Fastest is { } fastest
        ? Times.Max(_lastTook, now - oldest.Mark.At) - fastest
        : TimeSpan.Zero;

    /// <summary>The bytes per second that the link carries at most, while batches wait. The last delivery understates
    /// it if that was a small batch behind a large one for another member.</summary>
    public long RateAt(TimeSpan now)
    {
        var seconds = QueueingAt(now).TotalSeconds;
        return (long)Math.Min(Math.Max(flow.Rate, _sent.Peek().Bytes / seconds), (Bytes + flow.MessageBytes) / seconds);
    }

    public void Sent(TimeSpan now, Uid last, long bytes)
    {
        _sent.Enqueue((last, bytes + Overhead, flow.Mark(now)));
        Bytes += bytes + Overhead;
    }

    public void Acknowledged(TimeSpan now, Uid contiguous)
    {
        while (_sent.TryPeek(out var oldest) && oldest.Last <= contiguous)
        {
            Bytes -= _sent.Dequeue().Bytes;
            _lastTook = now - oldest.Mark.At;
            flow.Delivered(oldest.Mark, now, oldest.Bytes);
        }
    }
}
