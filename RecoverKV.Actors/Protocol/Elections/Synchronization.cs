namespace RecoverKV.Actors.Protocol;

/// <summary>R2: the donor's log that a candidate has asked this replica to match, and the reports of its progress. Not
/// thread-safe.</summary>
internal sealed class Synchronization(ProtocolContext context, Journal journal, ReplicaLog log)
{
    // The orphans that were dropped for the goal are gone from the disk once this event is on it.
    private long _event;

    /// <summary>The request; null if there is none. It ends with the next promise or view.</summary>
    public Synchronize? Goal { get; private set; }

    /// <summary>Drops the entries that the donor's log does not have. <see cref="GapRepair"/> fetches the
    /// rest.</summary>
    public void Begin(Synchronize goal)
    {
        Goal = goal;
        log.DropOrphans(goal.Base, goal.Target);
        _event = journal.Last;
    }

    /// <summary>Forgets the request.</summary>
    public void End() => Goal = null;

    /// <summary>Tells the candidate how far the log on disk reaches, unless drops are still being written.</summary>
    public void ReportProgress()
    {
        if (Goal is not { } goal || log.View.Epoch >= goal.Epoch) return;
        if (journal.Durable >= _event)
            context.Send(log.Promised.Candidate, new Synchronized(goal.Epoch, log.Acknowledgeable));
    }
}
