using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RecoverKV.Client.Akka.Coordination;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Health;

namespace RecoverKV.Client.Akka.Hosting;

/// <summary>Adds RecoverKV to an actor system that Akka.Hosting starts.</summary>
public static class RecoverKvHostingExtensions
{
    /// <summary>
    /// Starts a local store actor that fails over between the nodes, and registers it under the key
    /// <see cref="RecoverKvStore"/>. The application starts even if no node is running. The actor connects in the
    /// background, and closes its client when the actor system terminates.
    /// </summary>
    /// <param name="builder">The builder of the actor system.</param>
    /// <param name="contactPoints">The client ports of one or more nodes, each as <c>host:port</c>.</param>
    /// <param name="options">Timeouts and TLS settings, or null for the defaults.</param>
    /// <exception cref="ArgumentException">A contact point or an option is invalid.</exception>
    public static AkkaConfigurationBuilder WithRecoverKv(
        this AkkaConfigurationBuilder builder, IEnumerable<string> contactPoints,
        RecoverKvClientOptions? options = null) =>
        builder.WithRecoverKv<RecoverKvStore>("recoverkv", contactPoints, options);

    /// <summary>Starts a local store actor under a key and a name of its own, for a further cluster.</summary>
    /// <typeparam name="TKey">The key of the actor in the <see cref="ActorRegistry"/>.</typeparam>
    /// <param name="builder">The builder of the actor system.</param>
    /// <param name="actorName">The name of the actor.</param>
    /// <param name="contactPoints">The client ports of one or more nodes, each as <c>host:port</c>.</param>
    /// <param name="options">Timeouts and TLS settings, or null for the defaults.</param>
    /// <exception cref="ArgumentException">A contact point or an option is invalid.</exception>
    public static AkkaConfigurationBuilder WithRecoverKv<TKey>(
        this AkkaConfigurationBuilder builder, string actorName, IEnumerable<string> contactPoints,
        RecoverKvClientOptions? options = null) =>
        Register<TKey>(builder, actorName, RecoverKvStore.Props(contactPoints, options));

    /// <summary>Starts the local store actor <see cref="RecoverKvStore"/> for a connection string.</summary>
    /// <exception cref="ArgumentException">An argument is invalid.</exception>
    [OverloadResolutionPriority(-1)]
    public static AkkaConfigurationBuilder WithRecoverKv(
        this AkkaConfigurationBuilder builder, string connectionString, RecoverKvClientOptions? options = null)
    {
        var (points, all) = ConnectionStrings.Parse(connectionString, options);
        return builder.WithRecoverKv(points, all);
    }

    /// <summary>Starts a local store actor under a key and a name of its own, for a connection string.</summary>
    /// <exception cref="ArgumentException">An argument is invalid.</exception>
    [OverloadResolutionPriority(-1)]
    public static AkkaConfigurationBuilder WithRecoverKv<TKey>(
        this AkkaConfigurationBuilder builder, string actorName, string connectionString,
        RecoverKvClientOptions? options = null)
    {
        var (points, all) = ConnectionStrings.Parse(connectionString, options);
        return builder.WithRecoverKv<TKey>(actorName, points, all);
    }

    /// <summary>Starts the actor of <see cref="RecoverKvStore.RemoteProps"/>, which stands for the cluster over
    /// Akka.Remote, and registers it under the key <see cref="RecoverKvStore"/>.</summary>
    /// <exception cref="ArgumentException">An argument is invalid.</exception>
    public static AkkaConfigurationBuilder WithRemoteRecoverKv(
        this AkkaConfigurationBuilder builder, IEnumerable<string> addresses, TlsOptions? tls = null,
        TimeSpan? deadline = null) =>
        builder.WithRemoteRecoverKv<RecoverKvStore>("recoverkv", addresses, tls, deadline);

    /// <summary>Starts that actor under a key and a name of its own, for a further cluster or key space.</summary>
    /// <exception cref="ArgumentException">An argument is invalid.</exception>
    public static AkkaConfigurationBuilder WithRemoteRecoverKv<TKey>(
        this AkkaConfigurationBuilder builder, string actorName, IEnumerable<string> addresses, TlsOptions? tls = null,
        TimeSpan? deadline = null) =>
        Register<TKey>(builder, actorName, RecoverKvStore.RemoteProps(addresses, tls, deadline));

    /// <summary>Configures the <see cref="RecoverKvLease"/> at <see cref="RecoverKvLease.ConfigPath"/>.</summary>
    public static AkkaConfigurationBuilder WithRecoverKvLease(
        this AkkaConfigurationBuilder builder, RecoverKvLeaseOption option)
    {
        ArgumentNullException.ThrowIfNull(option);
        option.Apply(builder);
        return builder;
    }

    /// <summary>Adds the health check <c>recoverkv-akka</c>. It passes while the store actors, the leases and the
    /// discovery work.</summary>
    /// <param name="builder">The builder of the actor system.</param>
    /// <param name="failureStatus">The status of a failed check. The default is unhealthy.</param>
    /// <param name="tags">Tags by which an endpoint can select the check.</param>
    public static AkkaConfigurationBuilder WithRecoverKvHealthCheck(
        this AkkaConfigurationBuilder builder, HealthStatus? failureStatus = null, IEnumerable<string>? tags = null) =>
        builder.WithHealthCheck(
            "recoverkv-akka",
            async (system, _, cancellation) =>
            {
                var (problems, all) =
                    await PartRegistry.CheckAsync([SharedClients.Of(system).Parts], cancellation).ConfigureAwait(false);
                var status = problems is null ? HealthStatus.Healthy : failureStatus ?? HealthStatus.Unhealthy;
                return new HealthCheckResult(status, problems, data: all);
            },
            failureStatus, tags);

    private static AkkaConfigurationBuilder Register<TKey>(
        AkkaConfigurationBuilder builder, string actorName, Props props)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(actorName);
        return builder.WithActors((system, registry) => registry.Register<TKey>(system.ActorOf(props, actorName)));
    }
}
