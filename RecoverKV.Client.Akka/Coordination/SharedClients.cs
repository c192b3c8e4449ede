using System.Collections.Concurrent;
using Akka.Actor;
using Akka.DependencyInjection;
using Akka.Event;
using RecoverKV.Client.Akka.Hosting;
using RecoverKV.Client.Health;

namespace RecoverKV.Client.Akka.Coordination;

/// <summary>
/// The clients of an actor system's leases and discovery, and the states of its integrations. Cluster sharding has a
/// lease for each shard, so leases with the same settings share one client, which renews them in batches, and one
/// state. Both end when the system terminates.
/// </summary>
internal sealed class SharedClients(ActorSystem system) : IExtension
{
    private readonly ConcurrentDictionary<(string, RecoverKvClientOptions), Lazy<ClientSource>> _clients = new();
    private readonly ConcurrentDictionary<(string, ClientSource), Lazy<PartState>> _states = new();
    private readonly ConcurrentDictionary<Task, TimeSpan> _releases = new();

    /// <summary>With Akka.Hosting those of the host, so that the health check of its client reports them too.</summary>
    internal PartRegistry Parts { get; } =
        system.Settings.Setup.Get<DependencyResolverSetup>().GetOrElse(null!)?.DependencyResolver
            .GetService<PartRegistry>() ?? new();

    internal static SharedClients Of(ActorSystem system) => system.WithExtension<SharedClients, Provider>();

    internal ClientSource Get(IReadOnlyList<string> endpoints, RecoverKvClientOptions options) =>
        _clients.GetOrAdd((string.Join(',', endpoints), options), key => new(() =>
        {
            var client = new ClientSource(endpoints, options, followsNewCluster: true, onDemand: true);
            system.RegisterOnTermination(() =>
            {
                // The process may exit as soon as this returns, and Akka offers no asynchronous callback.
                if (_releases.ToArray() is [_, ..] open)
                    Task.WaitAny([Task.WhenAll(open.Select(each => each.Key))], open.Max(each => each.Value));
                _ = client.DisposeAsync().AsTask();
            });
            return client;
        })).Value;

    /// <summary>Lets a release finish before the system's termination closes the clients. Otherwise the next owner
    /// would wait for the lease to expire.</summary>
    internal void KeepOpenFor(Task release, TimeSpan limit)
    {
        _releases[release] = limit;
        _ = release.ContinueWith(ended => _releases.TryRemove(ended, out _), TaskScheduler.Default);
    }

    /// <summary>The state of an integration that has one of these clients.</summary>
    internal PartState StateOf(string name, ClientSource client) => _states.GetOrAdd((name, client), key => new(() =>
    {
        var state = NewState(name, () => client.Problem);
        _ = system.WhenTerminated.ContinueWith(_ => state.Dispose(), TaskScheduler.Default);
        return state;
    })).Value;

    /// <summary>A state that the health check reports and the system's log follows.</summary>
    internal PartState NewState(string name, Func<string?> problem) =>
        new(Parts, name, problem, new AkkaLog(Logging.GetLogger(system, "RecoverKV")).StateChanged);

    private sealed class Provider : ExtensionIdProvider<SharedClients>
    {
        public override SharedClients CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
