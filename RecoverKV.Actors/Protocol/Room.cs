using RecoverKV.Actors.State;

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
    private string? _diskFull;
    private long _mostOnDisk = long.MaxValue;

    /// <summary>Whether this replica's disk has room for more data.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="full">Why it has none, in a few words; null if it has.</param>
    /// <param name="most">How large its checkpoint may become until that is said again.</param>
    public void DiskRoom(TimeSpan now, string? full, long most = long.MaxValue)
    {
        if (_stopped) return;
        _now = now;
        (_diskFull, _mostOnDisk) = (full, most);
        Settle();
    }

    /// <summary>Whether the host has said that its disk has no room.</summary>
    internal bool IsDiskFull => _diskFull is not null;

    private Lack Lacks =>
        (_state.Bytes >= _options.MemoryQuota ? Lack.Memory : Lack.None)
        | (_diskFull is not null || _state.FileBytes >= _mostOnDisk ? Lack.Disk : Lack.None);

    // Why this sequencer cannot take what needs so much room; null if it can. What is under way counts as if all of it
    // was new: so the state never needs more than the quota, where all members have the same one.
    private string? Full(long room) => Full(room, PageUse.MostTimes * (_waiterRoom + room));

    // The latter in its checkpoint.
    private string? Full(long room, long inFile)
    {
        if (room == 0 || Mutated(Mutations.QuotaIgnored)) return null;
        if (_state.Bytes + _waiterRoom + room > _options.MemoryQuota) return NoMemory(_self.Node);
        var gives = GivesRoom(room);
        if (_diskFull is { } disk && !gives) return $"the disk of {_self.Node} is full: {disk}";
        if (_state.FileBytes > _mostOnDisk - inFile && !gives)
            return $"the disk of {_self.Node} is full: a larger checkpoint would not fit";
        if (_leading is not { } leading) return null;
        foreach (var follower in leading.Followers.Values)
        {
            var lacks = gives ? follower.Lacks & ~Lack.Disk : follower.Lacks;
            if (lacks == Lack.None || !_view.IsInSync(follower.Member)) continue;
            return lacks.HasFlag(Lack.Disk)
                ? $"the disk of {follower.Member.Node} is full"
                : NoMemory(follower.Member.Node);
        }

        return null;
    }

    // R13: the last revision is not given up before there is another one. Where it changed much, as one does that
    // deletes many keys, the next write gives more room than it takes; and nobody else would.
    private bool GivesRoom(long room) =>
        _state.Compacted == _state.Revision && _state.History.KeptBytes > PageUse.MostTimes * (_waiterRoom + room);

    private static string NoMemory(NodeId node) => $"the memory quota of {node} is used up (recoverkv.quota.memory)";

    // For the operator, also where something small would still be taken.
    private string? FullAlready =>
        _leading is not null
            ? Full(Math.Max(1, _options.MemoryQuota / 64), _mostOnDisk / 64) is { } full
                ? $"the store is full: {full}" : null
        : _diskFull is not null ? $"its disk is full: {_diskFull}"
        : Lacks != Lack.None ? $"it cannot store more data: {NoMemory(_self.Node)}" : null;
}
