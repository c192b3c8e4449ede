using Akka.Actor;
using RecoverKV.Actors.Requests;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Gateway;

/// <summary>The actors behind the gateway. It outlasts a restart of the gateway, because the replica announces each of
/// them only once.</summary>
internal sealed class GatewayRoutes
{
    private const string Failed =
        "the replica has stopped, and is out of service until it has restarted (see the node's log)";

    private IActorRef? _restartsUnder;
    private bool _hasFailed;

    public IActorRef? Replica { get; private set; }

    public IActorRef? Sequencer { get; private set; }

    public RequestRefusal OutOfService =>
        RequestRefusal.NotAlive with { Text = _hasFailed ? Failed : NodeStatus.Starting };

    public void UseSequencer(IActorRef? sequencer)
    {
        // Stopped from here, a sequencer that has resigned first redirects every write that was sent to it.
        Sequencer?.Tell(PoisonPill.Instance);
        Sequencer = sequencer;
    }

    public void ReplicaStarted(IActorRef replica) => (Replica, Sequencer, _restartsUnder) = (replica, null, null);

    public void RestartPlanned(IActorRef supervisor) => _restartsUnder = supervisor;

    public void ReplicaStopped()
    {
        (Replica, Sequencer, _hasFailed) = (null, null, _restartsUnder is null);
        // The supervisor's pause is for failures.
        _restartsUnder?.Tell(Akka.Pattern.BackoffSupervisor.StartChild.Instance);
    }
}
