using Akka.Actor;
using Akka.Event;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Replica;
using RecoverKV.Actors.Requests;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Gateway;

/// <summary>
/// The one actor of a node that clients talk to. It passes writes to the sequencer while this node has one, and
/// everything else to the replica. They respond to the client directly. The gateway itself responds only while the
/// replica is out of service.
/// </summary>
internal sealed class GatewayActor : UntypedActor
{
    /// <summary>Its name under /user.</summary>
    public const string Name = "gateway";

    private readonly NodeSettings _settings;
    private readonly NodeHost _host = NodeHost.Of(Context.System);
    private readonly SpaceAdmission _admission;
    private readonly GatewayRoutes _to;
    private readonly PoolGate _pool;
    private readonly FaultInjection _faults;

    // Null once the cluster is known to need no such set-up.
    private InitialRoot? _initialRoot;

    /// <summary>From the replica: where writes go from now on; null if this node no longer has a sequencer.</summary>
    public sealed record UseSequencer(IActorRef? Sequencer);

    /// <summary>From the replica: it is about to restart although nothing has failed, as when it joins.</summary>
    public sealed record PlannedRestart(IActorRef Supervisor);

    /// <summary>From the sequencer: whether a full batch of writes is waiting.</summary>
    public sealed record Backlog(bool IsPresent);

    /// <summary>Made by <see cref="PropsFor"/>.</summary>
    public GatewayActor(NodeSettings settings, GatewayRoutes routes)
    {
        (_settings, _to) = (settings, routes);
        _initialRoot = InitialRoot.Of(settings);
        _admission = new SpaceAdmission(_host.Space, settings.Memory.WaitingWrites, Context, Dispatch);
        _pool = new PoolGate(_host, routes, Context.System);
        _faults = new FaultInjection(settings, routes, Context.System);
    }

    /// <summary>The gateway of a node.</summary>
    public static Props PropsFor(NodeSettings settings) =>
        Props.Create(() => new GatewayActor(settings, new GatewayRoutes()));

    /// <inheritdoc/>
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case IClientMessage request:
                Route(request, Sender);
                break;
            case SpaceAdmission.Turn turn:
                _admission.Release(turn);
                break;
            case PeerDisconnected:
                _to.Replica?.Tell(message);
                break;
            case SpaceAdmission.Served served:
                _admission.Charge(served);
                break;
            case Backlog backlog:
                if (Sender.Equals(_to.Sequencer)) _admission.SetBacklog(backlog.IsPresent);
                break;
            case ClientConnection.Gone:
                _to.Replica?.Tell(message, Sender);
                break;
            case UseSequencer next:
                _admission.SetBacklog(false);
                _to.UseSequencer(next.Sequencer);
                break;
            case ReplicaActor.Ready ready:
                _to.ReplicaStarted(ready.Replica);
                Context.Watch(ready.Replica);
                break;
            case PlannedRestart planned:
                _to.RestartPlanned(planned.Supervisor);
                break;
            case Terminated terminated when terminated.ActorRef.Equals(_to.Replica):
                _admission.SetBacklog(false);
                _to.ReplicaStopped();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <inheritdoc/>
    protected override void PreRestart(Exception reason, object message)
    {
        new FrontErrors(Context.GetLogger().Write).Report($"the routing of {message?.GetType().Name}", reason);
        base.PreRestart(reason, message);
    }

    private void Route(IClientMessage message, IActorRef sender)
    {
        if (!_admission.TryQueue(message, sender)) Dispatch(message, sender);
    }

    private void Dispatch(IClientMessage message, IActorRef sender)
    {
        switch (message)
        {
            case Forwarded or ForwardedWrites when IConnection.PrincipalOf(sender) != Principal.Node:
                sender.Tell(new Unsupported(ClientCodec.ManifestOf(message)));
                break;
            case ForwardedWrites all when _to.Sequencer is not null && !IsClosed && _admission.TryPass(all):
                _to.Sequencer.Tell(message, sender);
                break;
            case ForwardedWrites writes:
                foreach (var batch in writes.Batches) Route(batch, sender);
                break;
            case Forwarded(var principal, var request):
                Route(request, new ForwardedSender(sender, principal));
                break;
            case var _ when IsClosed && !message.IsServedWhileClosed()
                && IConnection.PrincipalOf(sender) != Principal.Node:
                AnswerWithoutReplica(message, sender);
                break;
            case WriteBatch when _to.Sequencer is not null:
                _to.Sequencer.Tell(message, sender);
                break;
            case PoolRequest request:
                _pool.Handle(request, sender);
                break;
            case MembershipRequest change when _pool.Objection(change, IConnection.PrincipalOf(sender)) is { } reply:
                sender.Tell(reply);
                break;
            case StopNode stop:
                _faults.Handle(stop, stop.Secret, sender);
                break;
            case PartitionNode partition:
                _faults.Handle(partition, partition.Secret, sender);
                break;
            case UnknownMessage unknown:
                sender.Tell(new Unsupported(unknown.Manifest));
                break;
            default:
                if (_to.Replica is null) AnswerWithoutReplica(message, sender);
                else _to.Replica.Tell(message, sender);
                break;
        }
    }

    // Whether it serves only nodes, because its first users are being set up.
    private bool IsClosed
    {
        get
        {
            if (_initialRoot is not null && _initialRoot.NextStep(NodeAccess.Of(Context.System).State) is null)
                _initialRoot = null;
            return _initialRoot is not null || !_host.Space.IsOpen;
        }
    }

    private void AnswerWithoutReplica(IClientMessage message, IActorRef sender)
    {
        var self = _settings.Self;
        var reply = message is NodeStatusRequest request
            ? new NodeStatus(
                request.Id, self.Node.Name, self.Host, self.Port, Environment.ProcessId, NodeMode.Zombie, 0, false,
                null, 0, 0, 0, 0, _to.OutOfService.Text)
            : message.Refusal(_to.OutOfService);
        if (reply is not null) sender.Tell(reply);
    }
}
