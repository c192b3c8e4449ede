using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Serialization;
using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.Threading;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Akka.Serialization;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.ActorApi;

/// <summary>The actor system behind the port of the actor API. It has <see cref="SpaceStores"/>. The node's
/// <c>akka</c> settings do not apply to it.</summary>
internal sealed class EndpointSystem
{
    public const string Name = RecoverKvStore.NodeSystem;
    public const string StoreName = "store";

    private EndpointSystem(ActorSystem system, ClientConnections connections) =>
        (System, Connections) = (system, connections);

    public ActorSystem System { get; }

    public ClientConnections Connections { get; }

    /// <summary>Whether the system is terminating or has terminated.</summary>
    public bool HasEnded => Connections.IsClosed;

    /// <summary>Starts the system and its store actor.</summary>
    /// <param name="node">The node.</param>
    /// <param name="address">The address of the system, without Akka's protocol prefix.</param>
    /// <param name="warnings">Receives the system's log.</param>
    /// <param name="errors">Receives the exceptions of its actors.</param>
    public static async Task<EndpointSystem> StartAsync(
        NodeStore node, Address address, RateLimitedLog warnings, FrontErrors errors)
    {
        var (settings, metrics) = (node.Settings, node.Metrics);
        var connections = new ClientConnections(
            address, FrameSizes.For(settings.FrameSize), warnings, metrics,
            settings.Memory.Cap(Use.NativeResponses) / 3, settings.Memory.Pool)
        {
            Errors = errors,
            Users = new(settings.ActorApi is { Tls: true, User: "" } ? null : Principal.Named(settings.ActorApi.User)),
        };
        var setup = ActorSystemSetup.Create(
            BootstrapSetup.Create().WithConfig(ConfigOf(connections.FrameSize)),
            SerializationSetup.Create(InboundGuard.ReplaceSerializers), connections);
        // Creating a system blocks while its first actors start, and they need the thread pool.
        var system = await Task.Factory.StartNew(
            () => ActorSystem.Create(Name, setup), CancellationToken.None, TaskCreationOptions.LongRunning,
            TaskScheduler.Default);
        var stores = system.ActorOf(SpaceStores.PropsFor(node, connections.Users), SpaceStores.Name);
        system.ActorOf(SpaceStores.PropsOfDefault(stores), StoreName);
        return new EndpointSystem(system, connections);
    }

    /// <summary>Answers the requests in flight with failures, and terminates the system.</summary>
    public async Task StopAsync()
    {
        await Task.WhenAny(System.Terminate(), Task.Delay(TimeSpan.FromSeconds(2)));
        Connections.Close();
    }

    private static Config ConfigOf(int frameSize) => ConfigurationFactory.ParseString($$"""
        akka {
          loglevel = WARNING
          loggers = ["{{NameOf(typeof(EndpointLogger))}}"]
          logger-startup-timeout = 1m
          stdout-loglevel = OFF
          log-dead-letters = off
          log-dead-letters-during-shutdown = off
          log-serializer-override-on-start = off
          # Only deadlines and heartbeats need the scheduler, and each tick wakes a thread.
          scheduler.tick-duration = 50ms
          # The process belongs to the replica.
          coordinated-shutdown {
            exit-clr = off
            run-by-clr-shutdown-hook = off
          }
          actor {
            provider = remote
            serialization-settings.allow-unregistered-types = false
            # Akka creates it before InboundGuard takes its place, and the native program cannot create Akka's own.
            serializers.json = "{{NameOf(typeof(RefusingSerializer))}}"
            serialization-settings.json.id = 1
            # Sockets and actors take turns on one thread, so the API cannot crowd the replica out of the thread pool.
            # Each actor empties its mailbox in its turn, on which ClientConnections relies to keep a flood in TCP.
            default-dispatcher {
              executor = "{{NameOf(typeof(StrandConfigurator))}}"
              throughput = 1000000
            }
          }
          remote {
            use-dispatcher = akka.actor.default-dispatcher
            log-remote-lifecycle-events = off
            untrusted-mode = on
            trusted-selection-paths = ["/user/{{StoreName}}", "/user/{{SpaceStores.Name}}", "/system/remote-watcher"]
            flush-wait-on-shutdown = 500ms
            retry-gate-closed-for = 500ms
            # ClientConnection detects silent clients. These detectors would quarantine a client that was only paused.
            transport-failure-detector.acceptable-heartbeat-pause = 1d
            watch-failure-detector.acceptable-heartbeat-pause = 1d
            # Akka remembers each address whose actor system was replaced, for five days by default.
            prune-quarantine-marker-after = 1m
            dot-netty.tcp {
              transport-class = "{{NameOf(typeof(EndpointTransport))}}"
              maximum-frame-size = {{frameSize}}b
            }
          }
        }
        """).WithFallback(RecoverKvStore.SerializerConfig);

    private static string NameOf(Type type) => $"{type.FullName}, {type.Assembly.GetName().Name}";
}
