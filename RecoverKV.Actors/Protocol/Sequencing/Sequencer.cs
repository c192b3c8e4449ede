using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol.Pace;
using RecoverKV.Actors.Protocol.Sequencing;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// The leader's half of the protocol, as a deterministic state machine. It admits and queues writes, assigns uids,
/// broadcasts batches and heartbeats, tracks each replica's progress and decides the commit point. One instance lives
/// for one tenure: the consecutive views that a node leads. Not thread-safe.
/// </summary>
/// <remarks>
/// It has no log and no state machine, and shares nothing with the replica of its node. The two exchange
/// <see cref="SequencerInput"/> and <see cref="SequencerOutput"/> messages, and that replica acknowledges batches and
/// heartbeats like any other. Nothing here is durable. If an instance is lost, the replica steps down and an election
/// follows, as after a crash of the node.
/// </remarks>
internal sealed class Sequencer
{
    private readonly ProtocolContext _context;
    private readonly WriteQueue _queue;
    private readonly Admission _admission;
    private readonly InSyncPolicy _policy;
    private readonly PromotionPolicy _promotions;
    private readonly PaceMonitor _pace;
    private readonly ReturnPolicy _returns;
    private readonly HoldUps _holdUps;
    private readonly Bottleneck _bottleneck;
    private readonly HeartbeatSchedule _heartbeats;

    // The latest view, and the same one unless the sequencer is suspended or has resigned.
    private LedView? _latest;
    private LedView? _active;
    private bool _hasResigned;
    private Header _header;
    private ReplicaStatus _replica;

    /// <summary>A sequencer whose first input will be <see cref="SequencerInput.Lead"/>.</summary>
    public Sequencer(ProtocolOptions options)
    {
        _context = new ProtocolContext(options);
        _queue = new WriteQueue(_context);
        _admission = new Admission(_context, _queue);
        _pace = new PaceMonitor(_context);
        _returns = new ReturnPolicy(_context, _pace);
        _holdUps = new HoldUps(_context);
        _bottleneck = new Bottleneck(_context);
        _heartbeats = new HeartbeatSchedule(_context, _pace, _returns);
        _policy = new InSyncPolicy(_context, _pace, _returns, _holdUps, _bottleneck);
        _promotions = new PromotionPolicy(_context, _policy, _returns);
    }

    /// <summary>What the host must carry out, in order, and then clear: messages to other nodes and to this node's
    /// replica, responses to writes, and notices.</summary>
    public List<Effect> Effects => _context.Effects;

    /// <summary>The uid that the last queued request has or will get; null unless a view is active.</summary>
    public Uid? LastQueued => _active?.Batches.Last + _queue.Count;

    /// <inheritdoc cref="WriteQueue.HeldBytes"/>
    public long HeldBytes => _queue.HeldBytes;

    /// <summary>The commit point and the progress of the replicas; null unless a view is active.</summary>
    public (Uid Committed, Dictionary<MemberId, Uid> Contiguous)? Progress =>
        _active is { } view ? (view.Batches.Committed, view.Followers.Progress()) : null;

    /// <summary>Whether there is nothing to do but to send heartbeats: all members are in-sync and have every
    /// write, and no learner waits for its promotion.</summary>
    public bool IsSettled => IsQuiet && _active!.Followers.InSync.Length == _active.View.Members.Length;

    /// <summary>The same, but members may be out of sync.</summary>
    public bool IsQuiet =>
        _active is { } view && !view.Followers.HasLearner && !view.View.IsJoint
        && view.Batches.IsQuiet && _queue.Count == 0 && !_replica.IsLeaving;

    /// <summary>R18: whether no tick is needed before <see cref="NextRoundAt"/>.</summary>
    public bool IsResting => _heartbeats.IsResting && IsQuiet && _active!.Batches.Committed == _active.Batches.Last;

    /// <summary>When the next heartbeats are due.</summary>
    public TimeSpan NextRoundAt => _active?.Rounds.NextRoundAt ?? _context.Now;

    /// <inheritdoc cref="ReplicaCore.LateTick"/>
    public TimeSpan LateTick => _context.Timing.IsLate ? _context.Options.LateTick : TimeSpan.Zero;

    /// <summary>Whether a full batch of writes waits for its uids.</summary>
    public bool HasBacklog =>
        _queue.Count >= _context.Options.BatchRequests || _queue.Bytes >= _context.Options.BatchBytes;

    private Admission.Conditions Conditions => new(_latest!.Epoch, _active, _replica, Blocked);

    // Why no write can be committed for now, if disks are the reason.
    private string? Blocked => _replica.DiskTrouble is { } trouble
        ? $"the disk of the sequencer, {_context.Self.Node}, is not accepting writes: {trouble}"
        : _active?.StalledDisks;

    /// <summary>Whether a node is in-sync and follows the log, so that it applies a write right after its
    /// commit.</summary>
    public bool IsFollowedBy(NodeId node)
    {
        foreach (var follower in _active?.Followers.InSync ?? [])
            if (follower.Member.Node == node) return !follower.HasLeft;
        return false;
    }

    /// <summary>R12: the header of a message to another node.</summary>
    public Header HeaderTo(NodeId to) => _header with { To = to };

    /// <summary>R3, R9: queues the writes of one client, in the order of its calls. Each one is answered unless the
    /// sequencer fails. Returns whether <see cref="AssignUids"/> must follow.</summary>
    public bool Admit(TimeSpan now, ICaller caller, IReadOnlyList<WriteRequest> requests)
    {
        _context.Now = now;
        if (!_hasResigned && _latest is not null && !_replica.IsLeaving)
            return _admission.Submit(caller, requests, Conditions);
        _context.RedirectWrites(caller, requests);
        return false;
    }

    /// <summary>R3: gives the queued writes their uids and broadcasts them, as far as flow control allows.</summary>
    public void AssignUids() => _active?.Batches.Send();

    /// <summary>Both steps for one client.</summary>
    public void Submit(TimeSpan now, ICaller caller, IReadOnlyList<WriteRequest> requests)
    {
        if (Admit(now, caller, requests)) AssignUids();
    }

    /// <summary>A message from this node's replica.</summary>
    public void Receive(TimeSpan now, SequencerInput input)
    {
        if (_hasResigned) return;
        _context.Now = now;
        switch (input)
        {
            case SequencerInput.Lead lead:
                Lead(lead);
                break;
            case SequencerInput.Suspend when _active is { } view:
                _active = null;
                _context.TellReplica(
                    new SequencerOutput.Suspended(view.Epoch, view.Rounds.QuorumAt, view.Followers.Progress()));
                break;
            case SequencerInput.Resign:
                Resign();
                break;
            case SequencerInput.FromMember member when member.Message.Epoch == _active?.Epoch:
                Receive(_active, member.From, member.Message);
                break;
            case SequencerInput.NextSlice next:
                _active?.Digests.CompareNext(next.Slice);
                break;
            case SequencerInput.Applied applied:
                // One message carries both, so that each write counts either as in flight or as stored.
                Take(applied.Status);
                foreach (var (request, answer) in applied.Writes) _queue.Complete(request, answer);
                break;
            case SequencerInput.LookedUp lookedUp:
                Take(lookedUp.Status);
                _admission.LookedUp(lookedUp.Results, Conditions);
                _active?.Batches.Send();
                break;
            case SequencerInput.StatusChanged changed:
                Take(changed.Status);
                if (_active is not null && _replica.DiskTrouble is not null) RefuseIfBlocked(_active);
                break;
            case SequencerInput.Propose proposal when _active is { } view:
                foreach (var request in proposal.Requests) _queue.Enqueue(request);
                view.Batches.Send();
                break;
            case SequencerInput.Disconnected lost when _active?.Followers.Latest(lost.Node) is { } follower:
                follower.DisconnectedIn = _active.Rounds.Round;
                _policy.TryChangeView(_active, _replica);
                break;
            case SequencerInput.Wake when _active is { } view:
                _heartbeats.Wake(view);
                break;
            case SequencerInput.HandOver handOver when _active is { } view:
                _policy.TryHandOver(view, handOver.To, handOver.IsOptional);
                break;
        }
    }

    /// <summary>Time has passed. To be called every 10 to 20 ms, or once per heartbeat while it
    /// <see cref="IsSettled"/>.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="isHeartbeatDue">Whether the host times the heartbeats. Its timer may fire a moment early.</param>
    public void Tick(TimeSpan now, bool isHeartbeatDue = false)
    {
        _context.Now = now;
        if (_active is not { } view) return;
        var elapsed = _heartbeats.Elapse(view);
        _holdUps.Tick(view, elapsed);
        _bottleneck.Tick(view, elapsed);
        if (!IsQuiet) _heartbeats.Wake(view);
        if (_policy.ReasonToResign(view, _replica) is { } reason)
        {
            _context.Log(LogEvents.SequencerSteppingDown, $"{_context.Self} is stepping down: {reason}");
            Resign();
            _context.TellReplica(new SequencerOutput.Resigned(view.Epoch));
            return;
        }

        if ((isHeartbeatDue || view.Rounds.IsRoundDue) && !_policy.ShouldKeepSilent(view))
            _heartbeats.Send(view, IsQuiet);
        RefuseIfBlocked(view);
        view.Batches.Truncated = _replica.Truncated;
        view.Batches.Resend();
        if (_policy.Excluded(view, _replica) is var excluded && !excluded.AsSpan().SequenceEqual(view.Excluded))
        {
            view.Excluded = excluded;
            ReportStatus(view);
        }

        if (_replica.IsLeaving || _policy.TryHandOverToFaster(view, _replica)) return;
        if (!_policy.TryChangeView(view, _replica)) _promotions.TryAdvance(view, _replica);
    }

    private void Take(ReplicaStatus status) => (_replica, _context.Timing) = (status, status.Timing);

    private void Lead(SequencerInput.Lead lead)
    {
        var previous = _latest;
        _context.Follow(lead.View);
        var view = _active = _latest = new LedView(_context, _queue, lead, previous);
        _header = lead.Header;
        Take(lead.Status);
        ReportStatus(view);
        if (lead.SlowPredecessor is not null) _policy.NoteSlowPredecessor();
        if (previous is not null) _holdUps.BeginView(previous, lead.View);
        _returns.BeginView(previous, lead);
        _pace.BeginView(previous?.View, lead.View);
        _context.Log(LogEvents.SequencerElected, $"{_context.Self} is the sequencer of {lead.View}");
        _admission.Inherit(lead.Inherited);
        _queue.Requeue(lead.Inherited, lead.InheritedSpace);
        view.Batches.Commit(view.Followers.HeldByAll);
        _heartbeats.Begin(view);
        view.Batches.Send();
    }

    private void Receive(LedView view, MemberId from, PeerMessage message)
    {
        // R15: a removed node has the view too, but gets no more entries.
        if (view.Followers.Find(from) is null && !view.View.Lists(from.Node)) return;
        switch (message)
        {
            case Appended appended:
                _pace.Acknowledged(view.Acknowledged(from, appended.Contiguous, appended.Highest));
                if (view.StalledDisks is not null) RefuseIfBlocked(view);
                if (Array.Exists(view.Followers.InSync, f => f.IsDisconnected)) _policy.TryChangeView(view, _replica);
                break;
            case HeartbeatAck ack:
                OnHeartbeatAck(view, from, ack);
                break;
            case Leaving leaving when view.Followers.Find(from)?.TryLeave(leaving.Run) == true:
                _policy.TryChangeView(view, _replica);
                break;
        }
    }

    private void OnHeartbeatAck(LedView view, MemberId from, HeartbeatAck ack)
    {
        var follower = view.Acknowledged(from, ack.Contiguous, ack.Highest);
        if (follower.IsInSync && ack.Contiguous < follower.Contiguous)
        {
            // R11: it acknowledges less than before. A late message looks the same, so it is asked to check its disk.
            _context.Send(from.Node, new TailLost(view.Epoch, from, follower.Contiguous));
            // R5: a new view serves no read until it has clock readings, so it does not wait for the next round.
            var mayBeLate = ack.Round == view.Rounds.Round && ack.Contiguous.Next >= view.View.FirstUid;
            if (mayBeLate && follower.EchoedAt is null) _heartbeats.Send(view, isQuiet: false);
            return;
        }

        var before = (follower.Lacks, follower.Version);
        if (!follower.TryUpdate(ack)) return;
        _pace.Acknowledged(follower);
        if ((follower.Lacks, follower.Version) != before) ReportStatus(view);
        view.Digests.Compare(from, ack.Mark);
        // A replica that is far behind would go on asking after each compaction.
        if (ack.Lacks.HasFlag(Lack.History) && follower.Contiguous >= view.Batches.RecentlyCommitted)
            _context.TellReplica(new SequencerOutput.ExcessHistory(view.Epoch));
        if (!follower.HasLeft) view.Rounds.Acknowledged(follower, ack);
        _heartbeats.Acknowledged(view, follower);
    }

    // Requests without a uid need not wait for stalled disks: their clients can be told that they were not accepted.
    private void RefuseIfBlocked(LedView view)
    {
        var wasStalled = view.StalledDisks is not null;
        view.StalledDisks = _policy.StalledDisks(view, _replica);
        if (view.StalledDisks is not null != wasStalled) ReportStatus(view);
        if (Blocked is not { } reason) return;
        while (_queue.TryDequeue(out var request))
        {
            if (request.Session == OwnRequests.Session)
                _context.TellReplica(new SequencerOutput.ProposalDropped(view.Epoch, request.Number));
            else _queue.Refuse(request, WriteStatus.Busy, reason);
        }
    }

    private void ReportStatus(LedView view) => _context.TellReplica(new SequencerOutput.Status(
        view.Epoch, view.ActiveAt, view.StalledDisks, view.Followers.Versions, view.Followers.Shortages)
    {
        Excluded = view.Excluded,
    });

    // Waiting clients are sent to the next sequencer, where a retry is safe (R9).
    private void Resign()
    {
        (_active, _hasResigned) = (null, true);
        _queue.RefuseAll(WriteStatus.NotSequencer);
        _admission.RedirectAll();
    }
}
