using Akka.Actor;
using Akka.Persistence;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Threading;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Replica;

// Carries out the effects of the core.
internal sealed partial class ReplicaActor
{
    private readonly List<Fact> _facts = [];
    private (Epoch Epoch, long Round) _heartbeat;
    private Epoch _servedIn;

    // Cached, because CarryOut runs for every message.
    private Action<Fact>? _factPersisted;
    private Func<ClusterView>? _currentView;

    private void CarryOut()
    {
        if (_core.LastHeartbeat != _heartbeat)
        {
            _heartbeat = _core.LastHeartbeat;
            _access.Heartbeats.Record(_core.Cluster, _heartbeat.Epoch.Value, _heartbeat.Round);
            if (_folder.Cluster != _core.Cluster) RememberStore();
        }

        var now = Now;
        _gate.Advance(now);
        _archive?.Advance();
        var effects = _core.Effects;
        foreach (var effect in effects)
        {
            switch (effect)
            {
                case Effect.Journal journal:
                    _facts.Add(journal.Fact);
                    _report.Count(journal.Fact);
                    if (journal.Fact is ViewAccepted accepted) Follow(accepted.View);
                    break;
                case Effect.Send send:
                    Tell(send.To, send.Message);
                    break;
                case Effect.UseAddresses addresses:
                    _links.Follow(addresses.Roster);
                    break;
                case Effect.ToSequencer local:
                    _sequencer.Tell(local.Message);
                    break;
                case Effect.AnswerWrite write:
                    _callers.Answer(write.Caller, write.Answer);
                    break;
                case Effect.CallEnded ended:
                    NodeWriter.Complete(ended);
                    break;
                case Effect.ServeForwarded(var from, var request):
                    _gateway.Tell(request, FrontOf(from));
                    break;
                case Effect.AnswerRead read:
                    _callers.Answer(read.Caller, read.Answer);
                    Charge(read.Caller, read.Answer.Versions, static version => version?.Value.Length ?? 0);
                    break;
                case Effect.AnswerScan { HistoryRequest: { } request, Reply.History: not null } scan:
                    _historyRequests.Serve(scan.Caller, request, scan.Reply);
                    break;
                // A command asks whether it may offer an undo, which is no attempt at anything.
                case Effect.AnswerScan { HistoryRequest.History.AsWriter: true } scan:
                    _callers.Send(scan.Caller, scan.Reply, _gateway, isAudited: false);
                    break;
                case Effect.AnswerScan scan:
                    Answer(scan.Caller, scan.Reply);
                    break;
                case Effect.AnswerWatch watch:
                    _callers.Answer(watch.Caller, watch.Answer);
                    break;
                case Effect.AnswerLeases leases:
                    var leader = leases.Reply.Status == ReadStatus.NotAlive ? ViewFor(0) : null;
                    _callers.Send(leases.Caller, leases.Reply with { View = leader }, _gateway);
                    break;
                case Effect.Administered administered:
                    _access.State = _core.State.Access;
                    _access.Audit.Applied(administered.Request);
                    break;
                case Effect.ApplyMore:
                    Strands.TellAfterWaitingWork(Context.System, Self, effect);
                    break;
                case Effect.ServeFromJournal serve:
                    _reads.Serve(serve);
                    break;
                case Effect.ServeState serve:
                    _reads.Serve(serve);
                    break;
                case Effect.TakeState take:
                    _receiver.Take(take);
                    break;
                case Effect.DropState:
                    _storeWriter.Tell(CheckpointWriter.Drop.Instance);
                    break;
                case Effect.InstallState install:
                    _storeWriter.Tell(new CheckpointWriter.Install(
                        new CheckpointHead(PersistenceId, _core.Cluster, install.Totals, install.Base)));
                    break;
                case Effect.Forget forget:
                    Persistence.Instance.Apply(Context.System).JournalFor(JournalPluginId)
                        .Tell(
                            new ReplicaJournal.Truncate(
                                PersistenceId, forget.Before, forget.To.Value,
                                _core.IsDiskFull ? 0 : _checkpoint.Bytes),
                            Self);
                    break;
                case Effect.StartOver over:
                    _owner.StartOver(over.Reason);
                    break;
                case Effect.Left:
                    _owner.Progress.Left();
                    _owner.Leaves();
                    _checkpoints.BeginLast(_owner.Left);
                    break;
                case Effect.Warning warning:
                    _log.Write(warning.Event, warning.Text);
                    break;
                case Effect.Notice notice:
                    _log.Write(notice.Event, notice.Text);
                    break;
            }
        }

        effects.Clear();
        _owner.Progress.Advance(_core, now);
        _ticks.Schedule(now);
        _factPersisted ??= FactPersisted;
        // Both make the same write, but the first allocates much less.
        if (_facts is [var fact]) PersistAsync(fact, _factPersisted);
        else if (_facts.Count > 0) PersistAllAsync(_facts.ToArray(), _factPersisted);
        _facts.Clear();
        _callers.Flush(_currentView ??= () => ViewFor(0), _gateway);
        if (_servedIn != _core.View.Epoch) AnnounceIfServing();
    }

    // The calls that were refused during the view change continue at this event.
    private void AnnounceIfServing()
    {
        if (!_core.Serves(Now) || _core.Applied < _core.View.FirstUid.Previous) return;
        _servedIn = _core.View.Epoch;
        ListenerContext.Of(Context.System)?.Membership.Resume(ViewFor(0));
    }

    private void Answer(ICaller caller, ScanReply reply)
    {
        var view = reply.Status == ReadStatus.NotAlive ? ViewFor(0) : null;
        _callers.Send(caller, _callers.Fit(reply) with { View = view }, _gateway);
        Charge(caller, reply.Items, static item => item.Version.Value.Length);
        Charge(caller, reply.History?.Entries ?? [], HistoryCodec.SizeOf);
        Charge(caller, reply.History?.Changes ?? [], HistoryCodec.SizeOf);
    }

    private PeerFront FrontOf(NodeId node) => _fronts.TryGetValue(node, out var front)
        ? front
        : _fronts[node] = new PeerFront(node, node == _self.Node, Self);

    // A response of less than one unit is free, which spares most reads a message.
    private void Charge<T>(ICaller caller, IReadOnlyList<T> items, Func<T, int> sizeOf)
    {
        var bytes = 0L;
        for (var i = 0; i < items.Count; i++) bytes += sizeOf(items[i]);
        if (RequestCost.OfResponse(items.Count, bytes) is >= 1 and var units)
            _gateway.Tell(new SpaceAdmission.Served(caller.Share.Principal, units));
    }

    private void Tell(NodeId to, PeerMessage message) =>
        _links.Send(new PeerEnvelope(_core.HeaderTo(to, message), message));

    private void Follow(View view)
    {
        if (view.Roster is { } roster) _links.Follow(roster);
        _owner.ViewChanged(ViewFor(0));
    }

    // Facts are numbered as the journal numbers them.
    private void FactPersisted(Fact fact)
    {
        _core.Persisted(Now, LastSequenceNr);
        CarryOut();
    }
}
