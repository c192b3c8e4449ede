using System.Globalization;
using Akka.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Configuration;

/// <summary>
/// The configuration of a node's actor system. What differs from Akka's defaults is here, with its reason; a user's
/// own <c>akka.*</c> keys override it.
/// </summary>
internal static class AkkaConfig
{
    /// <summary>The dispatcher of the journal, whose calls block a thread while the disk works.</summary>
    public const string JournalDispatcher = "akka.persistence.dispatchers.recoverkv-journal";

    /// <summary>The dispatcher of checkpoints, whose calls block a thread for long.</summary>
    public const string StoreDispatcher = "akka.persistence.dispatchers.recoverkv-store";

    /// <summary>The serial executor that the gateway, the sequencer, the replica and Akka.Remote share.</summary>
    internal const string StrandDispatcher = "akka.actor.recoverkv-strand";

    /// <summary>The journal's plugin.</summary>
    public const string JournalPlugin = "akka.persistence.journal.sql";

    /// <summary>How long SQLite waits for a lock that another connection holds. Nobody but the journal writes, so
    /// that waiting is rare; what waited in vain is tried again.</summary>
    public static readonly TimeSpan BusyTimeout = TimeSpan.FromSeconds(1);

    // The gateway and the replica share the router, so no override may put them on different threads.
    private const string SharedStrand = $$"""
        {{StrandDispatcher}} {
          type = Dispatcher
          executor = "RecoverKV.Actors.Threading.StrandConfigurator, RecoverKV.Actors"
        }
        akka.actor.deployment."/gateway".dispatcher = {{StrandDispatcher}}
        akka.actor.deployment."/node/replica".dispatcher = {{StrandDispatcher}}
        """;

    /// <summary>The complete configuration; Akka's own defaults come below it.</summary>
    public static Config Of(NodeSettings settings) => ConfigurationFactory.ParseString(SharedStrand)
        .WithFallback(settings.AkkaOverrides)
        .WithFallback(ConfigurationFactory.ParseString(General(settings)))
        .WithFallback(ConfigurationFactory.ParseString(Serialization))
        .WithFallback(ConfigurationFactory.ParseString(Remote(settings)))
        .WithFallback(Embedded("Network.network.conf"))
        .WithFallback(Embedded("Pool.discovery.conf"))
        .WithFallback(Embedded("Storage.storage.conf"));

    /// <summary>The configuration of a key space's actor system, which has no remoting and no threads of its
    /// own.</summary>
    internal static Config OfSpace(NodeSettings settings) => ConfigurationFactory.ParseString($$"""
        {{General(settings)}}
        akka.scheduler.implementation = "RecoverKV.Actors.Timers.SharedScheduler, RecoverKV.Actors"
        akka.actor.recoverkv-strand.time-sliced = on
        {{JournalDispatcher}}.borrows-thread = on
        {{StoreDispatcher}}.borrows-thread = on
        # A time slice ends only between two runs of a mailbox.
        akka.actor.recoverkv-strand.throughput = 4
        # Akka chooses this mailbox anyway, but without its name it merges the whole configuration to size the stash.
        akka.actor.deployment."/node/replica".mailbox = akka.actor.mailbox.unbounded-deque-based
        """).WithFallback(SpaceDefaults);

    private static Config SpaceDefaults => field ??= ConfigurationFactory.ParseString(Serialization)
        .WithFallback(Embedded("Network.network.conf")).WithFallback(Embedded("Storage.storage.conf"));

    /// <summary>The configuration of the pool's actor system, which is a node's with Akka.Cluster and another
    /// transport. Of the user's own keys, it takes those of <c>akka.cluster</c>.</summary>
    internal static Config OfPool(NodeSettings settings, IEnumerable<string> roles) => ConfigurationFactory
        .ParseString($$"""
            # The node decides which pool it joins and who is downed.
            akka.cluster {
              seed-nodes = []
              roles = [{{string.Join(", ", roles.Select(role => $"\"{role}\""))}}]
              downing-provider-class = ""
              run-coordinated-shutdown-when-down = off
            }
            # The node logs the changes of the pool itself.
            akka.loglevel = {{(settings.LogLevel == "DEBUG" ? "DEBUG" : "OFF")}}
            """)
        .WithFallback(settings.AkkaOverrides.HasPath("akka.cluster")
            ? settings.AkkaOverrides.GetValue("akka.cluster").AtKey("cluster").Root.AtKey("akka")
            : Config.Empty)
        .WithFallback(Embedded("Pool.pool.conf"))
        .WithFallback(ConfigurationFactory.ParseString(General(settings)))
        .WithFallback(ConfigurationFactory.ParseString(Serialization))
        .WithFallback(ConfigurationFactory.ParseString(Remote(settings)))
        .WithFallback(Embedded("Network.network.conf"));

    private static string General(NodeSettings settings) => $$"""
        akka {
          loglevel = {{settings.LogLevel}}
          loggers = ["{{NameOf(typeof(StderrLogger))}}"]
          # Akka's logger of the start and the end; its own writes to stdout, which belongs to the program.
          stdout-logger-class = "{{NameOf(typeof(StderrStartLogger))}}"
          stdout-loglevel = {{settings.LogLevel}}
          # Actors that messages of clients and peers pass through.
          actor.deployment {
            /gateway {
              dispatcher = {{StrandDispatcher}}
            }
            /node {
              dispatcher = {{StrandDispatcher}}
            }
            /node/replica {
              dispatcher = {{StrandDispatcher}}
            }
          }
          # Akka's own scheduler would wake an idle node at a fixed rate.
          scheduler.implementation = "RecoverKV.Actors.Timers.OnDemandScheduler, RecoverKV.Actors"
          # Messages to a node that is down are what the protocol expects.
          log-dead-letters = off
          log-dead-letters-during-shutdown = off
          # The host decides when the process ends, and with which exit code.
          coordinated-shutdown {
            exit-clr = off
            run-by-clr-shutdown-hook = off
            default-phase-timeout = 2s
            phases.actor-system-terminate.timeout = 5s
          }
        }
        """;

    /// <summary>Every message has a codec of its own, and nothing else is sent or taken. Those of Akka's serializers
    /// that build whatever type a sender names are replaced (<see cref="RefusingSerializer"/>); those that stay know
    /// a fixed set of types.</summary>
    private static readonly string Serialization = $$"""
        akka.actor {
          serializers {
            recoverkv-fact = "{{NameOf(typeof(FactSerializer))}}"
            recoverkv-peer = "{{NameOf(typeof(PeerSerializer))}}"
            json = "{{NameOf(typeof(RefusingSerializer))}}"
            proto = "{{NameOf(typeof(RefusingSerializer))}}"
            daemon-create = "{{NameOf(typeof(RefusingSerializer))}}"
          }
          serialization-bindings {
            "{{NameOf(typeof(Fact))}}" = recoverkv-fact
            "{{NameOf(typeof(PeerEnvelope))}}" = recoverkv-peer
          }
          serialization-settings {
            allow-unregistered-types = false
            json.id = 1
            proto.id = 2
            daemon-create.id = 3
          }
        }
        """;

    private static string Remote(NodeSettings settings) => $$"""
        akka.actor.provider = remote
        akka.remote {
          log-remote-lifecycle-events = off
          # Nobody stops actors of this node from outside or looks around in it (see PeerFilter.cs, too).
          untrusted-mode = on
          # No actor watches one of another node, so these timers would only wake an idle node.
          watch-failure-detector {
            heartbeat-interval = 1m
            unreachable-nodes-reaper-interval = 1m
          }
          # A peer that was down is tried again soon: its first heartbeat decides how fast it heals.
          retry-gate-closed-for = 100ms
          # Each side writes to a connection of its own. To share one goes wrong when both connect at once and one of
          # the two connections breaks: the other one is then no longer read, for as long as it lives.
          use-passive-connections = off
          # A cut that swallows packets leaves TCP waiting for minutes even after it has healed: give such a
          # connection up and make a new one. Losing its messages is what the protocol expects.
          transport-failure-detector {
            heartbeat-interval = 1s
            acceptable-heartbeat-pause = 2500ms
          }
          dot-netty.tcp {
            hostname = "{{settings.BindHost}}"
            port = {{Number(settings.BindPort)}}
            public-hostname = "{{settings.Self.Host}}"
            public-port = {{Number(settings.Self.Port)}}
            maximum-frame-size = {{Number(settings.FrameSize)}}b
            # What waits in the system's buffers delays what is written later, on this connection and, over a thin link,
            # on all.
            send-buffer-size = 262144b
            receive-buffer-size = 262144b
          }
        }
        """;

    // Other namespaces name their own classes in these files, so that this one does not depend on them.
    private static Config Embedded(string name) =>
        ConfigurationFactory.FromResource($"RecoverKV.Actors.{name}", typeof(AkkaConfig).Assembly);

    private static string NameOf(Type type) => $"{type.FullName}, {type.Assembly.GetName().Name}";

    private static string Number(int number) => number.ToString(CultureInfo.InvariantCulture);
}
