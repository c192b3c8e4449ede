using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol.Elections;
using RecoverKV.Actors.Protocol.Reads;
using RecoverKV.Actors.Protocol.Replication;

namespace RecoverKV.Actors.Protocol;

/// <summary>R1, R2: the candidate's side of an election. It canvasses, runs a <see cref="Campaign"/> if a majority
/// would promise, and starts the sequencer when the view is active. The other side is <see cref="Voter"/>. Not
/// thread-safe.</summary>
internal sealed class Election(
    ProtocolContext context, ServiceState service, ReplicaLog log, ElectionTimer timer, Diagnostics diagnostics,
    Leadership leadership, Voter voter, QuorumDelay delay, ReadLease lease, LeaseNotes notes, Rest rest,
    Disconnections disconnections)
{
    private readonly ProtocolOptions _options = context.Options;

    // At most one of the two is set. During a canvass the replica still leads or follows.
    private Canvassing? _canvass;
    private Campaign? _campaign;

    private CampaignFailures _failures;
    private TimeSpan _failedAt = Times.Never;

    // The highest epoch that any replica is known to have promised.
    private Epoch _highestSeen;

    // R15: a view that this replica has been shown, but cannot accept because it has promised a higher epoch.
    private View _shown = View.None;

    private sealed record Canvassing(Epoch Epoch, ElectionPurpose Purpose, TimeSpan StartedAt)
    {
        public HashSet<MemberId> Responded { get; } = [];
        public HashSet<MemberId> WouldPromise { get; } = [];
        public (NodeId Holder, TimeSpan End)? AwaitedLease { get; set; }
    }

    /// <summary>Whether a campaign is in progress.</summary>
    public bool IsCampaigning => _campaign is not null;

    /// <inheritdoc cref="Campaign.AwaitedLease"/>
    public (NodeId Holder, TimeSpan End)? AwaitedLease => _campaign?.AwaitedLease ?? _canvass?.AwaitedLease;

    /// <summary>When this node's latest tenure began.</summary>
    public TimeSpan ElectedAt { get; private set; }

    // R18: a node may have hundreds of replicas without a quorum.
    private TimeSpan BackOff => _options.Campaigns is null
        ? TimeSpan.Zero
        : Times.Min((context.Now - timer.LastHeartbeat) / 8, _options.Lease);

    private bool IsViewSlow => !rest.CoversSilenceAt(context.Now) && (context.Timing.Slack > TimeSpan.Zero
        || (lease.IsEchoLate && context.Now - timer.LastHeartbeat < log.LeaseTime / 4));

    private bool MayAwaitStart => _options.Liveness is not null && log.HasView && lease.HeardView is null
        && context.IsStarting && !rest.HasBeenNeeded;

    private Epoch NextEpoch => Epoch.Max(log.Promised.Epoch, _highestSeen).Next;

    // A canvass may go by this view or the accepted one, because a shown view may have no effect on an election. A
    // campaign goes by the views in its promises.
    private View Newest => _shown.Epoch > log.View.Epoch ? _shown : log.View;

    private NodeId[] Nodes =>
        _shown.Epoch > log.View.Epoch ? [.. context.Nodes.Union(_shown.Roster!.Named)] : context.Nodes;

    // The members that are in-sync in the newest view may not have accepted it, so any member is a candidate.
    private bool IsCandidate => Newest.HasMember(context.Self) || log.View.HasMember(context.Self);

    /// <summary>Time has passed.</summary>
    public void Tick()
    {
        if (_canvass is { } canvass
            && context.Now - canvass.StartedAt >= context.Timing.ResendInterval + 2 * delay.RoundTrip)
        {
            (_canvass, _failedAt) = (null, context.Now);
            if (!leadership.IsLeading)
            {
                diagnostics.NoteNoQuorum(Newest, canvass.Responded, canvass.WouldPromise);
                timer.RetryWithin(_options.ElectionJitter + BackOff, pauses: AwaitsStart(canvass) ? 1 : 0);
            }
        }

        Ping();
        // R18: a campaign that is slow for lack of CPU time keeps its place.
        if (_campaign?.Age < context.Timing.Grace) _options.Campaigns?.Begin(context.Now, _options.Run);
        _campaign?.Tick();
        ReviewCampaign();
        if (leadership.IsLeading || rest.CoversSilenceAt(context.Now) || !timer.IsDue) return;
        if (log.HasView ? IsCandidate && !timer.HearsSequencer : voter.MayFound) Canvass(new());
    }

    /// <summary>The connections to a node have ended. If it leads or campaigns, an election begins, unless that would
    /// have to wait for a whole lease time anyway.</summary>
    public void Disconnected(NodeId node)
    {
        if (!disconnections.TryAdd(node)) return;
        leadership.Disconnected(node);
        if (_campaign is { } campaign)
        {
            if (campaign.IsHeldUpBy(node)) BeginCampaign(NextEpoch, campaign.Purpose);
            else Tick();
            return;
        }

        var isNews = node == log.Promised.Candidate
            || (timer.HasLostSequencer && log.IsViewCurrent && _canvass is null);
        if (!isNews || _options.HasLongLeases) return;
        _canvass = null;
        if (!timer.HasLostSequencer)
            context.Log(LogEvents.SequencerDisconnected, $"{context.Self} is disconnected from its sequencer, {node}");
        rest.End();
        timer.SequencerLost(disconnections.IsGone);
        voter.Reconsider();
        Tick();
    }

    /// <summary>This node has promised the epoch to another candidate. Rivals both take a higher one at once, and the
    /// better ranked takes the highest. Their views may rank them equally, so the names count too.</summary>
    public void OnRival(NodeId node, Epoch epoch)
    {
        if (_campaign is not { Base: null } campaign || epoch != campaign.Epoch || campaign.Responsive.Contains(node)
            || node == context.Self.Node)
            return;
        var places = campaign.ContinuesTenure ? Nodes.Length : Nodes.Length - 1 - timer.Rank;
        var lead = 2 * places + (string.CompareOrdinal(context.Self.Node.Name, node.Name) < 0 ? 1 : 0);
        BeginCampaign(new Epoch(NextEpoch.Value + Math.Max(0, lead)), campaign.Purpose);
    }

    /// <summary>Asks all nodes whether they would promise a new epoch, unless an election is in progress or the node is
    /// leaving.</summary>
    public void Canvass(ElectionPurpose purpose)
    {
        // R15: a change that finds no majority is asked for again and again, and must not hold up other views.
        if (_canvass?.Purpose.Change is not null && purpose.Change is null) _canvass = null;
        if (_canvass is not null || _campaign is not null || service.IsLeaving || MustQueue(purpose)) return;
        _canvass = new Canvassing(NextEpoch, purpose, context.Now);
        var question = new Canvass(_canvass.Epoch, purpose.Handover, Newest.Epoch);
        foreach (var node in Nodes) context.Send(node, question);
    }

    /// <summary>R15: a peer has sent a view below this replica's promise. It may be the only way to learn that this
    /// replica is a member, or who the others are.</summary>
    public void OnOutdatedView(View view)
    {
        if (view.Roster is null || !log.HasView || view.Epoch <= Newest.Epoch || log.Contradicts(view)) return;
        _shown = view;
        context.Emit(new Effect.UseAddresses(view.Roster));
    }

    /// <summary>The sequencer of another node is alive, so no election is needed unless it has handed over.</summary>
    public void SequencerHeard()
    {
        if (_canvass?.Purpose.Handover == Epoch.Zero) _canvass = null;
        _failures = default;
        timer.SequencerHeard();
    }

    /// <summary>Stops leading or campaigning.</summary>
    public void StepDown()
    {
        if (_campaign is null && !leadership.HasSequencer) return;
        (_campaign, _canvass) = (null, null);
        _options.Campaigns?.End(_options.Run);
        leadership.Resign();
    }

    /// <summary>This node's sequencer has resigned or failed. The other members get the first turn.</summary>
    public void SequencerEnded()
    {
        StepDown();
        timer.Reset();
    }

    /// <summary>R8: the sequencer asks this replica to take over.</summary>
    public void OnHandover(MemberId from, Handover message)
    {
        var view = log.View;
        if (message.Epoch != view.Epoch || from.Node != view.Sequencer || !IsCandidate || leadership.IsLeading) return;
        // A slow sequencer may have dropped members for its own delays.
        var others = message.Slow ? view.Members.Select(member => member.Node) : view.InSync;
        Canvass(new ElectionPurpose(
            [.. others.Where(node => node != from.Node)], message.Epoch,
            SlowPredecessor: message.Slow ? from.Node : null));
    }

    /// <summary>A replica has answered the canvass.</summary>
    public void OnCanvassReply(MemberId from, CanvassReply message)
    {
        _highestSeen = Epoch.Max(_highestSeen, message.Promised);
        if (message.Promised == message.Epoch) OnRival(from.Node, message.Epoch);
        if (_canvass is not { } canvass || message.Epoch != canvass.Epoch) return;
        if (message.Promised >= canvass.Epoch)
        {
            // The epoch is taken, so ask for a higher one.
            _canvass = null;
            Canvass(canvass.Purpose);
            return;
        }

        canvass.Responded.Add(from);
        if (message.Would) canvass.WouldPromise.Add(from);
        if (!IsEnough(canvass.WouldPromise, canvass.Purpose)) return;
        if (AwaitsStart(canvass) || AwaitsLongLease(canvass)) return;
        _canvass = null;
        // This replica may have promised to another candidate meanwhile.
        if (canvass.Epoch > log.Promised.Epoch && !MustQueue(canvass.Purpose))
            BeginCampaign(canvass.Epoch, canvass.Purpose);
    }

    /// <summary>A replica has rejected a message because of its epoch.</summary>
    public void OnRefuse(MemberId from, Refuse message)
    {
        _highestSeen = Epoch.Max(_highestSeen, message.Promised);
        if (leadership.Leads(message.Epoch))
        {
            if (message.Promised == message.Epoch) diagnostics.NoteOtherHistory(from, message.Epoch);
            // A member has come back with a higher promise, and can only follow a view above it.
            else if (message.Promised > message.Epoch) Canvass(new ElectionPurpose([.. log.View.InSync]));
        }
        // A sequencer that continues needs only a majority, and its canvass has found one.
        else if (_campaign is { ContinuesTenure: false } campaign && message.Epoch == campaign.Epoch
            && message.Promised > campaign.Epoch)
        {
            Abandon(campaign, $"{from} has promised epoch {message.Promised}");
        }
    }

    /// <summary>A <see cref="Promise"/>, <see cref="Synchronized"/> or <see cref="AcceptedView"/>.</summary>
    public void OnCampaignResponse(MemberId from, PeerMessage message)
    {
        if (_campaign is not { } campaign || message.Epoch != campaign.Epoch) return;
        switch (message)
        {
            case Promise promise: campaign.OnPromise(from, promise); break;
            case Synchronized progress: campaign.OnSynchronized(from, progress.Contiguous); break;
            case AcceptedView: campaign.OnAccepted(from); break;
        }

        ReviewCampaign();
    }

    // R18: a node that is stopping waits for its handovers, and bounds them itself.
    private bool MustQueue(ElectionPurpose purpose) =>
        purpose.Handover == Epoch.Zero && _options.Campaigns?.IsReached(context.Now) == true;

    // An ordinary election is over before the first ping. A candidate's pings also keep its voters waiting.
    private void Ping()
    {
        if (_campaign is { } campaign)
        {
            if (campaign.Age >= context.Timing.ResendInterval || context.Timing.IsMajoritySlow)
                delay.Ping(Nodes, campaign.IsUnanswered ? Epoch.Zero : campaign.Epoch, context.Timing.ResendInterval);
            return;
        }

        // R18: the nodes have measured this delay already.
        if (context.Timing.IsLate || MayAwaitStart) return;
        var isLate = leadership.IsLeading
            ? context.Now - _failedAt < log.LeaseTime
            : context.Now - timer.LastHeartbeat > 1.5 * log.LeaseTime && !rest.CoversSilenceAt(context.Now)
                && (log.HasView ? IsCandidate : !voter.RefusesFirstView);
        if (isLate) delay.Ping(Nodes, Epoch.Zero, _options.ResendInterval + BackOff);
        else if (IsViewSlow) delay.Ping(Nodes, Epoch.Zero, _options.Lease / 2);
    }

    private bool IsEnough(HashSet<MemberId> voters, ElectionPurpose purpose)
    {
        if (!voters.Contains(context.Self)) return false;
        if (!log.HasView) return voters.DistinctBy(member => member.Node).Count() == _options.Nodes.Length;
        return IsEnough(Newest, voters, purpose) || IsEnough(log.View, voters, purpose);
    }

    private bool IsEnough(View view, HashSet<MemberId> voters, ElectionPurpose purpose)
    {
        if (!view.HasMember(context.Self)) return false;
        // R15: writes are not held up for a change that its own members cannot carry.
        if (!View.IsMajority(purpose.Change?.Members ?? [], voters.Contains)) return false;
        if (!leadership.WasActive(view, purpose) && !view.HasPreviousMajority(voters.Contains)) return false;
        return voters.Count(view.HasMember) >= view.Majority;
    }

    // R18: a member whose node is alive is about to start too, and would need a second election.
    private bool AwaitsStart(Canvassing canvass) => MayAwaitStart && log.View.Members.Any(
        member => context.IsAlive(member.Node) && canvass.Responded.All(other => other.Node != member.Node));

    // R8: no member answers reads during a campaign. A sequencer therefore lets most of a long read lease run out
    // first, if it is dropping the holder and cannot expect its promise.
    private bool AwaitsLongLease(Canvassing canvass)
    {
        if (!leadership.IsLeading || canvass.Purpose.Wanted is not { } wanted) return false;
        var promising = canvass.WouldPromise.Select(voter => voter.Node).Except(canvass.Purpose.Stalled);
        NodeId[] absent = [.. log.View.InSync.Except(wanted).Except(promising)];
        var (holder, left) = notes.Running.Where(l => absent.Contains(l.Holder)).DefaultIfEmpty().MaxBy(l => l.Left);
        if (left <= _options.ResendInterval) return false;
        notes.Withhold(absent);
        canvass.AwaitedLease = (holder, context.Now + left);
        return true;
    }

    private void BeginCampaign(Epoch epoch, ElectionPurpose purpose)
    {
        _campaign = new(context, log, leadership, epoch, purpose, Nodes, _failures, delay, disconnections, timer);
        _options.Campaigns?.Begin(context.Now, _options.Run);
        var request = _campaign.Request;
        // Its own promise comes first. The old view can then commit only what this replica has already acknowledged.
        voter.OnRequestPromise(context.Self, log.Cluster, request);
        leadership.Suspend();
        foreach (var node in Nodes.Where(node => node != context.Self.Node)) context.Send(node, request);
    }

    private void ReviewCampaign()
    {
        if (_campaign is not { } campaign) return;
        if (campaign.Failure is { } failure) Abandon(campaign, failure);
        else if (campaign.HasSucceeded)
        {
            (_campaign, _failures) = (null, default);
            _options.Campaigns?.End(_options.Run);
            if (!campaign.ContinuesTenure) ElectedAt = context.Now;
            leadership.Lead(campaign);
            foreach (var node in log.View.InSync.Where(disconnections.IsGone)) leadership.Disconnected(node);
        }
    }

    private void Abandon(Campaign campaign, string reason)
    {
        context.Log(
            LogEvents.CampaignAbandoned, $"{context.Self} abandoned its campaign for epoch {campaign.Epoch}: {reason}");
        diagnostics.NoteFailedCampaign(campaign);
        if (campaign.HasTimedOut) _failures = _failures.With(campaign);
        // The three phases of a campaign and its timeout take up to eight responses.
        var response = Times.Min(delay.Proven, delay.WithSync);
        var limit = Times.Max(2 * log.LeaseTime, 8 * response) + context.Timing.Grace;
        if (context.Now - leadership.LastView?.QuorumAt <= limit)
        {
            // One member's trouble does not end the tenure. Try again without those that did not respond, and without
            // a change of the membership, which will be asked for again. If the chosen members failed to synchronize,
            // any member may take their place.
            var purpose = campaign.Purpose;
            var meant = purpose.Change is null ? purpose.Wanted : purpose.Wanted?.Union(log.View.InSync);
            NodeId[]? wanted =
                campaign.IsSynchronizing ? null : [.. (meant ?? context.Nodes).Intersect(campaign.Responsive)];
            BeginCampaign(NextEpoch, purpose with { Wanted = wanted, JoinDelay = 0, Change = null });
            return;
        }

        StepDown();
        // Each campaign restarts the timers of the members. They must get their turn if this candidate cannot win,
        // because it is not a member (R15) or may not reach the right ones.
        var yields = campaign.IsOfNonMember
            || (campaign.HasTimedOut && _failures.EndsTurn && log.View.Members.Length > 1);
        timer.RetryWithin(_options.CampaignTimeout / 2, pauses: yields ? 4 : 0);
    }
}
