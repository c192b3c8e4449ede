using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// A replica's durable state: its promise, its accepted view, its entries, and how far they are committed. Each change
/// is written to the journal, and <see cref="Replay"/> rebuilds the state from the same events. Not thread-safe.
/// </summary>
/// <remarks>Invariants: the promised epoch is not below that of the view; applied uid ≤ <see cref="Applicable"/> ≤
/// <see cref="Committed"/>; all entries up to <see cref="Applicable"/> are on disk.</remarks>
internal sealed class ReplicaLog
{
    private readonly ProtocolContext _context;
    private readonly Journal _journal;
    private readonly IStateMachine _machine;
    private readonly DivergentEntries _divergent;

    // The event that accepted the view. Until it is on disk, nothing may be acknowledged in that view.
    private long _viewEvent;

    // How much of Committed was learned in the accepted view. What a candidate reported, or a peer's checkpoint, may
    // come from later views that the accepted view's epoch history does not cover.
    private Uid _committedInView;

    // R5: the state machine expects the entries up to here.
    private Uid _expectedTo;

    /// <summary>The state as of a checkpoint; the journal is replayed on top of it.</summary>
    public ReplicaLog(ProtocolContext context, Journal journal, IStateMachine machine, LogBase from)
    {
        (_context, _journal, _machine, Base) = (context, journal, machine, from);
        Entries = new EntryLog(from, context.Options.PieceBytes) { IsReplaying = true };
        _divergent = new DivergentEntries(Entries, from.RightTo);
        Promised = from.Promised;
        Follow(from.View);
        (Committed, _committedInView) = (Uid.Max(from.Committed, from.Applied), from.ToldByView);
        Applicable = machine.Applied;
    }

    /// <summary>R10: what this process started from.</summary>
    public LogBase Base { get; }

    /// <summary>The entries.</summary>
    public EntryLog Entries { get; }

    /// <summary>R1: the highest epoch promised, and to whom.</summary>
    public Promised Promised { get; private set; }

    /// <summary>R2: the accepted view.</summary>
    public View View { get; private set; } = View.None;

    /// <summary>R4: the highest uid that is known to be committed.</summary>
    public Uid Committed { get; private set; }

    /// <summary>R4: every entry up to this uid is committed and on disk, and will be applied.</summary>
    public Uid Applicable { get; private set; }

    /// <summary>R5: the entries up to this uid were not given to the state machine to expect, because this replica was
    /// not in-sync. Every read waits for them.</summary>
    public Uid UnexpectedTo { get; private set; }

    /// <summary>Every uid up to this one is on disk.</summary>
    public Uid Contiguous => Entries.Durable.Contiguous;

    /// <summary>The uid that this replica acknowledges. Dropped entries do not count, even before the drop is on
    /// disk.</summary>
    public Uid Acknowledgeable => Contiguous;

    /// <summary>Whether committed entries are missing.</summary>
    public bool HasGap => Entries.Held.Contiguous < Committed;

    /// <summary>Whether a view has been accepted.</summary>
    public bool HasView => View.Epoch > Epoch.Zero;

    /// <summary>Whether no epoch above that of the view has been promised.</summary>
    public bool IsViewCurrent => Promised.Epoch == View.Epoch;

    /// <summary>Whether the view is on disk.</summary>
    public bool IsViewDurable => _journal.Durable >= _viewEvent;

    /// <summary>Whether this replica is in-sync in the view.</summary>
    public bool IsInSync => View.IsInSync(_context.Self);

    /// <summary>R15: whether the view no longer lists this node.</summary>
    public bool IsRemoved => View.Roster is not null && !View.Lists(_context.Self.Node);

    /// <summary>R12: the cluster id; empty while none is known.</summary>
    public Guid Cluster => View.Cluster != Guid.Empty ? View.Cluster : _context.Options.Cluster;

    /// <summary>R5: all members use the view's lease time, so the setting can be changed node by node.</summary>
    public TimeSpan LeaseTime => View.Lease > TimeSpan.Zero ? View.Lease : _context.Options.Lease;

    /// <summary>For how long a response is worth waiting for. No lease and no vote depends on it.</summary>
    public TimeSpan Patience => LeaseTime + _context.Timing.Slack;

    /// <summary>R6: whether a replica that is catching up can hold more entries that it cannot apply yet.</summary>
    public bool HasMemoryAboveGap =>
        Entries.BytesInMemory < _context.Options.LogBytesInMemory + _context.Options.CatchUpBytes;

    // R7: committed entries that wait for the disk count too, because a replay applies them before it reaches a drop.
    private Uid Kept => Uid.Max(Applicable, Uid.Min(Committed, Entries.Held.Contiguous));

    /// <summary>R11: whether a view cannot belong to the same history as the accepted one.</summary>
    public bool Contradicts(View view) => View.IsContradictedBy(view, _committedInView);

    /// <summary>R1: promises an epoch.</summary>
    public void Promise(Epoch epoch, NodeId candidate)
    {
        Promised = new Promised(epoch, candidate);
        _journal.Write(Promised);
    }

    /// <summary>R2, R7: accepts a view, and drops the entries that are not part of its log.</summary>
    public void Accept(View view)
    {
        var orphans = _divergent.Find(view, view.FirstUid.Previous, View.Epoch, Kept);
        var accepted = new ViewAccepted(view, orphans, Uid.Max(Committed, view.CommittedBefore));
        Evolve(accepted);
        _viewEvent = _journal.Write(accepted);
    }

    /// <summary>R2, R7: drops the entries that are not part of a donor's log, which ends at this uid.</summary>
    public void DropOrphans(View view, Uid last)
    {
        var orphans = _divergent.Find(view, last, View.Epoch, Kept);
        Drop(orphans);
        if (orphans.Length > 0) _journal.Write(new OrphansDropped(orphans));
        _divergent.CheckedAgainst(view);
    }

    /// <summary>R3, R6: appends the entries of a batch that are missing, and returns whether there were any.</summary>
    /// <param name="batch">The entries.</param>
    /// <param name="isWanted">Selects among them; null takes all.</param>
    public bool Append(Batch batch, Func<Uid, bool>? isWanted = null)
    {
        var before = _journal.Last;
        // Nearly every batch follows all held entries, and needs no search for gaps.
        if (isWanted is null && batch.First > Entries.Held.Highest && batch.Requests.Count > 0) Write(batch);
        else foreach (var part in Entries.Lacking(batch, isWanted)) Write(part);
        return _journal.Last > before;

        void Write(Batch part) => Entries.Append(part, _journal.Write(new EntriesAppended(part, Committed)));
    }

    /// <summary>R4: all uids up to this one are committed. Returns whether that is new.</summary>
    public bool LearnCommitted(Uid committed)
    {
        var isNew = committed > Committed;
        Committed = Uid.Max(Committed, committed);
        if (IsViewCurrent) _committedInView = Uid.Max(_committedInView, committed);
        return isNew;
    }

    /// <summary>R4: extends <see cref="Applicable"/> as far as possible.</summary>
    public void ExtendApplicable() => Applicable = Uid.Max(Applicable, Uid.Min(Committed, Contiguous));

    /// <summary>R16: the last uid on this disk that may change the users and roles; one that is applied if none
    /// may.</summary>
    public Uid ExpectedAccessChange => Uid.Max(_machine.ExpectedAccessChange, UnexpectedTo);

    /// <summary>R5: tells the state machine which writes may already be committed elsewhere. Those are the ones on this
    /// disk, because nothing is committed without an in-sync replica.</summary>
    public void ExpectDurable()
    {
        var from = Uid.Max(_expectedTo, _machine.Applied);
        if (!IsInSync)
        {
            // It serves no linearizable reads, so catching up need not pay for this.
            UnexpectedTo = Uid.Min(Contiguous, Committed);
            from = Uid.Max(from, UnexpectedTo);
        }

        _expectedTo = Contiguous;
        for (var uid = from.Next; uid <= _expectedTo; uid = uid.Next) _machine.Expect(uid, Entries[uid].Request);
    }

    /// <summary>R10: what a checkpoint of this replica's own state starts from.</summary>
    public LogBase CheckpointBase()
    {
        var (settled, index, replayFrom) = Entries.Settled(_journal.Last + 1);
        return new LogBase(
            _machine.Applied, _journal.Last, replayFrom, settled, index, Promised, View, Committed,
            _divergent.Verified, Entries.Compacted, _committedInView);
    }

    /// <summary>R10: what a peer's checkpoint at this uid starts from here. Entries above it are kept.</summary>
    public LogBase TransferBase(Uid at)
    {
        var replayFrom = Entries.FirstFactAbove(at, _journal.Last + 1);
        return new LogBase(
            at, _journal.Last, replayFrom, at, [], Promised, View, Uid.Max(Committed, at),
            Uid.Max(_divergent.Verified, at), at, _committedInView);
    }

    /// <summary>Applies the next event of the journal.</summary>
    /// <exception cref="InvariantViolationException">The events contradict each other.</exception>
    public void Replay(Fact fact)
    {
        _journal.Replayed();
        // The checkpoint has a later promise and view than the events that it covers. Only the entries are rebuilt.
        var isCovered = _journal.Last <= Base.Fact;
        switch (fact)
        {
            case Promised promised:
                if (!isCovered) Promised = promised;
                break;
            case ViewAccepted accepted:
                if (isCovered) DropCovered(accepted.Dropped);
                else Evolve(accepted);
                break;
            case OrphansDropped orphans:
                if (isCovered) DropCovered(orphans.Dropped);
                else Drop(orphans.Dropped);
                break;
            case EntriesAppended appended:
                ReplayEntries(appended.Batch);
                LearnCommitted(appended.Committed);
                break;
            default:
                throw new InvariantViolationException(
                    $"journal event {_journal.Last} has the unknown type {fact.GetType().Name}");
        }
    }

    private void ReplayEntries(Batch batch)
    {
        if (batch.Last <= Base.Settled) return;
        batch = EntryLog.Slice(batch, Uid.Max(batch.First, Base.Settled.Next), batch.Last);
        if (Entries.Lacking(batch).Sum(part => part.Requests.Count) != batch.Requests.Count)
        {
            throw new InvariantViolationException(
                $"journal event {_journal.Last} repeats uids in {batch.First}..{batch.Last}");
        }

        Entries.Append(batch, _journal.Last);
        Entries.Persisted(_journal.Last);
        for (var uid = batch.First; uid <= batch.Last && uid <= Base.Applied; uid = uid.Next) Entries.Applied(uid);
    }

    private void Follow(View view)
    {
        View = view;
        _context.Follow(view);
        // A state that was created with limits of its own keeps them until a view records others.
        if (view.Roster is not null) _machine.Queries.UseLimits(_context.Limits);
    }

    private void Evolve(ViewAccepted accepted)
    {
        Follow(accepted.View);
        Promised = new Promised(View.Epoch, View.Sequencer);
        LearnCommitted(accepted.Committed);
        _committedInView = Committed;
        Drop(accepted.Dropped);
        _divergent.CheckedAgainst(View);
    }

    private void Drop(UidRange[] orphans)
    {
        if (orphans.Length == 0) return;
        foreach (var range in AboveBase(orphans))
        {
            if (range.First <= Applicable)
            {
                throw new InvariantViolationException(
                    $"committed uid {range.First} would be dropped; uids up to {_machine.Applied} are applied");
            }

            Entries.Drop(range);
        }

        _machine.ExpectNothing();
        _expectedTo = Uid.Zero;
        ExpectDurable();
    }

    // These may be earlier copies of entries that the checkpoint has applied.
    private void DropCovered(UidRange[] orphans)
    {
        foreach (var range in AboveBase(orphans)) Entries.Drop(range);
    }

    // Entries up to the settled uid are not replayed. If the checkpoint came from a peer, old drops may name them.
    private IEnumerable<UidRange> AboveBase(UidRange[] ranges) => ranges
        .Where(range => range.Last > Base.Settled)
        .Select(range => range with { First = Uid.Max(range.First, Base.Settled.Next) });
}
