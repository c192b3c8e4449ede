using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// The replica's end of its link to the <see cref="Sequencer"/> of its own node. It begins and ends tenures, sends the
/// sequencer what it needs to know, and keeps what the sequencer last reported. Not thread-safe.
/// </summary>
/// <remarks>A tenure goes through <see cref="Lead"/>, then any number of <see cref="Suspend"/> and <see cref="Lead"/>,
/// and ends with <see cref="Resign"/>.</remarks>
internal sealed class Leadership(
    ProtocolContext context, ServiceState service, ReplicaLog log, IStateMachine machine, Quota quota,
    PeerIdentity identity, ReadLease lease, ReadIndex index)
{
    private readonly Dictionary<NodeId, MemberId> _followers = [];

    // The epoch of the tenure's first view; null outside a tenure.
    private Epoch? _firstEpoch;
    private ReplicaStatus _reported;
    private StateSlice? _comparedSlice;
    private Uid _comparedAt;
    private int _heldLookUps;

    /// <summary>Whether this node leads the accepted view.</summary>
    public bool IsLeading { get; private set; }

    /// <summary>Whether this node leads, or campaigns to lead the next view too.</summary>
    public bool HasSequencer => _firstEpoch is not null;

    /// <summary>Whether the view that this node leads directly follows another one that it led.</summary>
    public bool FollowsOwnView { get; private set; }

    /// <summary>The sequencer's status in the view that this node leads; null until it has reported one.</summary>
    public SequencerOutput.Status? Status { get; private set; }

    /// <summary>What the sequencer knew about its last view; null unless it is suspended and has said so.</summary>
    public SequencerOutput.Suspended? LastView { get; private set; }

    /// <summary>The epoch of the latest view that this node has led.</summary>
    public Epoch LedEpoch { get; private set; }

    /// <summary>The accepted view has become active, with this node as its sequencer.</summary>
    public void Lead(Campaign campaign)
    {
        var view = log.View;
        var inherited = new WriteRequest[view.FirstUid.Previous - machine.Applied];
        for (var i = 0; i < inherited.Length; i++) inherited[i] = log.Entries[machine.Applied.Next + i].Request;
        var isFirst = !HasSequencer;
        FollowsOwnView = !isFirst && campaign.Base?.Epoch == LedEpoch;
        _firstEpoch ??= view.Epoch;
        (IsLeading, LedEpoch, Status, LastView, _comparedSlice) = (true, view.Epoch, null, null, null);
        Tell(new SequencerInput.Lead
        {
            View = view,
            IsFirst = isFirst,
            Header = identity.HeaderTo(NodeId.None),
            LeaseTime = log.LeaseTime,
            Committed = log.Committed,
            Inherited = inherited,
            InheritedSpace = [.. inherited.Select(machine.SpaceFor)],
            Wanted = campaign.Purpose.FirstWanted,
            SlowPredecessor = campaign.Purpose.SlowPredecessor,
            Slice = NextSlice(),
            Status = TakeStatus(),
        });
    }

    /// <summary>This replica has promised itself a higher epoch.</summary>
    public void Suspend()
    {
        if (!IsLeading) return;
        (IsLeading, Status) = (false, null);
        Tell(new SequencerInput.Suspend());
    }

    /// <summary>Ends the tenure, if there is one.</summary>
    public void Resign()
    {
        if (!HasSequencer) return;
        (_firstEpoch, IsLeading, Status, LastView) = (null, false, null, null);
        Tell(new SequencerInput.Resign());
    }

    /// <summary>Whether a message comes from the sequencer of the current tenure.</summary>
    public bool IsOfTenure(SequencerOutput message) => message.Epoch >= _firstEpoch;

    /// <summary>R15: whether a candidate knows that a view has been active, because it led that view, or got a
    /// heartbeat or a handover from its sequencer.</summary>
    public bool WasActive(View view, ElectionPurpose purpose) =>
        view.Epoch > Epoch.Zero
        && (view.Epoch == LedEpoch || view.Epoch == lease.HeardView || view.Epoch == purpose.Handover);

    /// <summary>Whether this node leads the view with this epoch now.</summary>
    public bool Leads(Epoch epoch) => IsLeading && epoch == LedEpoch;

    /// <summary>The sequencer has reported its status in the view that this node leads.</summary>
    public void OnStatus(SequencerOutput.Status status) => Status = status;

    /// <summary>The sequencer has stopped working in a view.</summary>
    public void OnSuspended(SequencerOutput.Suspended suspended)
    {
        if (!IsLeading && suspended.Epoch == LedEpoch) LastView = suspended;
    }

    /// <summary>Answers the sequencer's questions about writes, in order. A denial counts as a read (R5).</summary>
    public void OnLookUp(SequencerOutput.LookUp lookUp)
    {
        var (isFirst, hasLease) = (_heldLookUps++ == 0, lease.IsValid);
        if (!hasLease && lookUp.Requests.Any(request => DenialOf(request) is not null)) index.WhenConfirmed(Answer);
        else if (isFirst) Answer(hasLease);
        else index.AfterWaiting(isAlive => Answer(isAlive && hasLease));

        void Answer(bool mayDeny)
        {
            _heldLookUps--;
            var results = lookUp.Requests.Select(request => new WriteLookup(
                AnswerTo(request) ?? (mayDeny ? DenialOf(request) : null), machine.SpaceFor(request)));
            if (IsOfTenure(lookUp)) Tell(new SequencerInput.LookedUp([.. results], TakeStatus()));
        }

        WriteAnswer? AnswerTo(WriteRequest request)
        {
            var answer = machine.AnswerTo(request, omitsResults: context.Pages.IsUsedUp);
            context.Pages.AddBytes(RangesCodec.SizeOf(answer?.Transaction));
            return answer;
        }
    }

    /// <summary>Passes on an acknowledgement, or a member's notice that it is leaving, if this node leads its
    /// view.</summary>
    public void Forward(MemberId from, PeerMessage message)
    {
        if (!Leads(message.Epoch)) return;
        if (message is HeartbeatAck) _followers[from.Node] = from;
        Tell(new SequencerInput.FromMember(from, message));
    }

    /// <summary>R11: whether this incarnation has followed this node, and so ran before its current campaign.</summary>
    public bool HasLed(MemberId replica) => _followers.GetValueOrDefault(replica.Node) == replica;

    /// <summary>R11: chooses the slice that the round after this one compares.</summary>
    public void ChooseSliceAfter(Heartbeat heartbeat, int idleRoundsPerSlice)
    {
        _comparedSlice = heartbeat.Slice ?? _comparedSlice;
        if (heartbeat.Committed == _comparedAt && heartbeat.Round % idleRoundsPerSlice != 0) return;
        _comparedAt = heartbeat.Committed;
        if (NextSlice() is { } slice) Tell(new SequencerInput.NextSlice(slice));
    }

    /// <summary>R4: passes on the responses to requests that have been applied.</summary>
    public void Applied(List<AppliedWrite> answers) => Tell(new SequencerInput.Applied(answers, TakeStatus()));

    /// <summary>R13: asks the sequencer to log requests that no client sent.</summary>
    public void Propose(IReadOnlyList<WriteRequest> requests) => Tell(new SequencerInput.Propose(requests));

    /// <inheritdoc cref="SequencerInput.HandOver"/>
    public void HandOver(NodeId? to = null, bool isOptional = false) =>
        Tell(new SequencerInput.HandOver(to, isOptional));

    /// <summary>R18: ends the sequencer's rest.</summary>
    public void Wake()
    {
        if (IsLeading) Tell(new SequencerInput.Wake());
    }

    /// <inheritdoc cref="SequencerInput.Disconnected"/>
    public void Disconnected(NodeId node)
    {
        if (IsLeading) Tell(new SequencerInput.Disconnected(node));
    }

    /// <summary>Sends the replica's status if it has changed.</summary>
    public void ReportStatus()
    {
        if (!HasSequencer) return;
        var before = _reported;
        if (TakeStatus() != before) Tell(new SequencerInput.StatusChanged(_reported));
    }

    private ReplicaStatus TakeStatus() => _reported = new ReplicaStatus(
        quota.Report, log.Entries.Compacted, service.DiskTrouble, machine.Compaction.LacksHistory, service.IsLeaving,
        machine.Access, context.Timing);

    // R16: a write is refused without a log entry only if a linearizable read would see the same users and roles.
    private WriteAnswer? DenialOf(WriteRequest request) =>
        machine.Access.IsEnabled && log.ExpectedAccessChange <= machine.Applied
            ? new AccessRules(machine.Access, request.Principal).Check(request)?.To(request)
            : null;

    private StateSlice? NextSlice() => machine.IsPaused ? null : machine.SliceAfter(_comparedSlice);

    private void Tell(SequencerInput message) => context.Emit(new Effect.ToSequencer(message));
}
