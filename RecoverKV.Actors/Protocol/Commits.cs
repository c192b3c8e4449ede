namespace RecoverKV.Actors.Protocol;

// R4 Commit: what every in-sync member has on disk is committed, applied and answered.
public sealed partial class ReplicaCore
{
    private void AdvanceCommitted(Leading leading)
    {
        if (_now < leading.OpensAt && !Mutated(Mutations.NoWaitForLease)) return;
        var committed = leading.NextUid.Previous;
        foreach (var member in _view.Members)
            if (_view.IsInSync(member)) committed = Uid.Min(committed, leading.Followers[member].Contiguous);
        if (committed <= _knownCommitted) return;
        KnowCommitted(committed);
        ApplyCommitted();
        while (leading.InFlight.TryPeek(out var batch) && batch.Last <= committed)
        {
            leading.InFlight.Dequeue();
            leading.FlightBytes -= batch.Bytes;
        }

        // The next batch carries the committed uid; without one it is sent at once.
        if (leading.Waiting.Count > 0) Number(leading);
        else SendCommitted(leading);
    }

    private void SendCommitted(Leading leading)
    {
        foreach (var follower in leading.Followers.Values)
            if (follower.Member != _self && !follower.Left)
                Send(follower.Member.Node, new Commit(_view.Epoch, _knownCommitted));
    }

    // The sequencer of the accepted view said so, or the journal did.
    private void LearnCommitted(Uid committed)
    {
        if (committed <= _knownCommitted) return;
        KnowCommitted(committed);
        ApplyCommitted();
        Heal();
    }

    private void KnowCommitted(Uid committed)
    {
        _knownCommitted = Uid.Max(_knownCommitted, committed);
        // While a candidate has this replica's promise, it may be he who told.
        if (_promised.Epoch == _view.Epoch) _toldByView = Uid.Max(_toldByView, committed);
    }

    // ---- Writes that may already be committed elsewhere: on this disk, acknowledged, not known committed. What is not
    // on this disk cannot be committed, so reads need not wait for it.
    private Uid _expectedTo;

    // Entries up to here were passed over while this replica was not in-sync: every read waits for them.
    private Uid _unexpectedTo;

    // Extends them to all that is on disk. A replica that is not in-sync serves no reads and only catches up.
    private void ExpectDurable()
    {
        var to = _log.Durable.Contiguous;
        var from = Uid.Max(_expectedTo, _state.Applied);
        if (!_view.IsInSync(_self))
        {
            _unexpectedTo = Uid.Min(to, _knownCommitted);
            from = Uid.Max(from, _unexpectedTo);
        }

        for (var uid = from.Next; uid <= to; uid = uid.Next) _state.Expect(uid, _log[uid].Request);
        _expectedTo = to;
    }

    private void ExpectAnew()
    {
        _state.ExpectNothing();
        _expectedTo = Uid.Zero;
        ExpectDurable();
    }
}
