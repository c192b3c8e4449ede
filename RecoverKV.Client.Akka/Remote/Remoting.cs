using Akka.Actor;
using Akka.Configuration;
using Akka.Remote;
using RecoverKV.Client.Akka.Serialization;

namespace RecoverKV.Client.Akka.Remote;

/// <summary>
/// The actor system through which a <see cref="ClusterActor"/> reaches the nodes, and its one actor, which is the
/// sender of all requests. Akka.Remote has one frame size and one TLS setting for a protocol, so with the application's
/// system, the nodes would dictate those of the application's own cluster.
/// </summary>
internal static class Remoting
{
    private static readonly Config Settings = ConfigurationFactory.ParseString("""
        akka {
          # The cluster actor reports what lasts.
          loglevel = OFF
          stdout-loglevel = OFF
          loggers = []
          log-dead-letters = off
          scheduler.tick-duration = 50ms
          coordinated-shutdown.run-by-clr-shutdown-hook = off
          remote {
            # After a partition, a new connection works sooner than TCP's retransmission.
            transport-failure-detector.acceptable-heartbeat-pause = 20s
            dot-netty.tcp.connection-timeout = 5s
            flush-wait-on-shutdown = 200ms
          }
        }
        """);

    /// <summary>Starts the system. Its actor gives the owner all replies, and the failures of connections.</summary>
    internal static Task<Started> StartAsync(IActorRef owner, TlsOptions? tls, Config application)
    {
        var config = application.GetByteSize(StoreSerializer.MaxRequestSetting, null) is { } bytes
            ? Settings.WithFallback($"{StoreSerializer.MaxRequestSetting} = {bytes}b")
            : Settings;
        // Creating a system blocks while its first actors start, and they need the thread pool.
        return Task.Factory.StartNew(
            () =>
            {
                var system = ActorSystem.Create("client", RecoverKvStore.SetupOf(tls, config));
                var actor = system.ActorOf(Props.Create(() => new Relay(owner)), "store");
                system.EventStream.Subscribe(actor, typeof(DisassociatedEvent));
                system.EventStream.Subscribe(actor, typeof(TransportEvent));
                return new Started(system, actor);
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    /// <summary>The system runs.</summary>
    internal sealed record Started(ActorSystem System, IActorRef Sender) : INoSerializationVerificationNeeded;

    /// <summary>A message from a node, or an event about its connection.</summary>
    internal sealed record Received(object Message, IActorRef From) : INoSerializationVerificationNeeded;

    private sealed class Relay(IActorRef owner) : UntypedActor
    {
        protected override void OnReceive(object message) => owner.Tell(new Received(message, Sender));
    }
}
