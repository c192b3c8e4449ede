using System.Runtime.CompilerServices;
using Akka.Discovery;
using Akka.Hosting;
using RecoverKV.Client.Akka.Discovery;
using RecoverKV.Client.Connection;

namespace RecoverKV.Client.Akka.Hosting;

/// <summary>Makes RecoverKV the default method of Akka.Discovery, under the name <c>recoverkv</c>.</summary>
/// <remarks>The value of an instance's key is <c>HOST:PORT</c>. Lookups ignore the port name and the protocol. If
/// Akka.Management fails to bind an IPv6 address, give it a separate IPv4 bind host.</remarks>
public static class RecoverKvDiscoveryExtensions
{
    /// <summary>Looks up services in RecoverKV, and registers this process as an instance of one while its actor system
    /// runs. The application starts even if no node is running. With Akka.Management's cluster bootstrap, the start
    /// fails: use the overload with <c>singleCluster</c>, from RecoverKV.Client.Akka.Management.</summary>
    /// <param name="builder">The builder of the actor system.</param>
    /// <param name="contactPoints">The client ports of one or more nodes, each as <c>host:port</c>.</param>
    /// <param name="serviceName">The service, as the cluster bootstrap names it.</param>
    /// <param name="host">The host at which others reach this instance: Akka.Management's host name.</param>
    /// <param name="port">Its port: that of Akka.Management.</param>
    /// <param name="options">TLS settings, credentials and the key space, or null for the defaults.</param>
    /// <exception cref="ArgumentException">An argument is invalid.</exception>
    public static AkkaConfigurationBuilder WithRecoverKvDiscovery(
        this AkkaConfigurationBuilder builder, IEnumerable<string> contactPoints, string serviceName, string host,
        int port = 8558, RecoverKvClientOptions? options = null)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(serviceName);
        if (Uri.CheckHostName(host) == UriHostNameType.Unknown || host is "0.0.0.0" or "::" or "[::]")
            throw new ArgumentException($"\"{host}\" is not a host that other processes can reach.", nameof(host));
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(port);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(port, ushort.MaxValue);
        return builder.WithRecoverKvDiscovery(contactPoints, options).WithActors((system, _) =>
        {
            BootstrapChoice.Require(system);
            RecoverKvDiscovery.Of(system).Register(serviceName, host, port);
        });
    }

    /// <summary>Looks up services through a connection string, and registers this process as an instance.</summary>
    /// <exception cref="ArgumentException">An argument is invalid.</exception>
    [OverloadResolutionPriority(-1)]
    public static AkkaConfigurationBuilder WithRecoverKvDiscovery(
        this AkkaConfigurationBuilder builder, string connectionString, string serviceName, string host,
        int port = 8558, RecoverKvClientOptions? options = null)
    {
        var (points, all) = ConnectionStrings.Parse(connectionString, options);
        return builder.WithRecoverKvDiscovery(points, serviceName, host, port, all);
    }

    /// <summary>Looks up services through a connection string, without registering this process.</summary>
    /// <exception cref="ArgumentException">An argument is invalid.</exception>
    [OverloadResolutionPriority(-1)]
    public static AkkaConfigurationBuilder WithRecoverKvDiscovery(
        this AkkaConfigurationBuilder builder, string connectionString, RecoverKvClientOptions? options = null)
    {
        var (points, all) = ConnectionStrings.Parse(connectionString, options);
        return builder.WithRecoverKvDiscovery(points, all);
    }

    /// <summary>Looks up services in RecoverKV, without registering this process.</summary>
    /// <param name="builder">The builder of the actor system.</param>
    /// <param name="contactPoints">The client ports of one or more nodes, each as <c>host:port</c>.</param>
    /// <param name="options">TLS settings, credentials and the key space, or null for the defaults.</param>
    /// <exception cref="ArgumentException">A contact point or an option is invalid.</exception>
    public static AkkaConfigurationBuilder WithRecoverKvDiscovery(
        this AkkaConfigurationBuilder builder, IEnumerable<string> contactPoints,
        RecoverKvClientOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(contactPoints);
        string[] points = [.. contactPoints];
        options = (options ?? new()) with { DefersLoginFailure = true };
        options.Validate(ContactPoint.ParseAll(points));
        var hocon = $"""
            akka.discovery.method = {RecoverKvDiscovery.Method}
            akka.discovery.{RecoverKvDiscovery.Method}.class = "{typeof(RecoverKvDiscovery).AssemblyQualifiedName}"
            # Each registered port is one of Akka.Management, also if several instances share a host.
            akka.management.cluster.bootstrap.contact-point.filter-on-fallback-port = false
            """;
        return builder.AddSetup(new DiscoverySetup(points, options)).AddHocon(hocon, HoconAddMode.Prepend)
            .AddHocon(DiscoveryProvider.DefaultConfiguration(), HoconAddMode.Append);
    }
}
