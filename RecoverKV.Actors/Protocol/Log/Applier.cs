using RecoverKV.Actors.Protocol.Forwards;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>R4: applies the entries that are committed and on this disk, in order. A deletion of many keys takes
/// several steps, so that heartbeats, appends and reads of other keys are handled in between. Not
/// thread-safe.</summary>
internal sealed class Applier(
    ProtocolContext context, ReplicaLog log, IStateMachine machine, ReadLease lease, ReadService reads,
    LeaseService clientLeases, IntegrityCheck integrity, Leadership leadership, Forwarding forwarding) : IAppliedLog
{
    private bool _isStepRequested;

    /// <summary>All uids up to this one are committed. Returns whether that is new.</summary>
    public bool LearnCommitted(Uid committed)
    {
        if (committed <= log.Committed) return false;
        log.LearnCommitted(committed);
        ApplyCommitted();
        return true;
    }

    /// <summary>More entries may have become applicable.</summary>
    public void ApplyCommitted()
    {
        var hasBacklog = machine.Applied < log.Applicable;
        log.ExtendApplicable();
        // With a backlog the next step is due anyway, and this input stays short.
        if (!hasBacklog) Step();
    }

    /// <summary>The host's reply to <see cref="Effect.ApplyMore"/>.</summary>
    public void ApplyMore()
    {
        _isStepRequested = false;
        Step();
    }

    /// <summary>Applies entries until the budget is spent, and answers whoever waits for them.</summary>
    private void Step()
    {
        if (log.Applicable <= machine.Applied) return;
        // Nobody waits for a replica that has not started.
        var budget = log.Entries.IsReplaying ? long.MaxValue : context.Options.DeletesPerStep;
        // A step that resumes a request ends with it, so that what cannot begin during a pause gets its turn.
        var limit = machine.IsPaused ? machine.Applied.Next : log.Applicable;
        List<AppliedWrite>? answers = leadership.HasSequencer || forwarding.AwaitsResults ? [] : null;
        machine.Apply(this, limit, budget, answers);
        if (answers is { Count: > 0 } && leadership.HasSequencer) leadership.Applied(answers);
        forwarding.Applied(answers);
        lease.Applied(machine.Applied);
        log.Entries.Evict(machine.Applied, context.Options.LogBytesInMemory);
        reads.ServeWaiting();
        clientLeases.ServeWaiting();
        if (machine.Applied == log.Applicable || _isStepRequested) return;
        _isStepRequested = true;
        context.Emit(new Effect.ApplyMore());
    }

    WriteRequest IAppliedLog.RequestAt(Uid uid) => log.Entries[uid].Request;

    void IAppliedLog.Applied(Uid uid)
    {
        log.Entries.Applied(uid);
        integrity.Applied(uid);
    }

    void IAppliedLog.Administered(WriteRequest request)
    {
        if (!log.Entries.IsReplaying) context.Emit(new Effect.Administered(request));
    }
}
