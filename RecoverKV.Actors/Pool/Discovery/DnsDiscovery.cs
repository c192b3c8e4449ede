using Akka.Actor;
using Akka.Discovery;
using RecoverKV.Actors.Network;

namespace RecoverKV.Actors.Pool;

/// <summary>The discovery method <c>dns</c>: every IPv4 and IPv6 address of a host name.</summary>
internal sealed class DnsDiscovery(ExtendedActorSystem system) : ServiceDiscovery
{
    public override async Task<Resolved> Lookup(Lookup lookup, TimeSpan resolveTimeout)
    {
        using var limit = new CancellationTokenSource(resolveTimeout);
        var addresses = await ListenerContext.Of(system)!.Resolver.ResolveAsync(lookup.ServiceName, limit.Token)
            .ConfigureAwait(false);
        return new Resolved(lookup.ServiceName, addresses.Select(ip => new ResolvedTarget($"{ip}", address: ip)));
    }
}
