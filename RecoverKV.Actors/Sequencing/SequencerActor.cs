using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Replica;
using RecoverKV.Actors.Requests;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.Timers;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Sequencing;

/// <summary>
/// Hosts the <see cref="Sequencer"/> for one tenure of its node. It receives writes from the gateway, broadcasts them
/// to the replica actors of all nodes, receives their acknowledgements, and responds to the clients. It is a child of
/// its node's <see cref="ReplicaActor"/>, and the two communicate by messages only. It is never restarted: if it fails,
/// the replica steps down and an election follows.
/// </summary>
internal sealed class SequencerActor : UntypedActor, IWithTimers
{
    private readonly Sequencer _sequencer;
    private readonly Callers _callers;
    private readonly HeldRefusals _refusals = new(NodeAccess.Of(Context.System).Audit);
    private readonly PeerLinks _links;
    private readonly IActorRef _replica = Context.Parent;
    private readonly IActorRef _gateway;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Func<ClusterView> _currentView;
    private readonly NodeMetrics _metrics = NodeMetrics.Of(Context.System);
    private readonly LagReporter _lags = new();
    private readonly TimeSpan _heartbeatInterval, _restInterval;
    private readonly SpaceRuntime _runtime = NodeHost.Of(Context.System).Runtime;
    private readonly ISpaceHost _space = NodeHost.Of(Context.System).Space;
    private bool _hasBacklog;
    private Ticker _ticker = null!;

    // The view for redirects to clients. The replica sends a new one with each change of role.
    private ClusterView _view;

    /// <summary>Created by <see cref="PropsFor"/>.</summary>
    public SequencerActor(NodeSettings settings, ProtocolOptions options, IActorRef gateway, ClusterView view)
    {
        (_sequencer, _heartbeatInterval) = (new Sequencer(options), options.HeartbeatInterval);
        _restInterval = options.RestInterval;
        _callers = new Callers(options.AnswerBytes, NodeAccess.Of(Context.System).Audit);
        _links = new PeerLinks((ExtendedActorSystem)Context.System, settings);
        (_gateway, _view, _currentView) = (gateway, view, () => _view!);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    // The same clock as the replica's.
    private static TimeSpan Now => Stopwatch.GetElapsedTime(0);

    /// <summary>A sequencer on the replica's serial executor, where a message between the two costs no thread
    /// switch.</summary>
    public static Props PropsFor(NodeSettings settings, ProtocolOptions options, IActorRef gateway, ClusterView view) =>
        Props.Create(() => new SequencerActor(settings, options, gateway, view))
            .WithDispatcher(AkkaConfig.StrandDispatcher);

    /// <inheritdoc/>
    protected override void PreStart() => _ticker = new Ticker(Timers, _runtime.Tick, _heartbeatInterval, Now);

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _refusals.Tick(TimeSpan.MaxValue);
        _space.Sequencing(0);
    }

    /// <inheritdoc/>
    protected override void OnReceive(object message)
    {
        var now = Now;
        if (!IsRoutine(message)) _ticker.Work(now);
        switch (message)
        {
            case SequencerInput input:
                _sequencer.Receive(now, input);
                break;
            case WriteBatch writes:
                Submit(now, Sender, writes, null, isLast: true);
                break;
            case ForwardedWrites(var batches, var appliedBy):
                for (var i = 0; i < batches.Count; i++)
                {
                    var sender = new ForwardedSender(Sender, batches[i].Principal);
                    Submit(now, sender, (WriteBatch)batches[i].Message, appliedBy, isLast: i == batches.Count - 1);
                }

                break;
            case Ticker.Tick:
                _sequencer.Tick(now, isHeartbeatDue: _ticker.IsIdle);
                // Resting spaces share a few moments, so that their heartbeats travel together.
                var due = _sequencer.NextRoundAt;
                if (_sequencer.IsResting) _ticker.Rest(due - new TimeSpan(due.Ticks % (_restInterval / 8).Ticks) - now);
                else if (_sequencer.LateTick > TimeSpan.Zero) _ticker.Slow(_sequencer.LateTick);
                else _ticker.Review(now, _runtime.IsIdle(_sequencer));
                _callers.Tick(now);
                _refusals.Tick(now);
                _space.Sequencing(_sequencer.HeldBytes);
                if (_lags.Next(now, _sequencer) is { } lags) _replica.Tell(lags, Self);
                break;
            case ClusterView view:
                _view = view;
                break;
            case PeerLinks.Restriction restriction:
                _links.Restrict(restriction);
                break;
            default:
                Unhandled(message);
                break;
        }

        if (_ticker.IsResting && !_sequencer.IsResting) _ticker.Work(now);
        CarryOut(areResults: message is SequencerInput.Applied);
    }

    private void Submit(TimeSpan now, IActorRef sender, WriteBatch writes, string? appliedBy, bool isLast)
    {
        // The comparison spares nearly every write the search for its rule.
        if (writes.Cluster != _view.Cluster && writes.IsForOtherCluster(_view.Cluster))
        {
            sender.Tell(writes.Refusal(RequestRefusal.OtherCluster, _view), _gateway);
            return;
        }

        var caller = _callers.Of(sender, now, appliedBy);
        _refusals.Submitted(caller.Share.Principal, writes.Requests);
        _sequencer.Submit(now, caller, writes.Requests, isLast);
    }

    // What the sequencer of an idle cluster receives.
    private static bool IsRoutine(object message) => message is Ticker.Tick or SequencerInput.NextSlice
        or SequencerInput.StatusChanged or SequencerInput.FromMember { Message: HeartbeatAck };

    private void CarryOut(bool areResults)
    {
        foreach (var effect in _sequencer.Effects)
        {
            switch (effect)
            {
                case Effect.AnswerWrite(var caller, var answer)
                    when areResults && ForwardedWrites.IsSameEverywhere(answer)
                    && Callers.AppliedBy(caller) is { } node && _sequencer.IsFollowedBy(new NodeId(node)):
                    // The caller is a forwarder, and gets the same result from the replica of its own node.
                    break;
                case Effect.AnswerWrite { Denied: { } request } write when _refusals.TryHold(
                    Now, write.Caller.Share.Principal, Callers.OriginOf(write.Caller), request, write.Answer.Text):
                    _callers.AnswerWithoutAudit(write.Caller, write.Answer);
                    break;
                case Effect.AnswerWrite write:
                    _callers.Answer(write.Caller, write.Answer);
                    break;
                case Effect.Send(var to, var message):
                    _links.Send(new PeerEnvelope(_sequencer.HeaderTo(to, message), message));
                    break;
                case Effect.ToReplica(var message):
                    if (message is SequencerOutput.Resigned) _view = _view with { Sequencer = null };
                    if (message is SequencerOutput.Replicate(Append append))
                        _metrics.BatchSent(append.Batch.Requests.Count);
                    _replica.Tell(message, Self);
                    break;
                case Effect.Notice notice:
                    _log.Write(notice.Event, notice.Text);
                    break;
            }
        }

        _sequencer.Effects.Clear();
        _callers.Flush(_currentView, _gateway);
        if (_hasBacklog == _sequencer.HasBacklog) return;
        _hasBacklog = !_hasBacklog;
        _gateway.Tell(new GatewayActor.Backlog(_hasBacklog));
    }
}
