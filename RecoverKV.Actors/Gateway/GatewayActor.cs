using System.Security.Cryptography;
using System.Text;
using Akka.Actor;
using Akka.Event;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Replica;
using RecoverKV.Actors.State;
using RecoverKV.Client;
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
    private readonly Routes _to;
    private PlannedRestart? _planned;
    private bool _hasFailed;

    // Null once the cluster is known to need no such set-up.
    private InitialRoot? _initialRoot;

    /// <summary>From the replica: where writes go from now on; null if this node no longer has a sequencer.</summary>
    public sealed record UseSequencer(IActorRef? Sequencer);

    /// <summary>From the replica: it is about to restart although nothing has failed, as when it joins.</summary>
    public sealed record PlannedRestart(IActorRef Supervisor);

    /// <summary>From the sequencer: whether a full batch of writes is waiting.</summary>
    public sealed record Backlog(bool IsPresent);

    /// <summary>Outlasts a restart of the gateway, because the replica announces each of these only once.</summary>
    public sealed class Routes
    {
        public IActorRef? Replica { get; set; }

        public IActorRef? Sequencer { get; set; }
    }

    /// <summary>Made by <see cref="PropsFor"/>.</summary>
    public GatewayActor(NodeSettings settings, Routes routes)
    {
        (_settings, _to) = (settings, routes);
        _initialRoot = InitialRoot.Of(settings);
        _admission = new SpaceAdmission(_host.Space, settings.Memory.WaitingWrites, Context, Dispatch);
    }

    /// <summary>The gateway of a node.</summary>
    public static Props PropsFor(NodeSettings settings) => Props.Create(() => new GatewayActor(settings, new Routes()));

    /// <inheritdoc/>
    protected override void OnReceive(object message)
    {
        switch (message)
        {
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
            default:
                if (message is UseSequencer or Terminated) _admission.SetBacklog(false);
                Route(message, Sender);
                break;
        }
    }

    /// <inheritdoc/>
    protected override void PreRestart(Exception reason, object message)
    {
        new FrontErrors(Context.GetLogger().Write).Report($"the routing of {message?.GetType().Name}", reason);
        base.PreRestart(reason, message);
    }

    private void Route(object message, IActorRef sender)
    {
        if (!_admission.TryQueue(message, sender)) Dispatch(message, sender);
    }

    private void Dispatch(object message, IActorRef sender)
    {
        switch (message)
        {
            case Forwarded or ForwardedWrites when IConnection.PrincipalOf(sender) != Principal.Node:
                sender.Tell(new Unsupported(ClientCodec.ManifestOf(message)));
                break;
            case WriteBatch or ReadBatch or ScanRequest or WatchRequest or LeaseRequest or MembershipRequest
                or TransactionQuery or CheckpointNode or BackupRequest or PoolRequest
                or AccessRequest { Question: not AccessQuestion.Status }
                when IsClosed && IConnection.PrincipalOf(sender) != Principal.Node:
                AnswerWithoutReplica(message, sender);
                break;
            case PoolRequest request when _host.Spaces is { } spaces:
                spaces.HandleAsync(request, IConnection.PrincipalOf(sender), IConnection.OriginOf(sender))
                    .PipeTo(sender);
                break;
            case PoolRequest request:
                sender.Tell(_host.Runtime.IsPlacedByPool
                    ? new PoolResult(PoolStatus.Refused, "only a client of the default space manages the pool")
                        .To(request)
                    : new Unsupported(ClientCodec.ManifestOf(request)));
                break;
            case MembershipRequest { Action: not (MembershipAction.List or MembershipAction.RaiseLimits) } change
                when _host.Runtime.IsPlacedByPool && IConnection.PrincipalOf(sender) != Principal.Node:
                sender.Tell(new MembershipReply(
                    change.Id, MembershipStatus.Invalid,
                    "the pool places the replicas of a key space; its administrator can use `recoverkv space move`"));
                break;
            case MembershipRequest change
                when _to.Sequencer is not null && IsOperator(sender)
                && _host.Spaces?.Check(change) is { } objection:
                sender.Tell(objection);
                break;
            case ForwardedWrites all when _to.Sequencer is not null && !IsClosed && _admission.TryPass(all):
            case WriteBatch when _to.Sequencer is not null:
                _to.Sequencer.Tell(message, sender);
                break;
            case ForwardedWrites writes:
                foreach (var batch in writes.Batches) Route(batch, sender);
                break;
            case Forwarded(var principal, var request):
                Route(request, new ForwardedSender(sender, principal));
                break;
            case UseSequencer next:
                // Stopped from here, a sequencer that has resigned first redirects every write that was sent to it.
                _to.Sequencer?.Tell(PoisonPill.Instance);
                _to.Sequencer = next.Sequencer;
                break;
            case ReplicaActor.Ready ready:
                (_to.Replica, _to.Sequencer, _planned) = (ready.Replica, null, null);
                Context.Watch(_to.Replica);
                break;
            case PlannedRestart planned:
                _planned = planned;
                break;
            case Terminated terminated when terminated.ActorRef.Equals(_to.Replica):
                (_to.Replica, _to.Sequencer, _hasFailed) = (null, null, _planned is null);
                // The supervisor's pause is for failures.
                _planned?.Supervisor.Tell(Akka.Pattern.BackoffSupervisor.StartChild.Instance);
                break;
            case UnknownMessage unknown:
                sender.Tell(new Unsupported(unknown.Manifest));
                break;
            case StopNode stop when Refusal(stop, stop.Id, stop.Secret, sender) is { } refusal:
                sender.Tell(refusal);
                break;
            case PartitionNode partition when Refusal(partition, partition.Id, partition.Secret, sender) is { } refusal:
                sender.Tell(refusal);
                break;
            case StopNode stop:
                Stop(stop, sender);
                break;
            case ClientConnection.Gone:
                _to.Replica?.Tell(message, sender);
                break;
            case IClientMessage when _to.Replica is not null:
                _to.Replica.Tell(message, sender);
                break;
            case IClientMessage:
                AnswerWithoutReplica(message, sender);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    // The replica denies other clients. A node itself removes only members that are gone.
    private static bool IsOperator(IActorRef sender) => IConnection.PrincipalOf(sender) is var principal
        && principal != Principal.Node
        && new AccessRules(NodeAccess.Of(Context.System).State, principal).Check(Requirement.Root, "") is null;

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

    // Fault injection needs the setting and the role root, or else the chaos secret. The gRPC endpoint has the secret
    // for its clients, so its user still needs the role. All this must work without a replica.
    private AdminReply? Refusal(IClientMessage order, long id, string? secret, IActorRef sender)
    {
        var (access, principal) = (NodeAccess.Of(Context.System), IConnection.PrincipalOf(sender));
        var hasSecret = _settings.ChaosSecret.Length > 0 && secret is not null
            && CryptographicOperations.FixedTimeEquals(
                Encoding.UTF8.GetBytes(secret), Encoding.UTF8.GetBytes(_settings.ChaosSecret));
        if (hasSecret && principal.Kind != PrincipalKind.GrpcEndpoint) return null;
        if (!hasSecret && !_settings.Chaos)
            return new AdminReply(id, false, "fault injection is disabled on this node (recoverkv.chaos = off)");
        if (!hasSecret && !access.IsLoaded) return new AdminReply(id, false, OutOfService);
        var denial = new AccessRules(access.State, principal).Check(Requirements.Of(order), ActionText.Of(order));
        if (denial is not null)
            access.Audit.Replied(principal, IConnection.OriginOf(sender), denial.Error, denial.Text);
        else if (access.State.IsEnabled) access.Audit.Administered(principal, ActionText.Of(order));
        return denial?.ToAdminReply(id);
    }

    private void Stop(StopNode stop, IActorRef sender)
    {
        if (!stop.Clean)
        {
            _host.Crash();
            return;
        }

        if (_to.Replica is null)
        {
            sender.Tell(new AdminReply(stop.Id, false, OutOfService));
            return;
        }

        _to.Replica.Tell(ReplicaActor.Leave.Instance);
        sender.Tell(new AdminReply(stop.Id, true));
    }

    private string OutOfService => _hasFailed
        ? "the replica has stopped, and is out of service until it has restarted (see the node's log)"
        : NodeStatus.Starting;

    private void AnswerWithoutReplica(object message, IActorRef sender)
    {
        var self = _settings.Self;
        var reply = message switch
        {
            MembershipRequest request => new MembershipReply(request.Id, MembershipStatus.NotSequencer, OutOfService),
            PoolRequest request => new PoolResult(PoolStatus.Retry, OutOfService).To(request),
            TransactionQuery query => new TransactionReply(query.Id, null),
            NodeStatusRequest request => new NodeStatus(
                request.Id, self.Node.Name, self.Host, self.Port, Environment.ProcessId, NodeMode.Zombie, 0, false,
                null, 0, 0, 0, 0, OutOfService),
            PartitionNode partition => new AdminReply(partition.Id, false, OutOfService),
            CheckpointNode checkpoint => new AdminReply(checkpoint.Id, false, OutOfService),
            _ => RequestRefusal.NotAlive.To(message),
        };
        if (reply is not null) sender.Tell(reply);
    }
}
