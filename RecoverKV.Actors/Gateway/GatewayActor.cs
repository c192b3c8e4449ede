using Akka.Actor;
using Akka.Event;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Gateway;

/// <summary>The one actor of a node that clients talk to. It passes their requests to the <see cref="RequestRouter"/>,
/// and keeps that informed about the replica and the sequencer, which respond to the clients directly.</summary>
internal sealed class GatewayActor(RequestRouter router) : UntypedActor
{
    public const string Name = "gateway";

    /// <summary>From the replica, once it has recovered.</summary>
    public sealed record UseReplica(IActorRef Replica);

    /// <summary>From the replica: where writes go from now on; null if this node no longer has a sequencer.</summary>
    public sealed record UseSequencer(IActorRef? Sequencer);

    /// <summary>From the replica: it is about to restart although nothing has failed, as when it joins.</summary>
    public sealed record PlannedRestart(IActorRef Supervisor);

    /// <summary>From the sequencer: whether a full batch of writes is waiting.</summary>
    public sealed record Backlog(bool IsPresent);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case IClientMessage request: router.Route(request, Sender); break;
            case SpaceAdmission.Turn turn: router.Admission.Release(turn); break;
            case SpaceAdmission.Served served: router.Admission.Charge(served); break;
            case PeerDisconnected or ClientConnection.Gone: router.Replica?.Forward(message); break;
            case UseSequencer next: router.UseSequencer(next.Sequencer); break;
            case UseReplica next: router.ReplicaStarted(Context.Watch(next.Replica)); break;
            case PlannedRestart planned: router.RestartPlanned(planned.Supervisor); break;
            case Terminated terminated when terminated.ActorRef.Equals(router.Replica): router.ReplicaStopped(); break;
            case Backlog backlog:
                if (Sender.Equals(router.Sequencer)) router.Admission.SetBacklog(backlog.IsPresent);
                break;
            default: Unhandled(message); break;
        }
    }

    protected override void PreRestart(Exception reason, object message)
    {
        new FrontErrors(Context.GetLogger().Write).Report($"the routing of {message?.GetType().Name}", reason);
        base.PreRestart(reason, message);
    }
}
