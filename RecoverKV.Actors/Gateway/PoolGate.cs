using Akka.Actor;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Requests;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Gateway;

/// <summary>Passes the pool its commands, and refuses the membership changes that conflict with it.</summary>
internal sealed class PoolGate(NodeHost host, RequestRouter router, ActorSystem system)
{
    public const string PlacedByPool =
        "the pool places the replicas of a key space; its administrator can use `recoverkv space move`";

    public void Handle(PoolRequest request, IActorRef sender)
    {
        if (host.Spaces is { } spaces)
            spaces.HandleAsync(request, IConnection.PrincipalOf(sender), IConnection.OriginOf(sender)).PipeTo(sender);
        else if (host.Runtime.IsPlacedByPool)
            sender.Tell(request.Refusal(RequestRefusal.Denied("only a client of the default space manages the pool")));
        else sender.Tell(new Unsupported(ClientCodec.ManifestOf(request)));
    }

    public IClientMessage? Objection(MembershipRequest change, Principal principal)
    {
        // A node itself removes only members that are gone.
        if (principal == Principal.Node) return null;
        if (host.Runtime.IsPlacedByPool && change.Action is not (MembershipAction.List or MembershipAction.RaiseLimits))
            return change.Refusal(RequestRefusal.Denied(PlacedByPool));
        // The replica denies other clients.
        var isRoot = new AccessRules(NodeAccess.Of(system).State, principal).Check(Requirement.Root, "") is null;
        return isRoot && router.Sequencer is not null ? host.Spaces?.Check(change) : null;
    }
}
