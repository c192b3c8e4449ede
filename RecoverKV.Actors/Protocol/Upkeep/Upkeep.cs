using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>R13: while this node leads, proposes the requests that the state machine wants by itself: the expiry of
/// client leases, the entries of the lease clock, and compaction. Not thread-safe.</summary>
internal sealed class Upkeep(
    ProtocolContext context, ServiceState service, ReplicaLog log, IStateMachine machine, Quota quota,
    Leadership leadership, LeaseService leases)
{
    // R12: the peer protocol version that each node last reported, in any view that this process has led.
    private readonly Dictionary<NodeId, int> _versions = [];

    // The entry of the lease clock that is in flight. Its uid is known once its batch has arrived.
    private (long Number, Uid? Uid)? _clockEntry;

    /// <summary>Whether this node can log the passing of time and expire leases now.</summary>
    public bool CanExpireLeases => leadership.Status is { } status && CanLogTime(status);

    /// <summary>R12: the peer protocol version that all nodes are known to support. Nodes that are not in-sync count
    /// too, because they could not catch up with a log that has newer commands.</summary>
    public int CommonVersion => context.Nodes.Min(node => _versions.GetValueOrDefault(node, Header.BaseVersion));

    /// <summary>R18: when the client leases of a view that rests need the next tick.</summary>
    public TimeSpan DueAt { get; private set; } = TimeSpan.MaxValue;

    private TimeSpan? ClockEntryDueIn => machine.Leases.ClockEntryDueIn(context.Now, context.Timing.ResponseGrace);

    private bool IsDiskFull =>
        quota.IsDiskFull || leadership.Status?.Shortages.Any(member => member.Lacks.HasFlag(Lack.Disk)) == true;

    private bool IsCaughtUp => machine.Applied >= log.View.FirstUid.Previous;

    /// <summary>The sequencer has reported its status in the view that this node leads.</summary>
    /// <param name="status">The status.</param>
    /// <param name="isFirst">Whether the sequencer has just begun to work in that view.</param>
    public void OnStatus(SequencerOutput.Status status, bool isFirst)
    {
        foreach (var (node, version) in status.Versions) _versions[node] = version;
        if (!isFirst) return;
        AbandonClockEntry();
        if (leadership.FollowsOwnView)
        {
            machine.Leases.Continue();
            return;
        }

        // Another sequencer may have answered keep-alives until the view became active.
        machine.Leases.Begin(status.ActiveAt);
        machine.Compaction.Begin(context.Now, context.Options.WallClock?.Invoke());
    }

    /// <summary>This node's sequencer has assigned uids.</summary>
    public void OnOwnBatch(Batch batch)
    {
        if (_clockEntry is not { Uid: null, Number: var number }) return;
        var requests = batch.Requests.Items();
        for (var i = 0; i < requests.Length; i++)
        {
            if (requests[i].Session == OwnRequests.Session && requests[i].Number == number)
                _clockEntry = (number, batch.First + i);
        }
    }

    /// <summary>The sequencer will not log the proposed request with this number.</summary>
    public void OnProposalDropped(long number)
    {
        if (_clockEntry?.Number == number) AbandonClockEntry();
    }

    /// <inheritdoc cref="SequencerOutput.HistoryTooLarge"/>
    public void OnHistoryTooLarge() => machine.Compaction.EndGrace(context.Now);

    /// <inheritdoc cref="SequencerOutput.ExcessHistory"/>
    public void OnExcessHistory() => machine.Compaction.Halve(context.Now);

    /// <summary>Time has passed.</summary>
    public void Tick(bool isResting)
    {
        machine.Leases.Observe(context.Now);
        machine.Compaction.Sweep();
        if (leadership.Status is not null && !service.IsLeaving) ProposeCleanUp();
        if (leadership.IsLeading && _clockEntry?.Uid <= log.Committed)
        {
            _clockEntry = null;
            machine.Leases.ClockEntryCommitted();
        }

        leases.ServeWaiting();
        leases.ServeRenewed();
        // R18: a view that may rest logs no time while all its leases are being renewed.
        if (context.Options.RestInterval == TimeSpan.Zero || ClockEntryDueIn <= TimeSpan.Zero) ProposeClockEntry();
        DueAt = leadership.Status is null ? TimeSpan.MaxValue : machine.Leases.Sleep(context.Now, SleepTime(isResting));
    }

    private TimeSpan SleepTime(bool isResting)
    {
        var shortest = context.Timing.IsLate ? context.Options.LateTick : TimeSpan.Zero;
        if (!isResting || _clockEntry is not null) return shortest;
        // The next heartbeat comes before this, and brings a tick.
        var longest = context.Options.RestInterval + context.Options.HeartbeatInterval;
        return Times.Max(shortest, Times.Min(longest, ClockEntryDueIn ?? longest));
    }

    private void ProposeCleanUp()
    {
        List<WriteRequest> proposals = machine.Leases.Expired(context.Now) is { } expired ? [expired] : [];
        if (quota.HasExcessHistory) OnExcessHistory();
        machine.Compaction.Propose(context.Now, IsCaughtUp, IsDiskFull, proposals);
        if (proposals.Count > 0) leadership.Propose(proposals);
    }

    private void ProposeClockEntry()
    {
        if (_clockEntry is not null || leadership.Status is not { } status || !CanLogTime(status)) return;
        if (machine.Leases.NextClockEntry(context.Now) is not { } entry) return;
        _clockEntry = (entry.Number, null);
        leadership.Propose([entry]);
    }

    private bool CanLogTime(SequencerOutput.Status status) =>
        IsCaughtUp && status.StalledDisks is null && service.DiskTrouble is null;

    private void AbandonClockEntry()
    {
        if (_clockEntry is not null) machine.Leases.ClockEntryLost();
        _clockEntry = null;
    }
}
