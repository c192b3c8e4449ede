using RecoverKV.Actors.Protocol.Elections;

namespace RecoverKV.Actors.Protocol;

/// <summary>Why a replica wants a new view.</summary>
/// <param name="Wanted">R8: the nodes that should be in-sync if they promise; null means all members.</param>
/// <param name="Handover">The epoch of the view whose sequencer handed over; zero if none did.</param>
/// <param name="JoinDelay">How many extra resend intervals to wait for a wanted node's promise.</param>
/// <param name="SlowPredecessor">The node that handed over because it was slow, if any.</param>
/// <param name="Change">R15: the change of the membership that the view should make, if any.</param>
internal sealed record ElectionPurpose(
    NodeId[]? Wanted = null, Epoch Handover = default, double JoinDelay = 0, NodeId? SlowPredecessor = null,
    MembershipChange? Change = null)
{
    /// <summary>The nodes that were wanted in the first attempt. Later attempts leave out those that failed.</summary>
    public NodeId[] FirstWanted { get; } = Wanted ?? [];

    /// <summary>The members that store no writes, and so may store no promise either.</summary>
    public NodeId[] Stalled { get; init; } = [];
}

/// <summary>
/// R2: one attempt to create a view, from the request for promises until the view is active. It has three phases:
/// collecting promises, bringing a majority to exactly the donor's log, and installing the view. Not thread-safe.
/// </summary>
internal sealed class Campaign(
    ProtocolContext context, ReplicaLog log, Leadership leadership, Epoch epoch, ElectionPurpose purpose,
    NodeId[] nodes, CampaignFailures failures, QuorumDelay delay, Disconnections disconnections, ElectionTimer timer)
{
    private readonly ProtocolOptions _options = context.Options;
    private readonly TimeSpan _startedAt = context.Now;
    private readonly LeaseWait _leases = new(context);
    private readonly Dictionary<MemberId, Promise> _promises = [];
    private readonly HashSet<MemberId> _lostData = [];
    private readonly Dictionary<MemberId, Uid> _synchronized = [];
    private readonly HashSet<MemberId> _accepted = [];
    private TimeSpan _progressAt = context.Now;
    private TimeSpan _sentAt = context.Now;
    private TimeSpan? _majorityAt;

    // Set with Base, when the promises suffice.
    private Synchronize? _synchronize;
    private TimeSpan _synchronizingSince;
    private MemberId[] _members = [];
    private Roster? _roster;
    private MemberId[] _targets = [];

    // Set when enough targets have the donor's log.
    private View? _view;

    /// <summary>The epoch of the new view.</summary>
    public Epoch Epoch { get; } = epoch;

    /// <summary>The reason for the election.</summary>
    public ElectionPurpose Purpose { get; } = purpose;

    /// <summary>Whether the candidate was the sequencer when the campaign began.</summary>
    public bool ContinuesTenure { get; } = leadership.HasSequencer;

    /// <summary>The promises so far.</summary>
    public IReadOnlyDictionary<MemberId, Promise> Promises => _promises;

    /// <summary>R11: the in-sync members whose promises show less than what is committed.</summary>
    public IReadOnlyCollection<MemberId> LostData => _lostData;

    /// <summary>The highest committed uid that any promise reports.</summary>
    public Uid Committed => _promises.Values.Max(promise => promise.Committed);

    /// <summary>The newest view among the promises so far.</summary>
    public View? Newest => _promises.Values.MaxBy(promise => promise.View.Epoch)?.View;

    /// <summary>The same; null until they suffice.</summary>
    public View? Base => _synchronize?.Base;

    /// <summary>Whether it waits for a majority to match the donor's log.</summary>
    public bool IsSynchronizing => _synchronize is not null && _view is null;

    /// <summary>The read lease that alone holds up the view; null if none does.</summary>
    public (NodeId Holder, TimeSpan End)? AwaitedLease { get; private set; }

    public RequestPromise Request => new(Epoch, Purpose.Handover);

    /// <summary>Why the campaign cannot succeed; null while it can.</summary>
    public string? Failure { get; private set; }

    /// <summary>Whether it failed because it made no progress.</summary>
    public bool HasTimedOut { get; private set; }

    /// <summary>Whether it failed because a newer view does not have the candidate as a member.</summary>
    public bool IsOfNonMember { get; private set; }

    /// <summary>Whether the view is active: every in-sync member has accepted it on disk. If the members
    /// change, majorities of the old and the new members need not intersect. A majority of the old members must
    /// therefore accept it too, so that they cannot hold a later election among themselves.</summary>
    public bool HasSucceeded =>
        _view is { } view && log.View.Epoch == Epoch
        && view.Members.Where(view.IsInSync).All(_accepted.Contains)
        && View.IsMajority(view.IsJoint ? view.Roster!.Previous : Base!.Members, _accepted.Contains);

    /// <summary>The nodes that have responded in the current phase.</summary>
    public IEnumerable<NodeId> Responsive =>
        (_view is not null ? _accepted : Promises.Keys).Select(member => member.Node);

    /// <summary>For how long it has been running.</summary>
    public TimeSpan Age => context.Now - _startedAt;

    /// <summary>Whether it has heard nobody for a while. It may be waiting out their pauses, but must not keep them
    /// from electing another node.</summary>
    public bool IsUnanswered => context.Now - Times.Max(_progressAt, delay.RepliedAt) > 3 * _options.Lease
        + context.Timing.Grace;

    private int Majority => _members.Length / 2 + 1;

    /// <summary>Time has passed: checks the timeouts, and repeats unanswered requests.</summary>
    public void Tick()
    {
        // A sequencer that continues holds up the waiting writes, and can retry without the members that are silent.
        var limit = ContinuesTenure ? _options.CampaignTimeout / 2 : _options.CampaignTimeout;
        // The longest step is a request, a fetch and a sync that waits for another one. A sync may never end, so its
        // part has a bound, which doubles with each failure.
        var most = delay.Proven + _options.CampaignTimeout * (2 << Math.Min(failures.Timeouts, 16));
        limit += 3 * Times.Min(delay.WithSync, most);
        if (context.Timing.IsLate && (_view?.InSync ?? []).All(context.IsAlive)) limit += context.Timing.Grace;
        if (context.Now - _progressAt > limit && !delay.WasPaused) (Failure, HasTimedOut) = ("no progress", true);
        else if (Base is null) ChooseDonor();
        else if (_view is null) CreateView();
        if (Failure is null && !IsUnanswered && context.Now - _sentAt >= context.Timing.ResendInterval) SendRequests();
    }

    /// <summary>Whether its view waits for this node to accept it, while another view could do without.</summary>
    public bool IsHeldUpBy(NodeId node) => _view?.InSync.Length > Majority && _view.InSync.Contains(node)
        && !Responsive.Contains(node) && Purpose.Change is null;

    /// <summary>A replica has promised the epoch.</summary>
    public void OnPromise(MemberId from, Promise promise)
    {
        _leases.Release(from);
        if (IsSynchronizing) CreateView();
        if (Base is not null || !_promises.TryAdd(from, promise)) return;
        // Each lease needs the sequencer's grant. The others may have gone on granting one that it withheld (R8).
        var isOfOwnView = ContinuesTenure && promise.View.Epoch == leadership.LedEpoch;
        if (from == context.Self || !isOfOwnView) _leases.Add(promise);
        _progressAt = context.Now;
        ChooseDonor();
    }

    /// <summary>A replica reports how much of the donor's log it has.</summary>
    public void OnSynchronized(MemberId from, Uid contiguous)
    {
        if (_synchronize is null || _view is not null || !_targets.Contains(from)) return;
        if (!_synchronized.TryGetValue(from, out var before) || contiguous > before) _progressAt = context.Now;
        _synchronized[from] = contiguous;
        CreateView();
    }

    /// <summary>A replica has the view on disk.</summary>
    public void OnAccepted(MemberId from)
    {
        if (_view is not null && _accepted.Add(from)) _progressAt = context.Now;
    }

    // Sends the request of the current phase to those that have not answered it.
    private void SendRequests()
    {
        _sentAt = context.Now;
        if (_synchronize is not null && _view is null)
        {
            foreach (var member in _targets)
            {
                if (!_synchronized.TryGetValue(member, out var uid) || uid < _synchronize.Target)
                    context.Send(member.Node, _synchronize);
            }

            if (AwaitedLease is var (holder, _) && nodes.Contains(holder)) context.Send(holder, Request);
            return;
        }

        // A node that the view removes receives it too.
        foreach (var node in context.Nodes.Union(nodes).Except(Responsive))
            context.Send(node, _view is null ? Request : new InstallView(_view));
    }

    private void ChooseDonor()
    {
        if (!_promises.ContainsKey(context.Self)) return;
        var newest = Newest!;
        if (newest.Epoch == Epoch.Zero)
        {
            // The first view needs all configured nodes, and records their incarnations.
            if (!_options.Nodes.All(HasPromised)) return;
            _members = [.. _options.Nodes.Select(node => _promises.Keys.First(member => member.Node == node))];
            BeginSynchronizing(new Synchronize(Epoch, newest, Uid.Zero, context.Self.Node));
            return;
        }

        FindLostData(newest);
        var voters = _promises.Keys.Where(member => CanVote(member) && newest.HasMember(member)).ToArray();
        var wasActive = leadership.WasActive(newest, Purpose);
        bool HasQuorumWithout(params MemberId[] absent) =>
            voters.Except(absent).Count() >= newest.Majority
            && (wasActive || newest.HasPreviousMajority(voter => CanVote(voter) && !absent.Contains(voter)));
        if (!HasQuorumWithout()) return;
        if (!newest.HasMember(context.Self)) (Failure, IsOfNonMember) = ($"it is not a member of {newest}", true);
        var donors = voters.Where(newest.IsInSync).ToArray();
        if (Failure is not null || ExpectsMorePromises(newest) || donors.Length == 0) return;
        // The others can repair these members, so they may start over.
        foreach (var member in _lostData) context.Send(member.Node, new TailLost(Epoch, member, Committed));
        ChooseMembers(newest, wasActive);
        var donor = SelectDonor(donors, HasQuorumWithout);
        BeginSynchronizing(new Synchronize(Epoch, newest, _promises[donor].Contiguous, donor.Node));
    }

    // The longest log comes first, but its owner may be unable to serve it to a majority. Each failure therefore passes
    // over one more donor, as long as the other promises suffice: the election could have had only those. A slow
    // predecessor is passed over at once.
    private MemberId SelectDonor(MemberId[] donors, Func<MemberId[], bool> hasQuorumWithout)
    {
        MemberId[] ranked = [.. donors.OrderByDescending(member => _promises[member].Contiguous)];
        var choices = 1;
        while (choices < ranked.Length && hasQuorumWithout(ranked[..choices])) choices++;
        var skipped = ranked[0].Node == Purpose.SlowPredecessor ? 1 : 0;
        return ranked[(skipped + failures.Synchronizations) % choices];
    }

    // R15: the members change only on top of a view that has been active, so at most two sets of members can hold an
    // election at any time. A view that may not have been active passes on both of its sets.
    private void ChooseMembers(View newest, bool wasActive)
    {
        (_members, _roster) = (newest.Members, newest.Roster?.CompletedBy(_options) ?? newest.Roster);
        if (_roster is not null && !wasActive) return;
        _roster = _roster?.Settled(_members);
        if (Purpose.Change is { } change && wasActive && change.BasedOn == newest.Epoch
            && View.IsMajority(change.Members, CanVote) && change.Members.Except(_members).All(CanVote))
        {
            (_members, _roster) = (change.Members, change.Roster with { BasedOn = newest.Epoch });
        }

        _members = [.. _members.Select(CurrentIncarnation)];
        if (_roster is not null && !_members.SequenceEqual(newest.Members))
            _roster = _roster with { Previous = newest.Members, BasedOn = newest.Epoch };
    }

    private bool CanVote(MemberId member) => _promises.ContainsKey(member) && !_lostData.Contains(member);

    // R11: an in-sync member has everything that is committed. One that does not may have lost promises and views too,
    // so it is neither donor, voter nor target.
    private void FindLostData(View newest)
    {
        _lostData.Clear();
        var committed = Committed;
        foreach (var (member, promise) in _promises)
            if (newest.IsInSync(member) && promise.Contiguous < committed) _lostData.Add(member);
    }

    // A wanted member's promise may arrive a little later than those of the majority. After a failed synchronization,
    // the members that can finish one may be those that promise last.
    private bool ExpectsMorePromises(View newest)
    {
        var longest = Times.Max(_options.ResendInterval, _options.CampaignTimeout / 3);
        var isRetry = failures.Synchronizations > 0;
        var wait = isRetry ? longest : Times.Min(_options.ResendInterval * (1 + Purpose.JoinDelay), longest);
        // R18: a node that has lost power counts as alive for a moment, so its silence needs another explanation.
        var isExplained = context.Timing.IsLate || context.IsStarting;
        var expected = Purpose.Wanted ?? newest.Members.Select(member => member.Node)
            .Where(node => isRetry || node != newest.Sequencer || (isExplained && context.IsAlive(node)));
        bool IsNear(NodeId n) => !disconnections.IsGone(n) && (!timer.HasLostSequencer || newest.InSync.Contains(n));
        NodeId[] missing = [.. expected.Where(node => !HasPromised(node) && (isRetry || IsNear(node)))];
        if (missing.Any(context.IsAlive)) wait += context.Timing.ResponseGrace;
        return missing.Length > 0 && WaitsForRest(_startedAt, wait);
    }

    // The wait begins when a majority has responded, and is longer if that was slow. Otherwise each view change of an
    // overloaded cluster would lose a member, and so cause the next one.
    private bool WaitsForRest(TimeSpan askedAt, TimeSpan wait)
    {
        var since = _majorityAt ??= context.Now;
        if (context.Now - since >= wait + Times.Min(since - askedAt, _options.CampaignTimeout)) return false;
        _progressAt = context.Now;
        return true;
    }

    // R11: a wanted node's new incarnation takes the place of its old one.
    private MemberId CurrentIncarnation(MemberId member) => Purpose.Wanted?.Contains(member.Node) == true
        ? _promises.Keys.FirstOrDefault(next => next.Node == member.Node && next != member && MayAdmit(next), member)
        : member;

    // Without a roster the view is not joint. The old incarnation must then have stopped before the promises were made,
    // or it may have helped to elect another sequencer since.
    private bool MayAdmit(MemberId incarnation) => _roster is not null || leadership.HasLed(incarnation);

    private void BeginSynchronizing(Synchronize synchronize)
    {
        (_synchronize, _synchronizingSince, _majorityAt) = (synchronize, context.Now, null);
        var promised = _members.Where(CanVote).ToArray();
        var wanted = promised
            .Where(member => member == context.Self || Purpose.Wanted?.Contains(member.Node) != false).ToArray();
        _targets = wanted.Length >= Majority ? wanted : promised;
        SendRequests();
    }

    private void CreateView()
    {
        AwaitedLease = null;
        var (from, last) = (_synchronize!.Base, _synchronize.Target);
        var targets = Array.FindAll(_targets, member => !disconnections.IsGone(member.Node));
        if (targets.Length < Majority) targets = _targets;
        var ready = targets.Where(member => _synchronized.TryGetValue(member, out var uid) && uid == last).ToArray();
        if (ready.Length < Majority || !ready.Contains(context.Self)) return;
        // R15: a learner becomes a member only together with being in-sync.
        if (from.Members.Length > 0 && !_members.All(m => from.HasMember(m.Node) || ready.Contains(m))) return;
        // The other targets get a moment, so that a single view admits them all.
        if (ready.Length < targets.Length && WaitsForRest(_synchronizingSince, context.Timing.ResendInterval)) return;
        (AwaitedLease, _progressAt) = (_leases.Last(from), context.Now);
        if (AwaitedLease is not null) return;
        var history = from.HistoryWith(Epoch, last.Next, TrimPoint(from));
        _view = new View
        {
            Epoch = Epoch,
            Sequencer = context.Self.Node,
            Members = _members,
            InSync = [.. ready.Select(member => member.Node)],
            FirstUid = last.Next,
            History = history,
            TrimmedAt = history[0].FirstUid > from.History.FirstOrDefault().FirstUid ? from.Epoch : from.TrimmedAt,
            Cluster = from.Cluster != Guid.Empty ? from.Cluster : _options.NewCluster,
            Lease = _options.Lease,
            NotesLeases = true,
            FrameSize = Math.Max(from.FrameSize, _options.FrameSize),
            Roster = _roster,
        };
        SendRequests();
    }

    // R7: up to this uid every member has the committed entries, so no epoch history is needed below it. Only the
    // sequencer of the previous view knows that, from its acknowledgements.
    private Uid TrimPoint(View previous)
    {
        if (leadership.LastView is not { } led || led.Epoch != previous.Epoch) return Uid.Zero;
        return Uid.Min(log.Applicable, _members.Min(member => led.Progress.GetValueOrDefault(member)));
    }

    private bool HasPromised(NodeId node) => _promises.Keys.Any(member => member.Node == node);
}
