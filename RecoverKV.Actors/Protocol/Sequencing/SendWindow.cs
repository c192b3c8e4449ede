namespace RecoverKV.Actors.Protocol.Sequencing;

/// <summary>R3: bounds the batches on their way to a replica that no commit waits for. Over a link that is slower than
/// the writers, they would queue up in front of the entries and parts that it asks for. Not thread-safe.</summary>
internal sealed class SendWindow
{
    private const long MaxBytes = 8 * 1024 * 1024;

    // Links keep their order, so a response to anything after the mark shows that what precedes it has left the queue.
    private (long Round, Uid Uid) _mark;
    private long _beforeMark, _afterMark;

    /// <summary>Counts a batch, unless the window is full.</summary>
    /// <param name="follower">The replica.</param>
    /// <param name="round">The latest heartbeat round that has begun.</param>
    /// <param name="first">The batch's first uid.</param>
    /// <param name="bytes">Its size.</param>
    public bool TryAdd(FollowerProgress follower, long round, Uid first, long bytes)
    {
        if (follower.Round > _mark.Round || follower.Highest >= _mark.Uid)
            (_mark, _beforeMark, _afterMark) = ((round, first.Previous), _afterMark, 0);
        if (follower.Highest.Next >= first) _beforeMark = 0;
        if (_beforeMark + _afterMark >= MaxBytes) return false;
        _afterMark += bytes;
        return true;
    }
}
