using Akka.Actor;
using Akka.Discovery;
using RecoverKV.Actors.Network;

namespace RecoverKV.Actors.Pool;

/// <summary>The discovery method <c>list</c>: the addresses of <c>join</c> and <c>members</c>.</summary>
/// <remarks>Akka's own method for a list, <c>config</c>, cannot read IPv6 addresses.</remarks>
internal sealed class ListDiscovery(ExtendedActorSystem system) : ServiceDiscovery
{
    public override Task<Resolved> Lookup(Lookup lookup, TimeSpan resolveTimeout) => Task.FromResult(new Resolved(
        lookup.ServiceName,
        ListenerContext.Of(system)!.Settings.Pool.Contacts.Select(at => new ResolvedTarget(at.Host, at.Port))));
}
