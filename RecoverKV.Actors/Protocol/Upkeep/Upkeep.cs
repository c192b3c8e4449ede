using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>R13: while this node leads, proposes the requests that the state machine wants by itself: the expiry of
/// client leases, the entries of the lease clock, and compaction. Not thread-safe.</summary>
internal sealed class Upkeep(
    ProtocolContext context, ServiceState service, ReplicaLog log, IStateMachine machine, Quota quota,
    Leadership leadership, LeaseService leases)
{
    // The entry of the lease clock that is in flight. Its uid is known once its batch has arrived.
    private (long Number, Uid? Uid)? _clockEntry;

    /// <summary>Whether this node can log the passing of time and expire leases now.</summary>
    public bool CanExpireLeases => leadership.Status is { HasOlderMember: false } status && CanLogTime(status);

    private bool IsCaughtUp => machine.Applied >= log.View.FirstUid.Previous;

    /// <summary>The sequencer has begun to work in a new view, which opens at this time.</summary>
    public void BeginView(TimeSpan opensAt)
    {
        AbandonClockEntry();
        if (leadership.FollowsOwnView || context.HasBug(InjectedBugs.LeaseTimesKept))
        {
            machine.Leases.Continue();
            return;
        }

        // Another sequencer may have answered keep-alives.
        machine.Leases.Begin(opensAt);
        machine.Compaction.Begin();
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

    /// <summary>Time has passed.</summary>
    public void Tick()
    {
        machine.Leases.Observe(context.Now);
        machine.Compaction.Sweep();
        if (leadership.Status is { HasOlderMember: false } status && !service.IsLeaving) ProposeCleanUp(status);
        if (leadership.IsLeading && _clockEntry?.Uid <= log.Committed)
        {
            _clockEntry = null;
            machine.Leases.ClockEntryCommitted();
        }

        leases.ServeWaiting();
        leases.ServeRenewed();
        ProposeClockEntry();
    }

    private void ProposeCleanUp(SequencerOutput.Status status)
    {
        List<WriteRequest> proposals = machine.Leases.Expired(context.Now) is { } expired ? [expired] : [];
        var isDiskFull = quota.IsDiskFull || status.Shortages.Any(member => member.Lacks.HasFlag(Lack.Disk));
        machine.Compaction.Propose(context.Now, IsCaughtUp, isDiskFull, proposals);
        if (proposals.Count > 0) leadership.Propose(proposals);
    }

    private void ProposeClockEntry()
    {
        if (_clockEntry is not null || leadership.Status is not { } status || !CanLogTime(status)) return;
        if (!machine.Leases.IsClockRunning && !status.AllKnowLeaseClock) return;
        if (machine.Leases.NextClockEntry(context.Now) is not { } entry) return;
        _clockEntry = (entry.Number, null);
        leadership.Propose([entry]);
    }

    // Until the view opens, the previous sequencer may answer keep-alives.
    private bool CanLogTime(SequencerOutput.Status status) =>
        context.Now >= status.OpensAt && IsCaughtUp && !status.IsBlocked && service.DiskTrouble is null;

    private void AbandonClockEntry()
    {
        if (_clockEntry is not null) machine.Leases.ClockEntryLost();
        _clockEntry = null;
    }
}
