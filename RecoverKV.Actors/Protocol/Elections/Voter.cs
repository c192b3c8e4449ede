using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol.Reads;
using RecoverKV.Actors.Protocol.Replication;

namespace RecoverKV.Actors.Protocol;

/// <summary>R1, R2: a replica's side of an election. It promises an epoch, matches the donor's log and accepts the
/// view. The candidate's side is <see cref="Election"/>. Not thread-safe.</summary>
internal sealed class Voter(
    ProtocolContext context, ServiceState service, IReplicaControl control, Journal journal, ReplicaLog log,
    ElectionTimer timer, Diagnostics diagnostics, ReadService reads, Leadership leadership, Applier applier,
    Synchronization synchronization, GapRepair gaps, Rest rest, LeaseNotes notes, PeerIdentity identity)
{
    // The nodes that have canvassed since the view was accepted.
    private readonly HashSet<NodeId> _canvassers = [];
    private (MemberId From, Guid Cluster, Canvass Message)? _refused;

    /// <summary>Whether this replica must not help to create a first view, because it lost its data (R11), joins a
    /// cluster (R15), or is listed by one (R12).</summary>
    public bool RefusesFirstView => !log.HasView
        && (context.Options.IsSuccessor || context.Options.IsJoining || log.Cluster != Guid.Empty
            || identity.KnowsOfRoster);

    /// <summary>R12: whether this replica, which has no view, may help to create the first one now.</summary>
    public bool MayFound => !RefusesFirstView && context.Founding?.MayFound != false;

    /// <summary>Says whether this replica would promise the epoch.</summary>
    /// <param name="from">The potential candidate.</param>
    /// <param name="cluster">Its cluster id.</param>
    /// <param name="message">The question.</param>
    public void OnCanvass(MemberId from, Guid cluster, Canvass message)
    {
        // R11: in a cluster that has a view, a candidate without one has lost its data.
        var isEligible = message.View > Epoch.Zero || (!log.HasView && MayFound);
        // R15: one that has been removed, or does not know the current members, cannot win. It would only hold up those
        // that can.
        if (log.View is { Roster: { } roster } view && message.View <= view.Epoch)
            isEligible &= message.View >= roster.BasedOn && view.HasMember(from);
        var would = isEligible && service.DiskTrouble is null && !IsEngaged(from, message)
            && MayPromise(cluster, message.Epoch) && (IsAuthorized(from, message.Handover) || !HasSequencer());
        _canvassers.Add(from.Node);
        _refused = would ? null : (from, cluster, message);
        context.Send(from.Node, new CanvassReply(message.Epoch, would, log.Promised.Epoch));
    }

    /// <summary>Answers the last canvass again, whose sender may have lost the sequencer a moment earlier.</summary>
    public void Reconsider()
    {
        if (_refused is var (from, cluster, message) && message.Epoch > log.Promised.Epoch)
            OnCanvass(from, cluster, message);
    }

    /// <summary>Promises the epoch if R1 allows it, and responds once the promise is on disk.</summary>
    /// <param name="from">The candidate.</param>
    /// <param name="cluster">Its cluster id.</param>
    /// <param name="message">The request.</param>
    public void OnRequestPromise(MemberId from, Guid cluster, RequestPromise message)
    {
        var epoch = message.Epoch;
        if (epoch != log.Promised.Epoch)
        {
            if (!MayPromise(cluster, epoch) || Ignores(from, message)) return;
            LeaveEpoch(isForSelf: from == context.Self);
            log.Promise(epoch, from.Node);
            timer.CandidateHeard();
        }
        else if (log.IsViewCurrent) return;
        else if (log.Promised.Candidate != from.Node)
        {
            context.Send(from.Node, new CanvassReply(epoch, false, epoch));
            return;
        }

        journal.WhenDurable(() =>
        {
            if (log.Promised.Epoch != epoch || log.IsViewCurrent) return;
            var promise = new Promise(epoch, log.View, log.Acknowledgeable, log.Committed) { Leases = notes.Running };
            context.Send(from.Node, promise);
        });
    }

    /// <summary>Begins or continues to match the donor's log.</summary>
    public void OnSynchronize(MemberId from, Synchronize message)
    {
        if (log.Promised != new Promised(message.Epoch, from.Node)) return;
        // Once the view is accepted, a late duplicate must not touch the log.
        if (log.IsViewCurrent) return;
        if (log.Contradicts(message.Base))
        {
            // It drops nothing for another history. The others continue without it.
            diagnostics.NoteOtherHistory(from, message.Base.Epoch);
            return;
        }

        // Catching up may take long, and a campaign of its own would only interrupt it.
        timer.Reset();
        if (synchronization.Goal is null)
        {
            gaps.ForgetFetches();
            synchronization.Begin(message);
            applier.LearnCommitted(message.Base.CommittedBefore);
        }

        journal.WhenDurable(synchronization.ReportProgress);
        gaps.Continue();
    }

    /// <summary>Accepts a view from its sequencer or a <see cref="ViewRelay"/>, and responds once it is on
    /// disk.</summary>
    public void OnInstallView(MemberId from, View view)
    {
        if (from.Node == view.Sequencer && log.Contradicts(view))
        {
            diagnostics.NoteOtherHistory(from, view.Epoch);
            context.Send(from.Node, new Refuse(view.Epoch, view.Epoch));
        }
        else if (view.Epoch > log.View.Epoch)
        {
            var isRelayed = view.Roster is not null && view.Sequencer != context.Self.Node && !log.Contradicts(view);
            if ((from.Node == view.Sequencer || isRelayed) && MayAccept(view)) Accept(view);
        }
        else if (view.Epoch == log.View.Epoch && from.Node == log.View.Sequencer)
        {
            // A duplicate; the first response may have been lost.
            ConfirmView();
        }
    }

    /// <summary>Sends the view: as its sequencer to a replica that missed it, or as a member to one that lost data
    /// (R11).</summary>
    public void OnViewWanted(MemberId from, ViewWanted message)
    {
        if (message.Epoch == log.View.Epoch && log.IsViewCurrent && log.IsInSync && log.IsViewDurable)
            context.Send(from.Node, new InstallView(log.View));
    }

    // Another campaign would only interrupt one that is slow, or a view that rests. A candidate whose own disk is
    // stalled could not finish.
    private bool IsEngaged(MemberId from, Canvass message)
    {
        if (from == context.Self && journal.WaitAt(context.Now) > log.LeaseTime && !leadership.IsLeading) return true;
        var isSuccessor = log.HasView && message.Handover == log.Promised.Epoch;
        if (from.Node == log.Promised.Candidate || isSuccessor) return false;
        return timer.HasLiveCandidateAt(context.Now) || rest.CoversSilenceAt(context.Now);
    }

    // R12: a replica that lost its data knows its cluster, and does not create a new one with nodes that do not.
    private bool MayPromise(Guid cluster, Epoch epoch) =>
        epoch > log.Promised.Epoch && (log.HasView || log.Cluster == Guid.Empty || cluster == log.Cluster);

    private bool HasSequencer() => log.HasView && (leadership.IsLeading || timer.HearsSequencer);

    // Whether the candidate is the sequencer, or its chosen successor.
    private bool IsAuthorized(MemberId candidate, Epoch handover) => handover == log.View.Epoch
        || (candidate == context.Self
            ? leadership.HasSequencer
            : candidate.Node == log.View.Sequencer && log.View.HasMember(candidate));

    // A campaign that is left over from an earlier view must not depose a working sequencer.
    private bool Ignores(MemberId candidate, RequestPromise request) =>
        candidate != context.Self && !IsAuthorized(candidate, request.Handover)
        && HasSequencer() && log.IsViewCurrent && !_canvassers.Contains(candidate.Node);

    // A view that has this replica in-sync relies on its promise and its log, which were on disk at that time.
    private bool MayAccept(View view)
    {
        // R15: the removal of an earlier node with this name does not concern one that has yet to join.
        if (view.Roster is not null && !log.HasView && !view.Lists(context.Self.Node)) return false;
        if (context.Options.IsJoining && !DataMismatch.FitsJoiningNode(view)) return false;
        if (!view.IsInSync(context.Self)) return true;
        if (view.Epoch == log.Promised.Epoch && log.Promised.Candidate != view.Sequencer) return false;
        if (view.Epoch == log.Promised.Epoch && log.Contiguous >= view.FirstUid.Previous) return true;
        control.Withdraw($"{view} relies on a promise and on writes that are no longer on the disk");
        return false;
    }

    private void Accept(View view)
    {
        var before = log.View;
        LeaveEpoch(isForSelf: view.Sequencer == context.Self.Node);
        gaps.ForgetFetches();
        log.Accept(view);
        notes.BeginView();
        _canvassers.Clear();
        applier.ApplyCommitted();
        log.ExpectDurable();
        timer.HeartbeatAcknowledged();
        timer.Reset();
        context.Log(LogEvents.ViewAccepted, $"{context.Self} accepted {view}{(log.IsInSync ? "" : ", not in-sync")}");
        MembershipText.LogChange(context, before, view);
        ConfirmView();
    }

    private void LeaveEpoch(bool isForSelf)
    {
        if (!isForSelf) control.StepDown();
        reads.EndLease();
        synchronization.End();
    }

    private void ConfirmView()
    {
        var view = log.View;
        journal.WhenDurable(() =>
        {
            if (log.View.Epoch == view.Epoch && log.IsViewCurrent)
                context.Send(view.Sequencer, new AcceptedView(view.Epoch));
        });
    }
}
