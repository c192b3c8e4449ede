using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>What a replica has no room in for more data.</summary>
[Flags]
public enum Lack
{
    /// <summary>There is room.</summary>
    None = 0,

    /// <summary>Its memory: <see cref="ProtocolOptions.MemoryQuota"/>.</summary>
    Memory = 1,

    /// <summary>Its disk, as its host says.</summary>
    Disk = 2,
}

// Room: what adds data is taken only while every in-sync member has room for it. It is refused before it has a uid, so
// that no replica must agree on it; all that has one is stored and applied. Deletions are taken always: they make room.
public sealed partial class ReplicaCore
{
    private readonly RecentWrites _recentWrites = new();
    private string? _diskFull;
    private TimeSpan? _tooTightUntil;
    private long _mostOnDisk = long.MaxValue;

    /// <summary>Whether this replica's disk has room for more data.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="full">Why it has none, in a few words; null if it has.</param>
    /// <param name="most">How large its checkpoint may become until that is said again.</param>
    public void DiskRoom(TimeSpan now, string? full, long most = long.MaxValue)
    {
        if (_stopped) return;
        _now = now;
        if (IsDiskFull && most > _mostOnDisk) _recentWrites.SpaceWasFreed(now);
        (_diskFull, _mostOnDisk) = (full, most);
        Settle();
    }

    /// <summary>Whether its disk has no room, or too little for a write that was just sent. Checkpoints and
    /// compaction then free what they can.</summary>
    internal bool IsDiskFull => _diskFull is not null || _now < _tooTightUntil;

    private Lack Lacks =>
        (_state.Bytes >= _options.MemoryQuota ? Lack.Memory : Lack.None)
        | (_diskFull is not null || _state.FileBytes >= _mostOnDisk ? Lack.Disk : Lack.None);

    // The response to a write that needs this much space and cannot be accepted now; null if it can. It is Busy, which
    // clients retry, if the space may come back by itself: when writes in flight complete, or when a checkpoint
    // truncates the journal after heavy writing.
    private (WriteStatus Status, string Reason)? Refusal(long room)
    {
        if (room == 0 || Mutated(Mutations.QuotaIgnored)) return null;
        // Writes in flight count as if all were new, so the state never exceeds a quota that all members share.
        if (Shortage(_waiterRoom + room) is null) return null;
        if (Shortage(room) is not var (lack, reason)) return (WriteStatus.Busy, "waiting for writes in flight");
        if (_state.FileBytes > _mostOnDisk - PageUse.MaxTimes * room) _tooTightUntil = _now + TimeSpan.FromSeconds(1);
        return lack == Lack.Disk && _recentWrites.MayFreeSpace(_now)
            ? (WriteStatus.Busy, $"waiting for a checkpoint to free space, because {reason}")
            : (WriteStatus.Full, reason);
    }

    private (Lack Lack, string Reason)? Shortage(long room) => Shortage(room, PageUse.MaxTimes * room);

    // What an in-sync member lacks for so many more bytes in memory, and in its checkpoint.
    private (Lack Lack, string Reason)? Shortage(long room, long inFile)
    {
        if (_state.Bytes + room > _options.MemoryQuota) return (Lack.Memory, NoMemory(_self.Node));
        var gives = GivesRoom(room);
        if (_diskFull is { } disk && !gives) return (Lack.Disk, $"the disk of {_self.Node} is full: {disk}");
        if (_state.FileBytes > _mostOnDisk - inFile && !gives)
            return (Lack.Disk, $"the disk of {_self.Node} is full: a larger checkpoint would not fit");
        if (_leading is not { } leading) return null;
        foreach (var follower in leading.Followers.Values)
        {
            var lacks = gives ? follower.Lacks & ~Lack.Disk : follower.Lacks;
            if (lacks == Lack.None || !_view.IsInSync(follower.Member)) continue;
            return lacks.HasFlag(Lack.Disk)
                ? (Lack.Disk, $"the disk of {follower.Member.Node} is full")
                : (Lack.Memory, NoMemory(follower.Member.Node));
        }

        return null;
    }

    // R13: the last revision is not given up before there is another one. Where it changed much, as one does that
    // deletes many keys, the next write gives more room than it takes; and nobody else would.
    private bool GivesRoom(long room) =>
        _state.Compacted == _state.Revision && _state.History.KeptBytes > PageUse.MaxTimes * room;

    private static string NoMemory(NodeId node) => $"the memory quota of {node} is used up (recoverkv.quota.memory)";

    // For the operator, also where something small would still be taken.
    private string? FullAlready =>
        _leading is not null
            ? Shortage(Math.Max(1, _options.MemoryQuota / 64), _mostOnDisk / 64) switch
            {
                null => null,
                (Lack.Disk, var reason) when _recentWrites.MayFreeSpace(_now) =>
                    $"writes wait for a checkpoint to free space, because {reason}",
                var (_, reason) => $"the store is full: {reason}",
            }
        : _diskFull is not null ? $"its disk is full: {_diskFull}"
        : Lacks != Lack.None ? $"it cannot store more data: {NoMemory(_self.Node)}" : null;
}
