using System.Security.Cryptography;
using System.Text;
using Akka.Actor;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Replica;
using RecoverKV.Actors.Requests;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Gateway;

/// <summary>Checks and carries out the requests to stop or partition a node. A crash needs no replica.</summary>
internal sealed class FaultInjection(NodeSettings settings, RequestRouter router, ActorSystem system)
{
    public void Handle(IClientMessage request, string? secret, IActorRef sender)
    {
        if (Check(request, secret, sender) is { } why) sender.Tell(request.Refusal(why));
        else if (request is StopNode { Clean: false }) NodeHost.Of(system).Crash();
        else if (router.Replica is null) sender.Tell(request.Refusal(router.OutOfService));
        else if (request is StopNode stop)
        {
            router.Replica.Tell(ReplicaActor.Leave.Instance);
            sender.Tell(new AdminReply(stop.Id, true));
        }
        else router.Replica.Tell(request, sender);
    }

    // It needs the setting and the role root, or else the chaos secret. The gRPC endpoint has the secret for its
    // clients, so its user still needs the role.
    private RequestRefusal? Check(IClientMessage request, string? secret, IActorRef sender)
    {
        var (access, principal) = (NodeAccess.Of(system), IConnection.PrincipalOf(sender));
        var hasSecret = settings.ChaosSecret.Length > 0 && secret is not null
            && CryptographicOperations.FixedTimeEquals(
                Encoding.UTF8.GetBytes(secret), Encoding.UTF8.GetBytes(settings.ChaosSecret));
        if (hasSecret && principal.Kind != PrincipalKind.GrpcEndpoint) return null;
        if (!hasSecret && !settings.Chaos)
            return RequestRefusal.Denied("fault injection is disabled on this node (recoverkv.chaos = off)");
        if (!hasSecret && !access.IsLoaded) return router.OutOfService;
        var denial = new AccessRules(access.State, principal).Check(request.Needs(), request.ActionText());
        if (denial is not null)
            access.Audit.Replied(principal, IConnection.OriginOf(sender), denial.Error, denial.Text);
        else if (access.State.IsEnabled) access.Audit.Administered(principal, request.ActionText());
        return denial?.AsRefusal();
    }
}
