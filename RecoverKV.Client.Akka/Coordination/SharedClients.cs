using System.Collections.Concurrent;
using Akka.Actor;

namespace RecoverKV.Client.Akka.Coordination;

/// <summary>
/// The clients of an actor system's leases. Cluster sharding has a lease for each shard, so leases with the same
/// settings share one client, which renews them in batches. The clients are closed when the system terminates.
/// </summary>
internal sealed class SharedClients(ActorSystem system) : IExtension
{
    private readonly ConcurrentDictionary<(string, RecoverKvClientOptions), ClientSource> _clients = new();

    internal static SharedClients Of(ActorSystem system) => system.WithExtension<SharedClients, Provider>();

    internal ClientSource Get(IReadOnlyList<string> endpoints, RecoverKvClientOptions options) =>
        _clients.GetOrAdd((string.Join(',', endpoints), options), _ =>
        {
            var client = new ClientSource(endpoints, options, followsNewCluster: true, onDemand: true);
            system.RegisterOnTermination(() => client.DisposeAsync().AsTask());
            return client;
        });

    private sealed class Provider : ExtensionIdProvider<SharedClients>
    {
        public override SharedClients CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
