using Akka.Actor;
using Akka.Dispatch;
using Akka.Event;
using RecoverKV.Actors.Logs;

namespace RecoverKV.Actors.Configuration;

/// <summary>Passes the events of an actor system to its node's log, which is standard error by default. It never waits
/// for that log. Akka.Remote reports failed connections several times a second while a peer is down; those events are
/// left out unless the level is DEBUG.</summary>
internal sealed class StderrLogger : ReceiveActor, IRequiresMessageQueue<ILoggerMessageQueueSemantics>
{
    private readonly NodeLogger _log = NodeLogger.Of(Context.System);

    /// <summary>Called by Akka.</summary>
    public StderrLogger()
    {
        var level = Logging.LogLevelFor(Context.System.Settings.LogLevel);
        Receive<InitializeLogger>(_ => Sender.Tell(new LoggerInitialized()));
        Receive<LogEvent>(e =>
        {
            if (level == LogLevel.DebugLevel || !IsAboutConnections(e)) _log.Add(AkkaLog.EntryOf(e));
        });
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        // A node closes its own log, after its last event.
        if (_log == NodeLogger.Default) _log.Close();
    }

    /// <summary>A warning of Akka.Remote, or the error of a connection's actor that ended with the
    /// connection.</summary>
    internal static bool IsAboutConnections(LogEvent e) =>
        e is Warning && (IsRemoting(e.LogClass) || e.LogSource.StartsWith("remoting", StringComparison.Ordinal))
        || e is Error { Cause: AkkaException cause }
            && e.LogClass == typeof(OneForOneStrategy) && IsRemoting(cause.GetType())
        // A connection has timed out. The transport reports a peer that stays unreachable.
        || e is Error && IsRemoting(e.LogClass)
            && $"{e.Message}".StartsWith("No response from remote", StringComparison.Ordinal)
        || e is Info && $"{e.Message}".StartsWith("Removing receive buffers", StringComparison.Ordinal)
        // A port in use: the start fails with a line of its own.
        || e is Error { Cause: Akka.Remote.RemoteTransportException }
        // A peer addresses this node by another name, such as localhost.
        || e is Error && IsRemoting(e.LogClass)
            && $"{e.Message}".Contains("for non-local recipient", StringComparison.Ordinal);

    private static bool IsRemoting(Type type) =>
        type.Namespace?.StartsWith("Akka.Remote", StringComparison.Ordinal) is true;
}

/// <summary>Replaces <see cref="StderrLogger"/> while the actor system starts and stops.</summary>
internal sealed class StderrStartLogger : MinimalLogger
{
    private readonly NodeLogger _log = NodeLogger.Starting ?? NodeLogger.Default;

    /// <inheritdoc/>
    protected override void Log(object message)
    {
        if (message is LogEvent e) _log.Add(AkkaLog.EntryOf(e));
    }
}
