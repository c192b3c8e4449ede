using Akka.Actor;
using Akka.Event;
using Akka.Pattern;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Gateway;

/// <summary>The one actor of a node that clients talk to. It passes their requests to the <see cref="RequestRouter"/>.
/// The sequencer and the replica respond to the clients directly.</summary>
internal sealed class GatewayActor(RequestRouter router) : UntypedActor
{
    public const string Name = "gateway";

    /// <summary>From the replica: it is about to restart although nothing has failed, as when it joins.</summary>
    public sealed record PlannedRestart(IActorRef Supervisor);

    /// <summary>From the sequencer: whether a full batch of writes is waiting.</summary>
    public sealed record Backlog(bool IsPresent);

    private sealed record StartReplica(IActorRef Supervisor);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case IClientMessage request: router.Route(request, Sender); break;
            case SpaceAdmission.Turn turn: router.Admission.Release(turn); break;
            case PoolGate.Checked write: router.Resume(write, Sender); break;
            case PeerDisconnected or ClientConnection.Gone: router.Replica?.Forward(message); break;
            case MailboxMarker marker: marker.Follow(router.Sequencer, router.Replica); break;
            case Backlog backlog:
                if (Sender.Equals(router.Sequencer)) router.Admission.SetBacklog(backlog.IsPresent);
                break;
            // The supervisor's pause is for failures, so it is cut short once the replica has stopped.
            case PlannedRestart(var supervisor): Context.WatchWith(Sender, new StartReplica(supervisor)); break;
            case StartReplica(var supervisor): supervisor.Tell(BackoffSupervisor.StartChild.Instance); break;
            default: Unhandled(message); break;
        }
    }

    protected override void PreRestart(Exception reason, object message)
    {
        new FrontErrors(Context.GetLogger().Write).Report($"the routing of {message?.GetType().Name}", reason);
        base.PreRestart(reason, message);
    }
}
