using RecoverKV.Actors.Protocol.Repair;

namespace RecoverKV.Actors.Protocol;

/// <summary>R6: fetches exactly the entries that this replica lacks: up to the committed uid from the in-sync peers, or
/// during an election up to the donor's last uid from the donor. Not thread-safe.</summary>
internal sealed class GapRepair(
    ProtocolContext context, Journal journal, ReplicaLog log, Synchronization synchronization, Isolation isolation,
    FetchTracker fetches, StateTransfer transfer, Acknowledger acknowledger)
{
    private readonly FilledGaps _filled = new();

    /// <summary>How many entries peers have sent since the start.</summary>
    public long FetchedUids { get; private set; }

    /// <summary>Asks the next peer for some of the missing entries, if any are missing and a fetch is due.</summary>
    public void Continue()
    {
        fetches.Expire(context.Now);
        if (synchronization.Goal is { } election) transfer.YieldTo(election.Donor);
        if (transfer.IsActive || journal.IsBacklogged || (!log.HasGap && synchronization.Goal is null)) return;
        if (!fetches.MayAsk(context.Now, log.HasMemoryAboveGap)) return;
        if (Goal() is not { } goal) return;
        var peers = goal.Peers.Where(node => node != context.Self.Node).ToArray();
        if (peers.Length == 0 || transfer.IsNeeded(peers, goal.Target)) return;
        if (fetches.Ask(context.Now, log.Entries.Held, goal.Target, peers) is var (peer, id, range))
        {
            var bytes = fetches.FlowFrom(peer).RequestBytes;
            context.Send(peer, new Fetch(log.Promised.Epoch, id, range) { MaxBytes = bytes });
        }
    }

    /// <summary>Returns each gap once, when it is closed; null if there is none.</summary>
    /// <param name="evenIfOpen">Whether to return the filled part of an open gap too.</param>
    public FilledGap? TakeFilled(bool evenIfOpen) => _filled.TakeBefore(
        !evenIfOpen && (log.HasGap || synchronization.Goal is not null) ? log.Entries.Held.Contiguous
        : new Uid(long.MaxValue));

    /// <summary>The log that was being fetched has been replaced; responses to earlier fetches are ignored.</summary>
    public void ForgetFetches() => fetches.ForgetFetches();

    /// <summary>For tests: fetches only from these peers, or from all if null, and starts again at once.</summary>
    public void Restrict(IReadOnlyCollection<NodeId>? peers)
    {
        isolation.Allow(peers);
        fetches.ForgetFetches();
        fetches.ForgetFailures();
        transfer.Abandon();
        Continue();
    }

    /// <summary>A peer has sent entries. Each is appended only if its epoch matches the epoch history.</summary>
    public void OnEntries(NodeId from, Entries message)
    {
        if (fetches.Answered(from, message) is not { } asked) return;
        if (message.Batches.Length > 0) isolation.Reached();
        FetchedUids += message.Batches.Sum(batch => batch.Requests.Count);
        var (isUseful, isUseless) = (false, message.Batches.Length == 0);
        if (Goal() is { } goal)
        {
            var last = Uid.Min(goal.Target, asked.Last);
            foreach (var batch in message.Batches)
            {
                if (!log.Append(batch, uid => uid >= asked.First && uid <= last && goal.View.Holds(uid, batch.Epoch)))
                    continue;
                isUseful = true;
                _filled.Add(new UidRange(Uid.Max(batch.First, asked.First), Uid.Min(batch.Last, last)), from);
            }

            isUseless |= !isUseful && !log.Entries.Held.Contains(asked.First);
        }

        if (isUseful)
        {
            fetches.Gave(context.Now, from);
            fetches.Taken += message.CountBytes();
            if (synchronization.Goal is null) acknowledger.AcknowledgeWhenDurable();
        }
        else if (isUseless)
        {
            // Asking again at once would get the same response.
            fetches.Failed(context.Now, from);
            return;
        }

        Continue();
    }

    /// <summary>A peer has truncated the entries from its journal.</summary>
    public void OnCompacted(NodeId from, Compacted message)
    {
        if (fetches.Answered(context.Now, from, message)) Continue();
    }

    // Up to which uid, of which view's log, and from whom; null while no log is defined.
    private (Uid Target, View View, NodeId[] Peers)? Goal()
    {
        if (synchronization.Goal is { } goal) return (goal.Target, goal.Base, [goal.Donor]);
        if (!log.IsViewCurrent || !log.HasView || log.IsRemoved) return null;
        return (log.Committed, log.View, isolation.Peers);
    }
}
