using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using RecoverKV.Client.Akka.Serialization;
using RecoverKV.Client.Akka.Store;
using RecoverKV.Client.Connection;

namespace RecoverKV.Client.Akka;

/// <summary>
/// The entry point of the actor API: the configuration for talking to a node's store actor over Akka.Remote, and the
/// <see cref="global::Akka.Actor.Props"/> of a local store actor that fails over between nodes. The type is also the
/// key of the local actor in Akka.Hosting's registry.
/// </summary>
public sealed class RecoverKvStore
{
    private RecoverKvStore()
    {
    }

    /// <summary>
    /// The serializer of the messages, and a frame size that fits every reply. Use it as a fallback in an actor system
    /// that configures Akka.Remote or Akka.Cluster itself.
    /// </summary>
    /// <remarks>It raises <c>maximum-frame-size</c> to 64 MiB, unless the application sets it. Akka closes the
    /// connection when a larger reply arrives. Leave <c>akka.remote.use-passive-connections</c> on, because nodes reply
    /// over the application's connection.</remarks>
    public static Config SerializerConfig { get; } = ConfigurationFactory.ParseString($$"""
        akka.actor {
          serializers.recoverkv = "{{typeof(StoreSerializer).FullName}}, RecoverKV.Client.Akka"
          serialization-bindings {
            "{{typeof(StoreMessage).FullName}}, RecoverKV.Client.Akka" = recoverkv
          }
        }
        akka.remote.dot-netty.tcp.maximum-frame-size = {{FrameSizes.For(Contracts.ClientLimits.FrameBytesMost)}}b
        {{StoreSerializer.MaxRequestSetting}} = {{Contracts.ClientLimits.FrameBytes}}b
        """);

    /// <summary>
    /// All that an actor system needs to talk to the store actor of a node: <see cref="SerializerConfig"/>, and
    /// Akka.Remote on a free loopback port. Nodes reply over the connection that the application opened, so this also
    /// works from another machine.
    /// </summary>
    public static Config RemoteConfig { get; } = ConfigurationFactory.ParseString("""
        akka.actor.provider = remote
        akka.remote {
          # A node that restarts is back within about a second. Akka's default drops messages to it for five.
          retry-gate-closed-for = 500ms
          dot-netty.tcp {
            hostname = 127.0.0.1
            port = 0
          }
        }
        """).WithFallback(SerializerConfig);

    /// <summary>
    /// Returns <see cref="RemoteConfig"/> with mutual TLS, for <c>ActorSystem.Create</c>. The addresses of nodes then
    /// start with <c>akka.ssl.tcp://</c>.
    /// </summary>
    /// <param name="tls">The CA of the nodes, and the client's certificate and key. The files are read once.</param>
    /// <param name="config">The application's own settings, which take precedence, or null for none.</param>
    /// <exception cref="ArgumentException">A file is missing or cannot be used.</exception>
    public static ActorSystemSetup RemoteSetup(TlsOptions tls, Config? config = null)
    {
        ArgumentNullException.ThrowIfNull(tls);
        var all = (config ?? Config.Empty)
            .WithFallback(ConfigurationFactory.ParseString("akka.remote.dot-netty.tcp.enable-ssl = on"))
            .WithFallback(RemoteConfig);
        return ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(all), RemoteTls.SetupFor(tls));
    }

    /// <summary>
    /// Returns the props of a local store actor with its own <see cref="RecoverKvClient"/>. The actor connects in the
    /// background, fails over between nodes, and closes the client when it stops. It needs no configuration.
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
            () => new ClientSource(points, options, followsNewCluster: false), new StoreLimits());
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
}
