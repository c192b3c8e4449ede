using RecoverKV.Actors.Protocol.Pace;
using RecoverKV.Actors.Protocol.Reads;
using RecoverKV.Actors.Protocol.Replication;

namespace RecoverKV.Actors.Protocol;

/// <summary>R3, R4, R5: a replica's handling of batches, commits and heartbeats of its accepted view. The sequencer may
/// be on another node or on this one. Not thread-safe.</summary>
internal sealed class Follower(
    ProtocolContext context, ServiceState service, Journal journal, ReplicaLog log, Quota quota, LeadSurvey survey,
    ElectionTimer timer, Isolation isolation, ReadLease lease, IntegrityCheck integrity, Leadership leadership,
    Applier applier, Acknowledger acknowledger, GapRepair gaps, DataLossRecovery recovery, Election election, Rest rest,
    LeaseNotes notes, SlowUplink uplink)
{
    // How far above its contiguous uid a replica that is catching up keeps new entries.
    private const long TailUids = 64 * 1024;

    /// <summary>Whether this process has acknowledged a heartbeat, which proves that a view has been active.</summary>
    public bool HasBeenLed { get; private set; }

    /// <summary>The heartbeat that this process has acknowledged last.</summary>
    public (Epoch Epoch, long Round) LastHeartbeat { get; private set; }

    /// <summary>R8: why the sequencer keeps this replica out of the in-sync set.</summary>
    public Exclusion Exclusion { get; private set; }

    /// <summary>A batch from another node.</summary>
    public void OnAppend(Append message)
    {
        if (Takes(message.Batch)) log.Append(message.Batch);
        LearnCommitted(message.Committed);
        acknowledger.AcknowledgeWhenDurable();
    }

    /// <summary>The sequencer has reported its commit point.</summary>
    public void LearnCommitted(Uid committed)
    {
        if (applier.LearnCommitted(committed)) gaps.Continue();
    }

    /// <summary>A heartbeat from another node.</summary>
    public void OnHeartbeat(Heartbeat message)
    {
        // A slow disk is no reason for an election.
        if (!log.IsViewDurable) election.SequencerHeard();
        if (service.IsLeaving || !log.IsViewDurable) return;
        recovery.CheckCommitted(message.Committed);
        CheckDigest(message.Agreed);
        if (service.DataLoss is not null) return;
        election.SequencerHeard();
        Exclusion = message.Exclusion;
        var acknowledgement = Take(message) with { CutOff = isolation.IsCutOff, Lacks = quota.Report.Lacks };
        context.Send(log.View.Sequencer, acknowledgement);
        gaps.Continue();
    }

    /// <summary>A message from this node's own sequencer. A batch is acknowledged when the journal reports it, and a
    /// heartbeat even while the node is leaving, so that the other members stay in service until the
    /// handover.</summary>
    public void OnOwn(PeerMessage message)
    {
        switch (message)
        {
            case Append append:
                log.Append(append.Batch);
                break;
            case Commit commit:
                applier.LearnCommitted(commit.Committed);
                break;
            case Heartbeat heartbeat:
                leadership.Forward(context.Self, Take(heartbeat));
                leadership.ChooseSliceAfter(heartbeat, context.Options.IdleRoundsPerSlice);
                break;
        }
    }

    /// <summary>R11: withdraws if this replica's data differs from what a majority has.</summary>
    public void CheckDigest(DataMark agreed)
    {
        if (integrity.Difference(log.View.Epoch, agreed) is { } difference)
            recovery.Withdraw(difference, isWarning: true);
    }

    private HeartbeatAck Take(Heartbeat message)
    {
        (HasBeenLed, LastHeartbeat) = (true, (message.Epoch, message.Round));
        timer.HeartbeatAcknowledged();
        if (message.Binds) notes.AssumeGrants(context.Now);
        lease.TakeEcho(message);
        integrity.Request(message);
        if (message.WantsSurvey) survey.Continue(message.Committed);
        LearnCommitted(message.Committed);
        rest.OnHeartbeat(message);
        return new HeartbeatAck(
            message.Epoch, message.Round, context.Options.Run, context.Now, log.Acknowledgeable,
            log.Entries.Durable.Highest, Mark: integrity.Latest(message.Epoch), Version: Header.NewestVersion)
        {
            LeadCost = survey.LeadCost,
            SlowUplink = uplink.Rate,
            IsReceiving = context.IsDelivering(log.View.Sequencer),
            HasSlowSyncs = journal.SyncTimeAt(context.Now) > context.Options.FetchTimeout / 16,
            MayRest = rest.MayRest,
        };
    }

    // A replica that is far behind, or whose disk is, ignores new batches and catches up in order. An in-sync member
    // takes every batch. Nothing is committed without it, which bounds what is sent to it.
    private bool Takes(Batch batch) =>
        log.IsInSync
        || (batch.First - log.Entries.Held.Contiguous < TailUids && !journal.IsBacklogged && log.HasMemoryAboveGap);
}
