using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.Configuration;

/// <summary>The key space that a replica belongs to.</summary>
/// <param name="Name">Its name, which a later space may have again.</param>
/// <param name="TokenScope">What the signatures of its tokens cover, so that no other space accepts them.</param>
/// <param name="Node">The node's settings, if the replica's are derived from them.</param>
internal sealed record SpaceIdentity(string Name, byte[] TokenScope, NodeSettings? Node);

// A replica of a key space runs with settings that are derived from its node's.
public sealed partial record NodeSettings
{
    internal SpaceIdentity Space { get; private init; } = new(Client.SpaceName.Default, [], null);

    /// <summary>Whether the default space has whatever memory the other spaces leave.</summary>
    internal bool HasAutoQuota { get; private init; }

    internal Remedies Remedies => Protocol.Remedies;

    /// <summary>An empty account of this node's memory, in a process with this heap limit.</summary>
    internal MemoryAccount NewAccount(long processHeap) => new(Self.Node.Name, Memory.Limits, Memory.Pool!)
    {
        Collector = Memory.Collector,
        ProcessHeap = processHeap,
        OwnQuota = HasAutoQuota ? null : Quota.Memory,
    };

    /// <summary>The settings of this node's replica of a key space. Its buffers, history and journal are those of a
    /// node whose memory limit yields its quota.</summary>
    /// <param name="name">The name of the space.</param>
    /// <param name="id">Its id.</param>
    /// <param name="data">The replica's directory.</param>
    /// <param name="quota">Its memory quota.</param>
    /// <param name="founders">The nodes that form the space; none if the replica may only join it.</param>
    /// <param name="etcdUrls">Gives the URLs at which this node serves it to etcd's clients.</param>
    internal NodeSettings ForSpace(
        string name, Guid id, string data, long quota, List<Member> founders, Func<IReadOnlyList<string>> etcdUrls)
    {
        var (memory, isJoining) = (Memory.ForQuota(quota), founders.Count == 0);
        var members = isJoining ? [Self] : founders;
        // A space fills its history, log and queue without growing, so these follow the memory that backs its quota.
        var backed = (long)(quota / Pool.MemoryFactor);
        var history = Math.Min(Protocol.HistoryBytes, Math.Max(backed / 4, 1024 * 1024));
        var (waiting, catchUp) = (Math.Max(backed / 2, 512 * 1024), memory.Cap(Use.CatchUp));
        return this with
        {
            Space = new SpaceIdentity(name, id.ToByteArray(), this),
            Data = data,
            Members = members,
            Listed = [],
            Memory = memory,
            Quota = Quota with { Memory = quota, Disk = null },
            Checkpoint = Checkpoint with { Bytes = Math.Min(Checkpoint.Bytes, quota / 2) },
            Chaos = false,
            ChaosSecret = "",
            Auth = Auth with { InitialRoot = "" },
            Etcd = Etcd with { SpaceUrls = node => node == Self.Node.Name ? etcdUrls() : [] },
            Pool = Pool with { IsJoining = isJoining, IsSpare = false, IsObserver = false, Contacts = [] },
            Protocol = new SizeLimits(Protocol.MaxKeyBytes, Protocol.MaxValueBytes).ApplyTo(Protocol, members) with
            {
                Nodes = [.. members.Select(member => member.Node)],
                Addresses = members.ToDictionary(member => member.Node, member => member.Endpoint),
                IsJoining = isJoining,
                HostFindsPeers = true,
                Remedies = Remedies.OfSpace(name),
                IdleRoundsPerSlice = 50,
                RestInterval = 20 * Protocol.HeartbeatInterval,
                MemoryQuota = quota,
                HistoryBytes = history,
                HistoryBesideQuota = Protocol.HistoryBesideQuota - 2 * (Protocol.HistoryBytes - history),
                LogBytesKept = Math.Min(Protocol.LogBytesKept, quota),
                LogBytesInMemory = Math.Min(Protocol.LogBytesInMemory, Memory.ForQuota(backed).Cap(Use.Log)),
                WaitingBytes = Math.Min(Protocol.WaitingBytes, Math.Min(memory.Cap(Use.WaitingWrites), waiting)),
                WaitingReadBytes = Math.Min(Protocol.WaitingReadBytes, memory.Cap(Use.WaitingReads)),
                CatchUpBytes = catchUp,
                BatchesInFlight = (int)Math.Min(Protocol.BatchesInFlight, catchUp / Protocol.BatchBytes),
                FetchesInFlight = (int)Math.Min(Protocol.FetchesInFlight, catchUp / Protocol.FetchBytes),
                WatchBytes = memory.Cap(Use.Watches),
                ResultBytes = Math.Min(Protocol.ResultBytes, Math.Max(256 * 1024, backed / 16)),
            },
        };
    }
}
