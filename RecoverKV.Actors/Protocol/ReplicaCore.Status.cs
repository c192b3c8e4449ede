using RecoverKV.Actors.Protocol.Membership;
using RecoverKV.Actors.Protocol.Repair;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

// What a host can read. Nothing here changes the replica.
internal sealed partial class ReplicaCore
{
    /// <summary>The options that it was created with.</summary>
    public ProtocolOptions Options => _context.Options;

    /// <summary>What the host must carry out, in order, and then clear.</summary>
    public List<Effect> Effects => _context.Effects;

    /// <summary>The accepted view; <see cref="View.None"/> before the first.</summary>
    public View View => _parts.Log.View;

    /// <summary>Whether the accepted view is on disk.</summary>
    public bool IsViewDurable => _parts.Log.IsViewDurable;

    /// <summary>The highest epoch promised.</summary>
    public Epoch PromisedEpoch => _parts.Log.Promised.Epoch;

    /// <summary>Whether this node leads now.</summary>
    public bool IsSequencer => _parts.Leadership.IsLeading;

    /// <inheritdoc cref="Leadership.HasSequencer"/>
    internal bool HasSequencer => _parts.Leadership.HasSequencer;

    /// <summary>R17: whether a call of a front is open.</summary>
    internal bool IsForwarding => !_parts.Forwarding.IsIdle;

    /// <summary>Every uid up to this one is on disk.</summary>
    public Uid Contiguous => _parts.Log.Contiguous;

    /// <summary>Every write up to this uid is known to be committed.</summary>
    public Uid Committed => _parts.Log.Committed;

    /// <summary>The uid of the last write in the state.</summary>
    public Uid Applied => State.Applied;

    /// <inheritdoc cref="ReadLease.ServesAt"/>
    internal bool Serves(TimeSpan now) => _parts.Lease.ServesAt(now);

    /// <inheritdoc cref="ReadLease.IsValidAt"/>
    internal bool HasReadLease(TimeSpan now) => _parts.Lease.IsValidAt(now);

    /// <summary>R18: whether the view rests, so that no tick is needed before <see cref="RestEndsAt"/>.</summary>
    internal bool IsResting => _parts.Rest.IsResting;

    /// <summary>R18: when a replica that has just ticked, and rests, needs its next tick.</summary>
    internal TimeSpan RestEndsAt => IsWaiting ? _context.Now : Times.Min(_parts.Rest.OverdueAt, _parts.Upkeep.DueAt);

    /// <summary>R18: the time between ticks while nodes are short of CPU time; otherwise zero.</summary>
    internal TimeSpan LateTick => _context.Timing.IsLate ? Options.LateTick : TimeSpan.Zero;

    /// <inheritdoc cref="Replication.Rest.IsCutOff"/>
    internal bool IsCutOff(TimeSpan now) => _parts.Rest.IsCutOff && !Serves(now);

    private bool IsWaiting => IsForwarding || _parts.ReadIndex.HasWaiting;

    /// <summary>When the read lease ends that an election waits for. A tick at that moment continues it.</summary>
    internal TimeSpan? TickDueAt => _parts.Election.AwaitedLease?.End;

    /// <summary>R11: whether its disk is known to lack something.</summary>
    internal bool HasLostData => _parts.Service.DataLoss is not null;

    /// <inheritdoc cref="ElectionTimer.HasLiveCandidateAt"/>
    internal bool HasLiveCandidate(TimeSpan now) => _parts.ElectionTimer.HasLiveCandidateAt(now);

    /// <inheritdoc cref="ReplicaLog.Patience"/>
    internal TimeSpan Patience => _parts.Log.Patience;

    /// <inheritdoc cref="Journal.WaitAt"/>
    internal TimeSpan DiskWait(TimeSpan now) => _parts.Journal.WaitAt(now);

    /// <summary>Whether the state has everything that a request waits for.</summary>
    internal bool HasReached(ReadPoint point) => point.IsReached(Applied);

    /// <summary>R8: why the sequencer keeps this member out of the in-sync set.</summary>
    internal Exclusion Exclusion => _parts.Log.IsInSync ? Exclusion.None : _parts.Follower.Exclusion;

    /// <inheritdoc cref="Follower.LastHeartbeat"/>
    internal (Epoch Epoch, long Round) LastHeartbeat => _parts.Follower.LastHeartbeat;

    /// <summary>R15: whether this node is an observer in the accepted view.</summary>
    internal bool IsObserver => View.HasObserver(_context.Self.Node);

    /// <summary>How many uids up to the committed one are missing.</summary>
    public long Gap => _parts.Log.Entries.Held.CountMissing(new UidRange(Applied.Next, Committed));

    /// <summary>How many entries peers have sent to this replica since its start, to fill its gaps.</summary>
    public long FetchedUids => _parts.Gaps.FetchedUids;

    /// <summary>The number of the last journal event that was written or replayed.</summary>
    public long FactCount => _parts.Journal.Last;

    /// <summary>How many keys the state has.</summary>
    public long KeyCount => State.Count;

    /// <summary>A digest of the state: <see cref="KeyValueState.Digest"/>.</summary>
    public ulong Digest => State.Digest;

    /// <summary>How many watches this replica serves.</summary>
    public int WatchCount => _machine.Watches.Count;

    /// <summary>The cluster id; empty while none is known.</summary>
    public Guid Cluster => _parts.Log.Cluster;

    /// <summary>The cluster id for clients: empty until a view is known to have been active. A first view that only
    /// some nodes accepted may be abandoned, and the next election then creates a different id.</summary>
    public Guid FoundedCluster => _parts.Follower.HasBeenLed || Committed > Uid.Zero ? Cluster : Guid.Empty;

    /// <summary>R15: what this node is in the accepted view.</summary>
    internal NodeStanding Standing =>
        !_parts.Log.HasView ? (Options.IsJoining ? NodeStanding.Waiting : NodeStanding.Member)
        : _parts.Log.IsRemoved ? NodeStanding.Removed
        : View.Learners.Any(learner => learner.Node == _context.Self.Node) ? NodeStanding.Learner
        : NodeStanding.Member;

    /// <summary>R15: the limits of requests in the accepted view.</summary>
    internal RequestLimits Limits => _context.Limits;

    /// <summary>The applied state.</summary>
    internal KeyValueState State { get; }

    /// <summary>Whether a request is partly applied. No checkpoint can begin meanwhile.</summary>
    internal bool IsPaused => State.IsPaused;

    /// <summary>Whether the disk has no space, or too little for a recent write.</summary>
    internal bool IsDiskFull => _parts.Quota.IsDiskFull;

    /// <inheritdoc cref="Quota.IsLimitedByShare"/>
    internal bool IsLimitedByShare
    {
        get => _parts.Quota.IsLimitedByShare;
        set => _parts.Quota.IsLimitedByShare = value;
    }

    /// <summary>R12: the host sets it before the start.</summary>
    internal IFounding? Founding
    {
        get => _context.Founding;
        set => _context.Founding = value;
    }

    /// <summary>Why the journal waits for the disk; null if it does not.</summary>
    internal string? JournalTrouble => _parts.Service.DiskTrouble;

    /// <summary>R10: whether a peer's checkpoint is being copied, which makes one of its own pointless.</summary>
    internal bool TakesState => _parts.Transfer.IsActive;

    /// <inheritdoc cref="StateTransfer.CopiedGap"/>
    internal FilledGap? CopiedGap => _parts.Transfer.CopiedGap;

    /// <inheritdoc cref="StateTransfer.Share"/>
    internal double? TransferShare => _parts.Transfer.Share;

    /// <summary>The space that this replica has now.</summary>
    internal SpaceReport Space => _parts.Quota.Report;

    /// <summary>R13: whether this node leads, and can log the passing of time and expire leases now.</summary>
    internal bool CanExpireLeases => _parts.Upkeep.CanExpireLeases;

    /// <summary>R13: the time that a client lease has left, while this node leads.</summary>
    internal TimeSpan TimeLeft(Lease lease) => _machine.Leases.TimeLeft(lease);

    /// <summary>The log's entries, for reading.</summary>
    internal EntryLog Entries => _parts.Log.Entries;

    /// <summary>The entry at the uid if it is in memory.</summary>
    internal LogEntry? EntryAt(Uid uid) => _parts.Log.Entries.Find(uid);

    /// <summary>R12: the header of a message to a node.</summary>
    public Header HeaderTo(NodeId to) => _parts.Identity.HeaderTo(to);

    /// <summary>The node that leads, as far as this replica has heard within a lease time; null if none does.</summary>
    public NodeId? KnownSequencer(TimeSpan now)
    {
        var (log, self) = (_parts.Log, _context.Self.Node);
        if (_parts.Leadership.HasSequencer) return self;
        if (_parts.ElectionTimer.HasLostSequencer) return null;
        var isHeard = now - _parts.ElectionTimer.LastHeartbeat < log.Patience || _parts.Rest.CoversSilenceAt(now);
        return isHeard && log.HasView && log.IsViewCurrent && View.Sequencer != self ? View.Sequencer : null;
    }

    /// <summary>What this replica may do now.</summary>
    public NodeMode Mode(TimeSpan now) =>
        !_parts.Log.IsInSync || _parts.Service is not { Mismatch: null, DataLoss: null } ? NodeMode.Zombie
        : _parts.Lease.IsAliveAt(now) ? NodeMode.Alive
        : NodeMode.Ready;

    /// <summary>Whether a tick at each heartbeat is enough: the replica is in service, heartbeats arrive, and no work
    /// proceeds from tick to tick. The host times an idle replica by <see cref="ProtocolOptions.Lease"/>, so the view's
    /// lease must not be shorter.</summary>
    internal bool IsSettled(TimeSpan now) =>
        Mode(now) == NodeMode.Alive && now - _parts.ElectionTimer.LastHeartbeat <= 2 * Options.HeartbeatInterval
        && _parts.Log.LeaseTime >= Options.Lease && !_parts.Survey.IsRunning && !IsForwarding
        && !_parts.ElectionTimer.HasLostSequencer
        && Applied == _parts.Log.Entries.Held.Highest && !IsDiskFull && !_parts.Service.IsLeaving
        && !_machine.Watches.HasLate && State.History.IsSwept && !(IsSequencer && State.Leases.Count > 0);

    /// <summary>R5: whether reads that allow it are answered from whatever this replica has applied. Such a response
    /// has an age that is not zero.</summary>
    public bool AnswersAlone(TimeSpan now) => _parts.Reads.AnswersAlone(now);

    /// <summary>Why this replica or one of its peers is not in service, in one line for the operator; null if there is
    /// nothing to report.</summary>
    public string? Reason(TimeSpan now)
    {
        var (service, diagnostics) = (_parts.Service, _parts.Diagnostics);
        return service.Mismatch
            ?? MembershipText.Reason(Options, View)
            ?? _parts.Identity.RecentRejection(now)
            ?? service.DataLoss
            ?? (service.DiskTrouble is { } trouble ? $"its disk is not accepting writes: {trouble}" : null)
            ?? diagnostics.Disagreement
            ?? _parts.Disk.Describe(now)
            ?? (Standing == NodeStanding.Waiting ? "this node is waiting to be added to a cluster" : null)
            ?? (KnownSequencer(now) is null ? diagnostics.WhyNoSequencer(_parts.Voter.RefusesFirstView) : null)
            ?? _parts.Transfer.Describe(now)
            ?? WritesWaitFor(now)?.ToString()
            ?? (_parts.Log.HasView ? SpaceReason() : FirstStartReason())
            ?? (RepairSource.Receivers.TooSlow is [_, ..] slow ? string.Join("; ", slow.AsEnumerable()) : null)
            ?? (Standing == NodeStanding.Learner && !IsObserver
                ? "this learner becomes a member when it has caught up"
                : null);
    }

    /// <summary>Whether the cluster commits writes, as far as this replica can tell.</summary>
    internal bool TakesWrites(TimeSpan now) => WritesWaitFor(now) is null
        && (Serves(now) || (!_parts.Log.IsInSync && LastHeartbeat.Epoch == View.Epoch && KnownSequencer(now) != null));

    /// <summary>R1: the round trip to a majority, if that lengthens the time limits; otherwise zero.</summary>
    internal TimeSpan SlowMajority => _context.Timing.IsMajoritySlow ? _parts.Delay.RoundTrip : TimeSpan.Zero;

    private WriteWait? WritesWaitFor(TimeSpan now) =>
        _parts.Election.AwaitedLease is var (holder, end) && now < end
            ? new($"writes wait for the read lease of {(holder == NodeId.None ? "a member" : holder.Name)}", end - now)
        : _parts.Leadership.Status is { } status ? _parts.Diagnostics.WaitOfSequencer(
            status, isDiskStalled: JournalTrouble is not null || DiskWait(now) > 5 * Options.Window)
        : !_parts.Log.HasView || _parts.Log.IsRemoved || _parts.Rest.CoversSilenceAt(now) ? null
        : _parts.Diagnostics.WaitOfElection(now, HasSequencer);

    private string? SpaceReason() => IsSequencer
        ? _parts.Quota.Report.DescribeCluster(_parts.Leadership.Status?.Shortages ?? [])
        : _parts.Quota.Report.DescribeNode();

    private string? FirstStartReason() => _parts.Identity.Unheard is { Length: > 0 } nodes
        ? $"the first start of a cluster needs all nodes; still waiting for {string.Join(", ", nodes)}"
        : null;
}
