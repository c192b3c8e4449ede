using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>R5: a question that waits until a uid is applied. One of the three is set.</summary>
internal readonly record struct BlockedRead(
    ICaller Caller, long Bytes, Read? Read = null, ScanRequest? Scan = null, WatchRequest? Watch = null);

/// <summary>
/// R5: the questions that wait for a write which may be committed elsewhere, in the order of the uids that they wait
/// for; bounded for all callers and for each. What waits has memory of its own: a small key must not keep the message
/// of 4 MiB that it came with. Not thread-safe.
/// </summary>
/// <param name="options">The bounds.</param>
internal sealed class BlockedReads(ProtocolOptions options)
{
    private readonly PriorityQueue<BlockedRead, Uid> _waiting = new();

    // Those that do not know their uid yet, in the order of their read index requests.
    private readonly Queue<(BlockedRead Read, ReadPoint Point)> _unindexed = new();
    private long _bytes;

    public long Bytes => _bytes;

    /// <summary>Whether none waits.</summary>
    public bool IsEmpty => _waiting.Count == 0 && _unindexed.Count == 0;

    /// <summary>The read waits for a uid; false if there is no room for it.</summary>
    public bool TryAdd(ICaller caller, Read read, ReadPoint waitFor) =>
        WaitingRequest.Bytes(read) is var bytes && HasRoom(caller, bytes)
        && Add(new BlockedRead(caller, bytes, WaitingRequest.Detach(read)), waitFor);

    /// <summary>The same, of a scan.</summary>
    public bool TryAdd(ICaller caller, ScanRequest scan, ReadPoint waitFor) =>
        WaitingRequest.Bytes(scan) is var bytes && HasRoom(caller, bytes)
        && Add(new BlockedRead(caller, bytes, Scan: WaitingRequest.Detach(scan)), waitFor);

    /// <summary>The same, of a watch: the copy that waits; null if there is no room for it.</summary>
    public WatchRequest? TryAdd(ICaller caller, WatchRequest watch, ReadPoint waitFor)
    {
        var bytes = WaitingRequest.Bytes(watch);
        if (!HasRoom(caller, bytes)) return null;
        watch = watch with { Range = watch.Range.Detach() };
        Add(new BlockedRead(caller, bytes, Watch: watch), waitFor);
        return watch;
    }

    /// <summary>Whether one waits for no more than this uid.</summary>
    public bool AnyUpTo(Uid applied) => _waiting.TryPeek(out _, out var waitFor) && waitFor <= applied;

    /// <summary>Those whose read index has arrived now wait for it.</summary>
    public void Resolve(ReadIndex index)
    {
        while (_unindexed.TryPeek(out var next) && index.Resolve(next.Point) is { Request: 0, Uid: var uid })
            _waiting.Enqueue(_unindexed.Dequeue().Read, uid);
    }

    /// <summary>Takes out the one that waits for the lowest uid, or else for a read index; there must be one.</summary>
    public BlockedRead Take()
    {
        var blocked = _waiting.Count > 0 ? _waiting.Dequeue() : _unindexed.Dequeue().Read;
        Count(blocked, -1);
        return blocked;
    }

    // Without a lease every read waits, so one that exceeds a share must get its turn.
    private bool HasRoom(ICaller caller, long bytes) => IsEmpty
        || (_waiting.Count + _unindexed.Count < options.WaitingReads && _bytes + bytes <= options.WaitingReadBytes
            && caller.Share.Reads < Share.Of(options.WaitingReads)
            && caller.Share.ReadBytes + bytes <= Share.Of(options.WaitingReadBytes));

    private bool Add(BlockedRead blocked, ReadPoint waitFor)
    {
        if (waitFor.Request > 0) _unindexed.Enqueue((blocked, waitFor));
        else _waiting.Enqueue(blocked, waitFor.Uid);
        Count(blocked, 1);
        return true;
    }

    private void Count(BlockedRead blocked, int sign)
    {
        _bytes += sign * blocked.Bytes;
        blocked.Caller.Share.Reads += sign;
        blocked.Caller.Share.ReadBytes += sign * blocked.Bytes;
    }
}
