using Akka.Actor;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Requests;
using RecoverKV.Actors.Sequencing;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Scan;
using RecoverKV.Actors.Timers;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Replica;

// The messages of a replica, by subject. A handler that returns false has not taken the message.
internal sealed partial class ReplicaActor
{
    /// <inheritdoc/>
    protected override void OnCommand(object message)
    {
        // After a failed recovery, the node is about to stop.
        if (_replay is not null) return;
        // R5: only a pause before the arrival of a read can make it stale.
        if (!_options.ReadsByMajority && _clocks.Check() is { } missed) OnClockPaused(missed);
        var deferred = message as AccessGate.Deferred;
        message = deferred?.Request ?? message;
        if (message is IClientMessage request) OnRequest(request, deferred);
        else if (OnRestartCause(message))
        {
            // The supervisor starts the replica again, with the new limits or from the new checkpoint.
            Context.Stop(Self);
            return;
        }
        else if (!OnProtocol(message)) OnHost(message);

        var mayCampaign = _host.Runtime.Campaigns?.Note(message, _core.IsForwarding, Now) == true;
        if (_ticks.IsDueAfter(message, Now) || mayCampaign) Tick(Now);
        CarryOut();
    }

    private void OnClockPaused(TimeSpan missed)
    {
        _core.ClockPaused(Now);
        if (!_host.Runtime.LogsClockPauses || missed < _options.HeartbeatInterval) return;
        _log.Write(
            LogEvents.ClockPaused,
            $"The machine was paused for {(long)missed.TotalMilliseconds} ms, or its wall clock was set forward, so "
            + "this node gave up its read lease. If machines can be paused, set recoverkv.read-mode = majority");
    }

    private bool OnRestartCause(object message)
    {
        switch (message)
        {
            case PeerEnvelope envelope when _core.View.Epoch == Epoch.Zero && HasSmallLimits(envelope.Header):
                _log.Write(LogEvents.ClusterLimitsAdopted, "Using the key and value limits of the existing cluster");
                _folder.KeepSmallLimits();
                _gateway.Tell(new GatewayActor.PlannedRestart(Context.Parent));
                break;
            case CheckpointWriter.Installed { Failure: { } why }:
                _log.Write(
                    LogEvents.StateInstallFailed,
                    $"Cannot install the state received from a peer (will retry): {why.OneLine()}");
                break;
            case CheckpointWriter.Installed:
                _folder.HasPeerState = true;
                _recovery.Installed(Now);
                _gateway.Tell(new GatewayActor.PlannedRestart(Context.Parent));
                break;
            default:
                return false;
        }

        return true;
    }

    private bool OnProtocol(object message)
    {
        switch (message)
        {
            case PeerEnvelope envelope:
                if (_links.IsOpen(envelope.Header.From.Node)) _core.Receive(Now, envelope.Header, envelope.Message);
                break;
            case SequencerOutput output:
                _core.Receive(Now, output);
                break;
            case PeerDisconnected lost:
                _core.Disconnected(Now, new NodeId(lost.Node));
                break;
            case FrontInbox inbox:
                _core.Forward(Now, inbox.Take());
                break;
            case PeerFront.Reply reply:
                _core.Reply(Now, reply.To, reply.Message);
                break;
            case MemberLags lags:
                _report.Lags = lags;
                break;
            case Terminated terminated when terminated.ActorRef.Equals(_sequencer.Current):
                _log.Write(
                    LogEvents.SequencerFailed,
                    "The sequencer has failed; this node steps down, and an election follows");
                _core.SequencerFailed(Now);
                break;
            case Ticker.Tick or PeerFellSilent:
                break;
            case Effect.ApplyMore:
                _core.ApplyMore(Now);
                _checkpoints.Tick(Now);
                break;
            case Leave:
                _core.Leave(Now);
                break;
            default:
                return false;
        }

        return true;
    }

    private void OnRequest(IClientMessage request, AccessGate.Deferred? deferred)
    {
        if (request.IsForOtherCluster(_folder.Cluster))
            Sender.Tell(request.Refusal(RequestRefusal.OtherCluster, ViewFor(0)), _gateway);
        // The gateway has checked a partition, for which the chaos secret can replace the role.
        else if (request is PartitionNode || _gate.Admits(Now, request, deferred?.WaitsFor)) Serve(request);
    }

    private void Serve(IClientMessage message)
    {
        switch (message)
        {
            case WriteBatch writes:
                // The gateway knew no sequencer, so the client is redirected.
                _core.Submit(Now, Caller, writes.Requests);
                break;
            case ReadBatch reads:
                _core.Read(Now, Caller, reads.Consistency, reads.Reads);
                _checkpoints.Read(reads.Reads.Count);
                _load.Read(reads.Reads.Count);
                break;
            case ScanRequest scan:
                _core.Scan(Now, Caller, scan);
                _load.Read(1);
                break;
            case WatchRequest watch:
                _core.Watch(Now, Caller, watch);
                break;
            case CancelWatch cancel:
                _core.CancelWatch(Caller, cancel.Id);
                break;
            case WatchProgressRequest:
                _core.ReportWatchProgress(Caller);
                break;
            case WatchesResumed:
                _core.CatchUpWatches();
                break;
            case TransactionQuery query:
                _transactions.Begin(query);
                break;
            case LeaseRequest leases:
                _core.Ask(Now, Caller, leases);
                break;
            case MembershipRequest request:
                var reply = MembershipRequests.Answer(request, _core, Now, ViewFor(0));
                if (reply.Status == MembershipStatus.Done) _gate.Served(request);
                Sender.Tell(reply, _gateway);
                break;
            case BackupRequest backup:
                _reads.Serve(Now, backup, Sender);
                break;
            case ClusterViewRequest request:
                _core.SequencerSought(Now);
                Sender.Tell(ViewFor(request.Id), _gateway);
                break;
            case NodeStatusRequest request:
                Sender.Tell(_report.Status(Now, request.Id, _checkpoints, _room), _gateway);
                break;
            case CheckpointNode request:
                // A client that asks for a new checkpoint has abandoned its backup of the current one.
                _reads.EndBackup(Now, Sender);
                _checkpoints.Ask(request, Sender);
                break;
            case PartitionNode partition:
                SetPartition(partition);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    // From the storage and the other parts around the core.
    private void OnHost(object message)
    {
        switch (message)
        {
            case JournalTrouble trouble:
                _core.DiskTrouble(Now, trouble.What);
                break;
            case DiskSpaceMonitor.Seen seen:
                _room.End(Now, seen);
                break;
            case DiskReads.Result result:
                if (_reads.Take(Now, result) is { } damage) _checkpoints.IsDamaged(damage);
                break;
            case HistoryRequests.Step step:
                step.Run();
                break;
            case DiskScan.Damage found:
                // A replica that has withdrawn writes no checkpoint, and has reported its loss.
                if (_core.HasLostData) break;
                if (found.IsOfJournal) _checkpoints.JournalIsDamaged(found.Cause);
                else _checkpoints.IsDamaged(found.Cause);
                break;
            case ArchiveFeed.Request request:
                _archive?.Handle(Now, request, Sender);
                break;
            case CheckpointWriter.Taken taken:
                if (taken.Failure is { } lost)
                    _log.Write(
                        LogEvents.StateTransferFailed,
                        $"The state transfer from a peer failed (will retry): {lost.OneLine()}");
                _receiver.Taken(Now, taken);
                break;
            case CheckpointWriter.More:
                _checkpoints.Next(Now);
                break;
            case CheckpointWriter.Done done:
                _checkpoints.Done(Now, done);
                break;
            case CheckpointWriter.Failed failed:
                _checkpoints.Failed(Now, failed.Cause);
                break;
            case TransactionQueries.Step step:
                _transactions.Continue(step);
                break;
            case ClientConnection.Gone:
                foreach (var gone in _callers.Gone(Sender))
                {
                    _core.EndWatches(gone);
                    _historyRequests.Cancel(gone);
                }

                break;
            case Inspect:
                Sender.Tell(new Inspection(_core.FetchedUids, _ticks.IsIdle, _core.IsResting));
                break;
            default:
                Unhandled(message);
                break;
        }
    }
}
