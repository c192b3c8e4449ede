namespace RecoverKV.Actors.Protocol;

// R6 Gaps: a replica asks its peers for exactly the uids that it lacks, below the committed uid of its view; and during
// an election, below the donor's last uid.
public sealed partial class ReplicaCore
{
    // A replica whose disk cannot keep up asks for no more.
    private const int UnsyncedFacts = 1024;

    private readonly Healer _healer;

    /// <summary>How many entries peers have sent to this replica since its start, to fill its gaps.</summary>
    public long FetchedUids { get; private set; }

    // Up to where, by which log, and from whom; null when nothing is to be healed.
    private (Uid Target, View Log, NodeId[] Peers)? HealingGoal()
    {
        if (_synchronization is { } goal && goal.Epoch == _promised.Epoch && _view.Epoch < goal.Epoch)
            return (goal.Target, goal.Base, [goal.Donor]);
        if (_view.Epoch != _promised.Epoch || _view.Epoch == Epoch.Zero) return null;
        var target = Mutated(Mutations.HealBeyondCommitted)
            ? Uid.Max(_knownCommitted, _log.Held.Highest + 3)
            : _knownCommitted;
        return (target, _view, Mutated(Mutations.HealBeyondCommitted) ? _options.Nodes : HealingPeers);
    }

    // Asks for some of what is missing, of the peers in turn.
    private void Heal()
    {
        _healer.Expire(_now);
        // What comes with the state need not be fetched.
        if (_transfer is not null || !_healer.MayAsk(_now) || _facts - _persisted > UnsyncedFacts) return;
        if (!LacksEntries && _synchronization is null && !Mutated(Mutations.HealBeyondCommitted)) return;
        if (HealingGoal() is not { } goal) return;
        var peers = goal.Peers.Where(n => n != _self.Node).ToArray();
        if (peers.Length == 0 || TakesStateInstead(peers, goal.Target)) return;
        if (_healer.Ask(_now, _log.Held, goal.Target, peers) is var (peer, id, range))
            Send(peer, new Fetch(_promised.Epoch, id, range));
    }

    // Answers a peer, from memory or from the journal. Committed entries are the same for everybody; more than those is
    // given only to who has promised the same epoch, to be synchronised with this donor.
    private void OnFetch(MemberId from, Fetch message)
    {
        // What it lacks behind the state that it took here must stay in the log.
        if (_takers.TryGetValue(from.Node, out var taker) && taker.Taker == from)
        {
            if (_view.IsInSync(from)) _takers.Remove(from.Node);
            else if (_now - taker.At < GiverPatience * _options.FetchTimeout) _takers[from.Node] = (from, _now);
        }

        var limit = message.Epoch == _promised.Epoch || Mutated(Mutations.HealBeyondCommitted)
            ? _log.Durable.Contiguous
            : _applyTo;
        if (message.Range.First <= _log.Compacted)
        {
            Send(from.Node, new Compacted(message.Epoch, message.Id, _saved.Applied));
            return;
        }

        var range = message.Range with { Last = Uid.Min(message.Range.Last, limit) };
        if (range.Count > 0 && range.First < _log.MemoryFrom
            && _log.FactsFrom(range.First, range.Last, _options.FetchBytes) is { } facts)
        {
            var request = message with { Range = range with { Last = facts.To } };
            Effects.Add(new Effect.ServeFromJournal(from.Node, request, facts.First, facts.Last));
            return;
        }

        var batches = range.Count > 0 ? _log.Read(range, _options.FetchEntries, _options.FetchBytes) : [];
        Send(from.Node, new Entries(message.Epoch, message.Id, batches));
    }

    /// <summary>R6: the host has read facts for a peer, which gets the entries that it asked for.</summary>
    /// <param name="asked">What was to be read.</param>
    /// <param name="facts">Those of them that the journal still has, in order.</param>
    public void JournalRead(Effect.ServeFromJournal asked, IReadOnlyList<Fact> facts) => Send(asked.To, new Entries(
        asked.Request.Epoch, asked.Request.Id,
        EntryRun.Select(asked, facts, _options.FetchEntries, _options.FetchBytes)));

    private void OnEntries(MemberId from, Entries message)
    {
        if (_healer.Answered(from.Node, message) is not { } asked) return;
        if (message.Batches.Length > 0) _reachedAt = _now;
        FetchedUids += message.Batches.Sum(b => b.Requests.Count);
        var (any, useless) = (false, message.Batches.Length == 0);
        if (HealingGoal() is { } goal)
        {
            var anyEpoch = Mutated(Mutations.HealBeyondCommitted);
            var last = Uid.Min(goal.Target, asked.Last);
            foreach (var batch in message.Batches)
            {
                any |= AppendLacking(batch, uid =>
                    uid >= asked.First && uid <= last && (goal.Log.Holds(uid, batch.Epoch) || anyEpoch));
            }

            useless |= !any && !_log.Held.Contains(asked.First);
        }

        if (any)
        {
            _healer.Gave(_now, from.Node);
            if (_synchronization is null) Acknowledge();
        }
        else if (useless)
        {
            // Not at once again: it would answer the same.
            _healer.Failed(_now, from.Node);
            return;
        }

        Heal();
    }
}
