namespace RecoverKV.Actors.Protocol;

/// <summary>Passes each message to the part that handles it. This is the one place where stale epochs are fenced (R1),
/// both for other nodes and for this node's own sequencer. Not thread-safe.</summary>
internal sealed class MessageDispatcher(ProtocolContext context, ReplicaParts parts)
{
    private readonly ReplicaLog _log = parts.Log;
    private readonly Leadership _leadership = parts.Leadership;

    /// <summary>A message from another node, not checked yet.</summary>
    public void Receive(Header header, PeerMessage message)
    {
        if (!parts.Identity.Accepts(header, message))
        {
            parts.SecondCluster.OnRejected(header, message);
            return;
        }

        parts.Disconnections.Heard(header.From.Node, message);
        // The last heartbeat of a dead sequencer must not call off the election.
        if (message is Heartbeat && parts.ElectionTimer.HasLostSequencer
            && parts.Disconnections.IsGone(header.From.Node))
            return;
        if (!_log.HasGap) parts.Isolation.Reached();
        parts.Rest.OnMessage(message);
        if (PromiseIn(message) > _log.View.Epoch) parts.Lease.Doubt();
        if (parts.Service.DataLoss is not null) parts.Recovery.Receive(header.From, message);
        else Dispatch(header.From, header.Cluster, message);
    }

    /// <summary>A message that this replica has sent to itself.</summary>
    public void ReceiveOwn(PeerMessage message) => Dispatch(context.Self, _log.Cluster, message);

    /// <summary>A message from this node's sequencer, which may be of an earlier view or tenure.</summary>
    public void Receive(SequencerOutput message)
    {
        if (!_leadership.IsOfTenure(message)) return;
        switch (message)
        {
            case SequencerOutput.LookUp lookUp: _leadership.OnLookUp(lookUp); return;
            case SequencerOutput.Suspended suspended: _leadership.OnSuspended(suspended); return;
            case SequencerOutput.DiskTooTight: parts.Quota.WriteDidNotFit(); return;
            case SequencerOutput.HistoryTooLarge: parts.Upkeep.OnHistoryTooLarge(); return;
            case SequencerOutput.ExcessHistory: parts.Upkeep.OnExcessHistory(); return;
            case SequencerOutput.LinkIsSlow slow: parts.Uplink.Note(slow.Rate); return;
            case SequencerOutput.Resigned: parts.Election.SequencerEnded(); return;
        }

        if (!_leadership.Leads(message.Epoch)) return;
        switch (message)
        {
            case SequencerOutput.Replicate replicate:
                if (replicate.Message is Append append)
                {
                    parts.Rest.OnMessage(append);
                    parts.Upkeep.OnOwnBatch(append.Batch);
                }

                parts.Follower.OnOwn(replicate.Message);
                if (replicate.Message is Heartbeat heartbeat) AfterHeartbeat(heartbeat);
                parts.Indexes.ServeWaiting();
                break;
            case SequencerOutput.Status status:
                parts.Upkeep.OnStatus(status, isFirst: _leadership.Status is null);
                _leadership.OnStatus(status);
                break;
            case SequencerOutput.ChangeView change:
                ElectionPurpose purpose = new(change.Wanted, JoinDelay: change.JoinDelay, Change: change.Membership);
                parts.Election.Canvass(purpose with { Stalled = change.Stalled });
                break;
            case SequencerOutput.ProposalDropped dropped: parts.Upkeep.OnProposalDropped(dropped.Number); break;
            case SequencerOutput.DigestAgreed agreed: parts.Follower.CheckDigest(agreed.Mark); break;
            case SequencerOutput.DigestsDiffer differ: parts.Diagnostics.NoteDigestsDiffer(differ.Text); break;
        }
    }

    // An epoch that some replica has promised.
    private static Epoch PromiseIn(PeerMessage message) => message switch
    {
        Canvass m => m.View,
        CanvassReply m => m.Promised,
        Refuse m => m.Promised,
        _ => message.Epoch,
    };

    private void Dispatch(MemberId from, Guid cluster, PeerMessage message)
    {
        // These pass whatever their epoch. Canvasses, refusals and probes change no log, and what fills a gap is
        // checked entry by entry, or by the uid of the checkpoint. Forwarded requests count as a client's.
        switch (message)
        {
            case Forward m: context.Emit(new Effect.ServeForwarded(from.Node, m.Request)); return;
            case ForwardReply m: parts.Forwarding.OnReply(m.Reply); return;
            case Canvass m: parts.Voter.OnCanvass(from, cluster, m); return;
            case CanvassReply m: parts.Election.OnCanvassReply(from, m); return;
            case Refuse m: parts.Election.OnRefuse(from, m); return;
            case Confirm m: parts.Notes.OnConfirm(from, m); return;
            case ConfirmReply m:
                parts.ReadIndex.OnReply(from, m);
                parts.Reads.OnReadIndex();
                return;
            case Probe { Number: 0 } m: OnPing(from.Node, m); return;
            case ProbeReply { Number: 0 } m:
                parts.Delay.OnReply(from.Node, m);
                parts.Uplink.OnReply(from.Node, m);
                return;
            case Probe m: parts.Survey.OnProbe(from.Node, m); return;
            case ProbeReply m: parts.Survey.OnReply(from.Node, m.Number); return;
            case Fetch m: parts.Source.OnFetch(from, m); return;
            case FetchState m: parts.Source.OnFetchState(from, m); return;
            case FetchHistory or HistoryPart: context.Emit(new Effect.CopyHistory(from.Node, message)); return;
            case Entries m: parts.Gaps.OnEntries(from.Node, m); return;
            case Compacted m: parts.Gaps.OnCompacted(from.Node, m); return;
            case StatePage { Id: StateTransfer.EndId } m:
                parts.Transfer.OnEndQuery(from.Node, m, parts.Follower.HasBeenLed);
                return;
            case StatePage m: parts.Transfer.OnStatePage(from.Node, m); return;
            case ViewWanted m: parts.Relay.OnViewWanted(from, m); break;
        }

        if (message.Epoch < _log.Promised.Epoch)
        {
            if (message is InstallView outdated) parts.Election.OnOutdatedView(outdated.View);
            if (message is RequestPromise or Synchronize or InstallView or Append or Heartbeat)
                context.Send(from.Node, new Refuse(message.Epoch, _log.Promised.Epoch));
            return;
        }

        switch (message)
        {
            case Appended or HeartbeatAck or Leaving: _leadership.Forward(from, message); break;
            case Append m when IsFromSequencer(from, m): parts.Follower.OnAppend(m); break;
            case Commit m when IsFromSequencer(from, m): parts.Follower.LearnCommitted(m.Committed); break;
            case Heartbeat m when IsFromSequencer(from, m):
                parts.Follower.OnHeartbeat(m);
                AfterHeartbeat(m);
                break;
            case ReadIndexRequest m: parts.Indexes.OnRequest(from, m); break;
            case ReadIndexReply m:
                parts.ReadIndex.OnReply(m);
                parts.Reads.OnReadIndex();
                break;
            case RequestPromise m:
                parts.Voter.OnRequestPromise(from, cluster, m);
                parts.Election.OnRival(from.Node, m.Epoch);
                break;
            case Synchronize m: parts.Voter.OnSynchronize(from, m); break;
            case InstallView m:
                parts.Voter.OnInstallView(from, m.View);
                if (parts.Service.IsLeaving) parts.Journal.WhenDurable(parts.Departure.Tick);
                break;
            case ViewWanted m: parts.Voter.OnViewWanted(from, m); break;
            case Promise or Synchronized or AcceptedView: parts.Election.OnCampaignResponse(from, message); break;
            case Handover m: parts.Election.OnHandover(from, m); break;
            case TailLost m: parts.Recovery.OnTailLost(m); break;
        }
    }

    private void AfterHeartbeat(Heartbeat heartbeat)
    {
        parts.Forwarding.OnHeartbeat(heartbeat);
        parts.Departure.OnHeartbeat(heartbeat.Epoch);
        parts.ReadIndex.OnEcho(heartbeat);
        parts.Reads.OnReadIndex();
    }

    private void OnPing(NodeId from, Probe ping)
    {
        if (ping.Clock == TimeSpan.Zero) _leadership.Wake();
        if (_log.Promised == new Promised(ping.Epoch, from)) parts.ElectionTimer.CandidateHeard();
        parts.Delay.OnPing(from, ping);
    }

    // Whether the message belongs to the accepted view. The sequencer of a view that was missed is asked for it.
    private bool IsFromSequencer(MemberId from, PeerMessage message)
    {
        var view = _log.View;
        if (message.Epoch == view.Epoch && from.Node == view.Sequencer) return !_leadership.IsLeading;
        if (message.Epoch == view.Epoch && _log.HasView)
        {
            parts.Diagnostics.NoteOtherHistory(from, message.Epoch);
            if (message is Heartbeat) context.Send(from.Node, new Refuse(message.Epoch, message.Epoch));
        }

        if (message.Epoch > view.Epoch) context.Send(from.Node, new ViewWanted(message.Epoch));
        return false;
    }
}
