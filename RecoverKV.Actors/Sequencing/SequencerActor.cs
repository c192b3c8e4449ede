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
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.Timers;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Sequencing;

/// <summary>
/// Hosts the <see cref="Sequencer"/> for one tenure of its node. It receives writes, assigns their uids and broadcasts
/// them. When every in-sync replica has acknowledged a write, it commits the write and answers the client. It is a
/// child of its node's <see cref="ReplicaActor"/>, and the two communicate by messages only. It is never restarted: if
/// it fails, the replica steps down and an election follows.
/// </summary>
internal sealed class SequencerActor : UntypedActor, IWithTimers
{
    private readonly Sequencer _sequencer;
    private readonly WriteClients _clients;
    private readonly PeerLinks _peers;
    private readonly SequencerTicks _ticks;
    private readonly IActorRef _replica = Context.Parent;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly NodeMetrics _metrics = NodeMetrics.Of(Context.System);
    private readonly NodeHost _host = NodeHost.Of(Context.System);
    private readonly LagReporter _lags = new();

    public SequencerActor(NodeSettings settings, ProtocolOptions options, IActorRef gateway, ClusterView view)
    {
        _sequencer = new Sequencer(options);
        _clients = new(_sequencer, options.AnswerBytes, NodeAccess.Of(Context.System).Audit, gateway, view);
        _peers = new PeerLinks((ExtendedActorSystem)Context.System, settings);
        _ticks = new SequencerTicks(_sequencer, options, _host.Runtime, Timers, Now);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    // The same clock as the replica's.
    private static TimeSpan Now => Stopwatch.GetElapsedTime(0);

    /// <summary>A sequencer on the replica's serial executor, where a message between the two costs no thread
    /// switch.</summary>
    public static Props PropsFor(NodeSettings settings, ProtocolOptions options, IActorRef gateway, ClusterView view) =>
        Props.Create(() => new SequencerActor(settings, options, gateway, view))
            .WithDispatcher(AkkaConfig.StrandDispatcher);

    protected override void OnReceive(object message)
    {
        var now = Now;
        switch (message)
        {
            // Receive writes, and assign their uids.
            case WriteBatch writes:
                if (_clients.Admit(now, Sender, writes)) _sequencer.AssignUids();
                break;
            case ForwardedWrites writes:
                if (_clients.Admit(now, Sender, writes)) _sequencer.AssignUids();
                break;
            // Commit what all in-sync replicas have acknowledged. Their acknowledgements, the results of committed
            // writes and the changes of view all come through this node's replica.
            case SequencerInput input:
                _sequencer.Receive(now, input);
                break;
            case Ticker.Tick:
                _ticks.Tick(now);
                _clients.Tick(now);
                _host.Space.Sequencing(_sequencer.HeldBytes);
                if (_lags.Next(now, _sequencer) is { } lags) _replica.Tell(lags, Self);
                break;
            case ClusterView view:
                _clients.View = view;
                break;
            case PeerLinks.Restriction restriction:
                _peers.Restrict(restriction);
                break;
            default:
                Unhandled(message);
                break;
        }

        _ticks.Note(message, now);
        CarryOut(now, areResults: message is SequencerInput.Applied);
    }

    private void CarryOut(TimeSpan now, bool areResults)
    {
        foreach (var effect in _sequencer.Effects)
        {
            switch (effect)
            {
                // Broadcast batches, commits and heartbeats: to the other nodes, and to this node's replica.
                case Effect.Send(var to, var message):
                    _peers.Send(new PeerEnvelope(_sequencer.HeaderTo(to), message));
                    break;
                case Effect.ToReplica(var message):
                    if (message is SequencerOutput.Resigned) _clients.View = _clients.View with { Sequencer = null };
                    if (message is SequencerOutput.Replicate(Append append))
                        _metrics.BatchSent(append.Batch.Requests.Count);
                    _replica.Tell(message, Self);
                    break;
                // Answer. A result takes the detour through the replica, because only the replica has the state.
                case Effect.AnswerWrite write:
                    _clients.Answer(now, write, areResults);
                    break;
                case Effect.Notice notice:
                    _log.Write(notice.Event, notice.Text);
                    break;
            }
        }

        _sequencer.Effects.Clear();
        _clients.SendResponses();
    }

    protected override void PostStop()
    {
        _clients.Stop();
        _host.Space.Sequencing(0);
    }
}
