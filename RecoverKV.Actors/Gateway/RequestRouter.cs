using Akka.Actor;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Requests;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Gateway;

/// <summary>
/// Admits requests, and sends writes to the sequencer while this node has one, and everything else to the replica. It
/// responds itself while the replica is out of service. The gateway calls it for clients, and the replica for forwarded
/// requests, which saves those a hop. Both run on one serial executor, and the router outlasts their restarts.
/// </summary>
internal sealed class RequestRouter
{
    private const string Failed =
        "the replica has stopped, and is out of service until it has restarted (see the node's log)";

    private readonly ActorSystem _system;
    private readonly Member _self;
    private readonly NodeHost _host;
    private readonly PoolGate _pool;
    private readonly FaultInjection _faults;

    // Null once the cluster is known to need no such set-up.
    private InitialRoot? _initialRoot;
    private bool _hasFailed;

    /// <summary>Starts the gateway.</summary>
    public RequestRouter(NodeSettings settings, ActorSystem system)
    {
        (_system, _self, _host, _initialRoot) = (system, settings.Self, NodeHost.Of(system), InitialRoot.Of(settings));
        (_pool, _faults) = (new PoolGate(_host, this, system), new FaultInjection(settings, this, system));
        Gateway = system.ActorOf(Props.Create(() => new GatewayActor(this)), GatewayActor.Name);
        Admission = new SpaceAdmission(_host.Space, settings.Memory.Cap(Use.WaitingWrites), system, Gateway, Dispatch);
    }

    public IActorRef Gateway { get; }

    public SpaceAdmission Admission { get; }

    /// <summary>Null until the replica has recovered.</summary>
    public IActorRef? Replica { get; set; }

    public IActorRef? Sequencer { get; private set; }

    public RequestRefusal OutOfService =>
        RequestRefusal.NotAlive with { Text = _hasFailed ? Failed : NodeStatus.Starting };

    // Whether it serves only nodes, because the first users are being set up.
    private bool IsClosed
    {
        get
        {
            if (_initialRoot is not null && _initialRoot.NextStep(NodeAccess.Of(_system).State) is null)
                _initialRoot = null;
            return _initialRoot is not null || !_host.Space.IsOpen;
        }
    }

    public void Route(IClientMessage request, IActorRef sender)
    {
        if (!Admission.TryQueue(request, sender)) Dispatch(request, sender);
    }

    public void Resume(PoolGate.Checked write, IActorRef sender) => _pool.Resume(write, sender);

    public void UseSequencer(IActorRef? sequencer)
    {
        Admission.SetBacklog(false);
        // A sequencer that has resigned first redirects every write that was sent to it.
        Sequencer?.Tell(PoisonPill.Instance);
        Sequencer = sequencer;
    }

    public void ReplicaStopped(bool hasFailed)
    {
        Admission.SetBacklog(false);
        (Replica, Sequencer, _hasFailed) = (null, null, hasFailed);
    }

    private void Dispatch(IClientMessage message, IActorRef sender)
    {
        switch (message)
        {
            case Forwarded or ForwardedWrites when IConnection.PrincipalOf(sender) != Principal.Node:
                sender.Tell(new Unsupported(ClientCodec.ManifestOf(message)));
                break;
            case ForwardedWrites all when Sequencer is not null && !IsClosed && !_pool.MustCheck(all)
                && Admission.TryPass(all):
                Sequencer.Tell(message, sender);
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
            case WriteBatch batch when Sequencer is not null && _pool.MustCheck(batch):
                _pool.Check(batch, sender);
                break;
            case WriteBatch when Sequencer is not null:
                Sequencer.Tell(message, sender);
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
                if (Replica is null) AnswerWithoutReplica(message, sender);
                else Replica.Tell(message, sender);
                break;
        }
    }

    private void AnswerWithoutReplica(IClientMessage message, IActorRef sender)
    {
        var reply = message is NodeStatusRequest request
            ? new NodeStatus(
                request.Id, _self.Node.Name, _self.Host, _self.Port, Environment.ProcessId, NodeMode.Zombie, 0, false,
                null, 0, 0, 0, 0, OutOfService.Text)
            : message.Refusal(OutOfService);
        if (reply is not null) sender.Tell(reply);
    }
}
