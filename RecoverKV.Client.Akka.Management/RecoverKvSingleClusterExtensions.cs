using System.Runtime.CompilerServices;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Management.Cluster.Bootstrap;
using RecoverKV.Client.Akka.Discovery;
using RecoverKV.Client.Akka.Management;
using RecoverKV.Client.Connection;

namespace RecoverKV.Client.Akka.Hosting;

/// <summary>Adds the option <c>singleCluster</c> to <see cref="RecoverKvDiscoveryExtensions"/>.</summary>
public static class RecoverKvSingleClusterExtensions
{
    /// <summary>Looks up services and registers this process, and can keep the service to one Akka cluster.</summary>
    /// <param name="builder">The builder of the actor system.</param>
    /// <param name="contactPoints">The client ports of one or more nodes, each as <c>host:port</c>.</param>
    /// <param name="serviceName">The service, as the cluster bootstrap names it.</param>
    /// <param name="host">Akka.Management's host name.</param>
    /// <param name="port">Its port.</param>
    /// <param name="singleCluster">Whether the cluster bootstrap founds a cluster only while no member holds the
    /// service's claim in RecoverKV. It replaces the join decider.</param>
    /// <param name="options">TLS settings, credentials and the key space, or null for the defaults.</param>
    /// <exception cref="ArgumentException">An argument is invalid.</exception>
    public static AkkaConfigurationBuilder WithRecoverKvDiscovery(
        this AkkaConfigurationBuilder builder, IEnumerable<string> contactPoints, string serviceName, string host,
        int port, bool singleCluster, RecoverKvClientOptions? options = null)
    {
        builder.WithRecoverKvDiscovery(contactPoints, serviceName, host, port, options).AddSetup(new BootstrapChoice());
        if (!singleCluster) return builder;
        const string setting = "akka.management.cluster.bootstrap.join-decider.class";
        var decider = typeof(ClaimJoinDecider).AssemblyQualifiedName;
        return builder.AddSetup(new ClusterClaim.ServiceSetup(serviceName))
            .AddHocon($"{setting} = \"{decider}\"", HoconAddMode.Prepend)
            .WithActors((system, _) =>
            {
                var inCode = system.Settings.Setup.Get<ClusterBootstrapSetup>().GetOrElse(new()).JoinDecider?.Class;
                if (system.Settings.Config.GetString(setting) != decider || inCode is not null)
                    throw new ConfigurationException("With singleCluster, no other join decider may be set.");
                ClusterClaim.Of(system);
            });
    }

    /// <summary>Looks up services through a connection string, registers this process, and can keep the service to
    /// one Akka cluster.</summary>
    /// <exception cref="ArgumentException">An argument is invalid.</exception>
    [OverloadResolutionPriority(-1)]
    public static AkkaConfigurationBuilder WithRecoverKvDiscovery(
        this AkkaConfigurationBuilder builder, string connectionString, string serviceName, string host, int port,
        bool singleCluster, RecoverKvClientOptions? options = null)
    {
        var (points, all) = ConnectionStrings.Parse(connectionString, options);
        return builder.WithRecoverKvDiscovery(points, serviceName, host, port, singleCluster, all);
    }
}
