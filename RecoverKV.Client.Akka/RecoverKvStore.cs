using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using RecoverKV.Client.Akka.Remote;
using RecoverKV.Client.Akka.Serialization;
using RecoverKV.Client.Akka.Store;
using RecoverKV.Client.Connection;

namespace RecoverKV.Client.Akka;

/// <summary>
/// The entry point of the actor API: the <see cref="global::Akka.Actor.Props"/> of the two actors that stand for a
/// cluster in an application, and the configuration for selecting a node's store actor directly. The type is also the
/// key of either actor in Akka.Hosting's registry.
/// </summary>
public sealed class RecoverKvStore
{
    /// <summary>The name of the actor system behind a node's actor port.</summary>
    internal const string NodeSystem = "recoverkv";

    private RecoverKvStore()
    {
    }

    /// <summary>
    /// The serializer of the messages, and a frame size that fits every reply. Use it as a fallback in an actor system
    /// that configures Akka.Remote or Akka.Cluster itself, and selects a node's store actor directly.
    /// </summary>
    /// <remarks>It raises <c>maximum-frame-size</c> to 64 MiB for all connections of the actor system, and logs that,
    /// unless the application sets it. Akka closes the connection when a larger reply arrives.
    /// <see cref="RemoteProps"/> needs no such change. Leave <c>akka.remote.use-passive-connections</c> on, because
    /// nodes reply over the application's connection.</remarks>
    public static Config SerializerConfig { get; } = ConfigurationFactory.ParseString($$"""
        akka.actor {
          serializers.recoverkv = "{{typeof(StoreSerializer).FullName}}, RecoverKV.Client.Akka"
          serialization-bindings {
            "{{typeof(StoreMessage).FullName}}, RecoverKV.Client.Akka" = recoverkv
          }
        }
        akka.remote.dot-netty.tcp.maximum-frame-size = {{FrameSizes.OfClients}}b
        {{StoreSerializer.MaxRequestSetting}} = {{Contracts.ClientLimits.FrameBytes}}b
        """);

    /// <summary>
    /// All that an actor system needs to select the store actor of a node: <see cref="SerializerConfig"/>, and
    /// Akka.Remote with the transport of this library. Nodes reply over the connection that the application opened, so
    /// it listens only if the application sets a <c>hostname</c> or a <c>port</c>.
    /// </summary>
    public static Config RemoteConfig { get; } = ConfigurationFactory.ParseString($$"""
        akka.actor.provider = remote
        akka.remote {
          # A node that restarts is back within about a second. Akka's default drops messages to it for five.
          retry-gate-closed-for = 500ms
          dot-netty.tcp {
            transport-class = "{{typeof(StoreTransport).FullName}}, RecoverKV.Client.Akka"
            port = 0
          }
        }
        """).WithFallback(SerializerConfig);

    /// <summary>
    /// Returns <see cref="RemoteConfig"/> with mutual TLS, for <c>ActorSystem.Create</c>. The addresses of nodes then
    /// start with <c>akka.ssl.tcp://</c>. A rejected certificate is logged as an error.
    /// </summary>
    /// <param name="tls">The CA of the nodes, and the client's certificate and key. Each new connection reads the
    /// files.</param>
    /// <param name="config">The application's own settings, which take precedence, or null for none.</param>
    /// <exception cref="ArgumentException">A file is missing or cannot be used.</exception>
    public static ActorSystemSetup RemoteSetup(TlsOptions tls, Config? config = null)
    {
        ArgumentNullException.ThrowIfNull(tls);
        Check(tls);
        return SetupOf(tls, config ?? Config.Empty);
    }

    /// <summary>
    /// Returns the props of an actor that stands for the cluster. It sends requests to the nodes' store actors over
    /// Akka.Remote, learns of the other nodes, fails over between them, and resumes watches. Each write takes effect at
    /// most once. The application's actor system needs no configuration, and its own remoting is not affected.
    /// </summary>
    /// <param name="addresses">The store actors of one or more nodes, such as
    /// <c>akka.tcp://recoverkv@kv1:14071/user/store</c>.</param>
    /// <param name="tls">The CA, certificate and key for addresses that start with <c>akka.ssl.tcp://</c>.</param>
    /// <param name="deadline">The time after which a request fails. The default is 10 seconds.</param>
    /// <exception cref="ArgumentException">An argument is invalid.</exception>
    public static Props RemoteProps(IEnumerable<string> addresses, TlsOptions? tls = null, TimeSpan? deadline = null)
    {
        ArgumentNullException.ThrowIfNull(addresses);
        var limit = deadline ?? new RecoverKvClientOptions().Deadline;
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(limit, TimeSpan.Zero, nameof(deadline));
        if (tls is not null) Check(tls);
        var start = $"akka.{(tls is null ? "" : "ssl.")}tcp://{NodeSystem}@";
        var paths = addresses.Select(Parse).DistinctBy(path => $"{path}".ToUpperInvariant()).ToList();
        if (paths.DistinctBy(path => path.ToStringWithoutAddress()).Count() != 1)
            throw new ArgumentException("Expected one or more addresses of the same key space.", nameof(addresses));
        return global::Akka.Actor.Props.Create(() => new ClusterActor(paths, tls, limit)).WithDeploy(Deploy.Local);

        ActorPath Parse(string address) =>
            address?.Trim() is { } text && text.StartsWith(start, StringComparison.Ordinal)
            && ActorPath.TryParse(text, out var path)
            && path is { Address.Port: > 0, Elements: ["user", "store"] or ["user", "spaces", _] }
                ? path
                : throw new ArgumentException(
                    $"\"{address}\": with{(tls is null ? "out" : "")} TLS, expected {start}HOST:PORT/user/store, or "
                    + "/user/spaces/NAME.", nameof(addresses));
    }

    /// <summary>
    /// Returns the props of a local store actor with its own <see cref="RecoverKvClient"/>. The actor connects in the
    /// background, fails over, follows a restore, and closes the client when it stops. It needs no configuration.
    /// </summary>
    /// <param name="contactPoints">One or more nodes, each as <c>host:port</c> of its native port.</param>
    /// <param name="options">Timeouts, TLS settings and credentials, or null for the defaults.</param>
    /// <exception cref="ArgumentException">A contact point or an option is invalid.</exception>
    public static Props Props(IEnumerable<string> contactPoints, RecoverKvClientOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(contactPoints);
        string[] points = [.. contactPoints];
        options ??= new RecoverKvClientOptions();
        options.Validate(ContactPoint.ParseAll(points));
        return StoreActor.PropsFor(
            () => new ClientSource(points, options, followsNewCluster: true), new StoreLimits());
    }

    /// <summary>Returns the props of a local store actor with its own client for a connection string.</summary>
    /// <exception cref="ArgumentException">An argument is invalid.</exception>
    [OverloadResolutionPriority(-1)]
    public static Props Props(string connectionString, RecoverKvClientOptions? options = null)
    {
        var (points, all) = ConnectionStrings.Parse(connectionString, options);
        return Props(points, all);
    }

    /// <summary>Returns the props of a local store actor that uses <paramref name="client"/> and does not dispose it.
    /// </summary>
    public static Props Props(RecoverKvClient client)
    {
        ArgumentNullException.ThrowIfNull(client);
        return StoreActor.PropsFor(() => new ClientSource(client), new StoreLimits());
    }

    internal static ActorSystemSetup SetupOf(TlsOptions? tls, Config config)
    {
        var setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config.WithFallback(RemoteConfig)));
        return tls is null ? setup : setup.And(new TlsSetup(tls));
    }

    private static void Check(TlsOptions tls)
    {
        new RecoverKvClientOptions { Tls = tls }.Validate();
        if (string.IsNullOrEmpty(tls.Certificate))
            throw new ArgumentException("The actor API uses mutual TLS: set Certificate and Key.", nameof(tls));
    }
}
