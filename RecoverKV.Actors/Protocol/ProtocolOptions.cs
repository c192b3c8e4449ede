using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Protocol;

/// <summary>What a <see cref="ReplicaCore"/> is given at its start. Durations are of the local monotonic
/// clock.</summary>
internal sealed record ProtocolOptions
{
    private static readonly string[] RecordedSettings =
        ["recoverkv.members", "recoverkv.limits.key", "recoverkv.limits.value"];

    /// <summary>This replica.</summary>
    public required MemberId Self { get; init; }

    /// <summary>The configured nodes, this one included; their order ranks candidates.</summary>
    public required NodeId[] Nodes { get; init; }

    /// <summary>R15: the addresses of the configured nodes, as "host:port". The first membership change records
    /// them.</summary>
    public IReadOnlyDictionary<NodeId, string> Addresses { get; init; } = new Dictionary<NodeId, string>();

    /// <summary>R15: whether this node joins a running cluster. It then never helps to form a first view, and
    /// <see cref="Nodes"/> holds only itself.</summary>
    public bool IsJoining { get; init; }

    /// <summary>The addresses of the node's contacts, if all that responded at its start are in another cluster than
    /// its data.</summary>
    public string[] ForeignContacts { get; init; } = [];

    /// <summary>R12: the store that the data folder belongs to; empty while it knows none.</summary>
    public Guid Cluster { get; init; }

    /// <summary>R12: the id that a first view made by this node gives to its store: random, not empty in
    /// production.</summary>
    public Guid NewCluster { get; init; }

    /// <summary>R12: the settings that must be equal on all nodes.</summary>
    public IReadOnlyList<Setting> Agreed { get; init; } = [];

    /// <summary>R12: those of them that still must be equal once the view has a roster. The first one only makes the
    /// fingerprint differ from any of <see cref="Agreed"/>.</summary>
    internal IReadOnlyList<Setting> AgreedWithRoster =>
        [new("membership", "recorded"), .. Agreed.Where(setting => !RecordedSettings.Contains(setting.Name))];

    /// <summary>The largest message, in bytes.</summary>
    public int FrameSize { get; init; } = 4 * 1024 * 1024;

    /// <summary>A random number of this run of the process, not 0.</summary>
    public required long Run { get; init; }

    /// <summary>Seed of election jitter and peer choice.</summary>
    public required ulong Seed { get; init; }

    /// <summary>The election timeout and the longest read lease, in the views that this node makes:
    /// all members of a view go by the view's.</summary>
    public TimeSpan Lease { get; init; } = TimeSpan.FromMilliseconds(1000);

    /// <summary>Time between heartbeats.</summary>
    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>A member that was not heard for this long is dropped from the in-sync set (R8).</summary>
    public TimeSpan SilenceLimit { get; init; } = TimeSpan.FromMilliseconds(1000);

    /// <summary>R5: the shortest read lease that a replica asks for. With zero, it always keeps one of
    /// <see cref="Lease"/>.</summary>
    public TimeSpan ShortLease { get; init; }

    /// <summary>R5: whether this replica takes no read lease, so that a majority confirms each of its reads.</summary>
    public bool ReadsByMajority { get; init; } = true;

    internal bool HasLongLeases => ShortLease == TimeSpan.Zero && !ReadsByMajority;

    /// <summary>R8: the shortest time for which a silent member may hold up a commit; zero for
    /// <see cref="SilenceLimit"/>.</summary>
    public TimeSpan DropAfter { get; init; }

    /// <summary>R18: the time between the heartbeats of a view that rests; zero if none does.</summary>
    public TimeSpan RestInterval { get; init; }

    /// <summary>R18: for how long a call keeps a view from resting.</summary>
    public TimeSpan RestAfter { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>R18: which nodes are alive or late; null if the replica has only its own messages to go by.</summary>
    public INodeLiveness? Liveness { get; init; }

    /// <summary>R18: the longest time between ticks, and so between heartbeats, while nodes are late. It keeps a
    /// replica in service that does not know of their lateness.</summary>
    internal TimeSpan LateTick => Times.Min(Lease / 4, 2.5 * HeartbeatInterval);

    /// <summary>R18: bounds the campaigns of a node's replicas; null for no bound.</summary>
    public Elections.ICampaignLimit? Campaigns { get; init; }

    /// <summary>R8: by how much a member may delay a write beyond a majority, on average, and stay in-sync.</summary>
    public TimeSpan ToleratedDelay { get; init; } = TimeSpan.FromMilliseconds(30);

    /// <summary>The largest request whose copies fit into the node's memory.</summary>
    public long MaxWriteBytes { get; init; } = long.MaxValue;

    /// <summary>R8: the time over which delays are averaged, and the unit of the pauses between view changes.</summary>
    internal TimeSpan Window => Times.Max(SilenceLimit, 10 * HeartbeatInterval);

    /// <summary>How much longer than a candidate of the rank before it each candidate waits.</summary>
    public TimeSpan ElectionRankDelay { get; init; } = TimeSpan.FromMilliseconds(80);

    /// <summary>Upper bound of the random part of an election timer.</summary>
    public TimeSpan ElectionJitter { get; init; } = TimeSpan.FromMilliseconds(80);

    /// <summary>A campaign without progress for this long is given up.</summary>
    public TimeSpan CampaignTimeout { get; init; } = TimeSpan.FromMilliseconds(1000);

    /// <summary>Messages of campaigns, and entries that were not acknowledged, are sent again after this
    /// time.</summary>
    public TimeSpan ResendInterval { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>A peer that did not send the entries asked for within this time is passed over for a while, if there
    /// is another one.</summary>
    public TimeSpan FetchTimeout { get; init; } = TimeSpan.FromMilliseconds(1000);

    /// <summary>Most requests in one batch.</summary>
    public int BatchRequests { get; init; } = 512;

    /// <summary>Most bytes of requests in one batch, unless a single request is larger.</summary>
    public int BatchBytes { get; init; } = 256 * 1024;

    /// <summary>Most batches sent and not yet committed; nor are more bytes than so many full ones have, unless a
    /// single request is larger.</summary>
    public int BatchesInFlight { get; init; } = 4;

    /// <summary>Most requests that wait to be numbered; beyond it callers are told that the sequencer is
    /// busy.</summary>
    public int WaitingRequests { get; init; } = 16 * 1024;

    /// <summary>Most bytes of requests that wait to be numbered.</summary>
    public long WaitingBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>Writes up to this size may exceed <see cref="WaitingBytes"/> by as much again, so that large ones do
    /// not keep them out.</summary>
    public int SmallWriteBytes { get; init; }

    /// <summary>Most reads that wait for a commit.</summary>
    public int WaitingReads { get; init; } = 64 * 1024;

    /// <summary>Most bytes of reads that wait for a commit.</summary>
    public long WaitingReadBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>R9: the bounds of the sessions. Not for nodes to choose.</summary>
    public SessionLimits Sessions { get; init; } = SessionLimits.Standard;

    /// <summary>R9: the initial <see cref="SessionTable.MemoryLimit"/>.</summary>
    public long ResultBytes { get; init; } = long.MaxValue;

    /// <summary>R6: how rough the index of facts may be. Not for nodes to choose.</summary>
    public long PieceBytes { get; init; } = FactIndex.PieceBytes;

    /// <summary>Most entries of one <see cref="Entries"/> message.</summary>
    public int FetchEntries { get; init; } = 2048;

    /// <summary>Most bytes of one <see cref="Entries"/> message, unless a single entry is larger.</summary>
    public int FetchBytes { get; init; } = 512 * 1024;

    /// <summary>Most fetches under way at once, over all peers.</summary>
    public int FetchesInFlight { get; init; } = 4;

    /// <summary>The smallest <see cref="Pace.FlowWindow"/>: a quarter of a second at 1 Mbit/s.</summary>
    public long MinWindowBytes { get; init; } = 32 * 1024;

    /// <summary>Whether a message is arriving from a node that takes long on its link; null if the host cannot
    /// tell.</summary>
    public Func<NodeId, bool>? IsDelivering { get; init; }

    /// <summary>R8: keeps <see cref="Pace.SlowUplink.Rate"/> across the restart that ends a state transfer.</summary>
    public System.Runtime.CompilerServices.StrongBox<long>? SlowUplink { get; init; }

    /// <summary>R11: this replica's disk takes the place of one that had lost its data. So there was a store, and the
    /// replica helps nobody to begin another one.</summary>
    public bool IsSuccessor { get; init; }

    /// <summary>Whether a replica that reaches no peer answers reads of consistency
    /// <see cref="Client.Contracts.ReadConsistency.Available"/> with what it has.</summary>
    public bool ServesAlone { get; init; }

    /// <summary>How many bytes of committed entries stay in memory for peers; older ones are read from the
    /// journal.</summary>
    public long LogBytesInMemory { get; init; } = 16 * 1024 * 1024;

    /// <summary>About the most bytes of entries that a replica which is catching up holds above a gap, and the most
    /// that wait for its disk.</summary>
    public long CatchUpBytes { get; init; } = 256 * 1024 * 1024;

    /// <summary>R14: the most bytes of all watches, with the bounds of their ranges.</summary>
    public long WatchBytes { get; init; } = 256 * 1024 * 1024;

    /// <summary>R10: about how many bytes of committed entries the journal keeps behind a checkpoint, for
    /// peers.</summary>
    public long LogBytesKept { get; init; } = 64 * 1024 * 1024;

    /// <summary>Most bytes that keys and values may take in memory, with what is under way: beyond it nothing is taken
    /// that adds data.</summary>
    public long MemoryQuota { get; init; } = long.MaxValue;

    /// <summary>R13: for how long history is kept at least, unless it has more than
    /// <see cref="HistoryBytes"/>.</summary>
    public TimeSpan HistoryTime { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>R13: about how many bytes of history are kept at most.</summary>
    public long HistoryBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>R13: history beyond this size counts toward <see cref="MemoryQuota"/> until it is compacted. A large
    /// deletion would otherwise let the same memory be filled twice.</summary>
    public long HistoryBesideQuota { get; init; } = long.MaxValue;

    /// <summary>R13: the host's time of day, in Unix seconds, for the stamps of revisions; null for none.</summary>
    public Func<uint>? WallClock { get; init; }

    /// <summary>R4: about how many keys are deleted in one step; a few milliseconds of work.</summary>
    public int DeletesPerStep { get; init; } = 512;

    /// <summary>R15: whether the host finds the peers by itself, so that the roster's addresses only guide clients and
    /// a wrong one cuts no node off.</summary>
    public bool HostFindsPeers { get; init; }

    public Remedies Remedies { get; init; } = Remedies.OfCluster;

    /// <summary>R11: while nothing is written, one heartbeat round in this many compares digests.</summary>
    public int IdleRoundsPerSlice { get; init; } = 1;

    /// <summary>The limits of requests.</summary>
    internal RequestLimits RequestLimits => new(MaxRequestBytes, MaxKeyBytes, MaxValueBytes, MaxTransactionOperations);

    /// <summary>The most conditions, or operations, of a transaction.</summary>
    public int MaxTransactionOperations { get; init; } = 128;

    /// <summary>Most bytes of one message of answers to a client, unless a single value is larger.</summary>
    public int AnswerBytes { get; init; } = 2 * 1024 * 1024;

    /// <summary>The longest write, in bytes: it must fit a message.</summary>
    public int MaxRequestBytes { get; init; } = 2 * 1024 * 1024;

    /// <summary>The longest key, in bytes.</summary>
    public int MaxKeyBytes { get; init; } = 1024;

    /// <summary>The longest value, in bytes.</summary>
    public int MaxValueBytes { get; init; } = 1024 * 1024;
}
