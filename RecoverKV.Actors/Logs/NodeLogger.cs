using Akka.Actor;
using Akka.Actor.Setup;
using Microsoft.Extensions.Logging;
using RecoverKV.Actors.Output;

namespace RecoverKV.Actors.Logs;

/// <summary>
/// The log of one node. Entries wait in a bounded queue, and only the queue's thread calls an <see cref="ILogger"/>, so
/// a provider that blocks or throws does not affect the node. Thread-safe.
/// </summary>
internal sealed class NodeLogger : Setup
{
    private const string OwnSource = "Log";
    private static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(1);

    private readonly string _node;
    private readonly LogLevel _minLevel;
    private readonly Func<string, ILogger> _loggerOf;
    private readonly OutputQueue<LoggedEvent> _queue;
    private string? _space;

    /// <param name="node">The node's id.</param>
    /// <param name="level">The value of <c>recoverkv.log-level</c>.</param>
    /// <param name="loggerOf">Returns the logger of a category.</param>
    public NodeLogger(string node, string level, Func<string, ILogger> loggerOf)
    {
        (_node, _loggerOf) = (node, loggerOf);
        _minLevel = level switch
        {
            "DEBUG" => LogLevel.Debug,
            "INFO" => LogLevel.Information,
            "WARNING" => LogLevel.Warning,
            "ERROR" => LogLevel.Error,
            _ => LogLevel.None,
        };
        _queue = new OutputQueue<LoggedEvent>(Deliver, Dropped);
    }

    /// <summary>The log of an actor system that uses a node's Akka configuration but belongs to no node.</summary>
    public static NodeLogger Default { get; } =
        new("", "DEBUG", static _ => new LineLogger(LogFormat.Text, StandardStream.WriteLogLine));

    /// <summary>The log of the node whose actor system this thread is creating. Akka constructs its startup logger
    /// without arguments, so that logger can find its node only here.</summary>
    [field: ThreadStatic]
    public static NodeLogger? Starting { get; private set; }

    /// <summary>Creates an actor system whose startup and shutdown messages go to this log.</summary>
    public ActorSystem CreateSystem(string name, ActorSystemSetup setup)
    {
        Starting = this;
        try
        {
            return ActorSystem.Create(name, setup);
        }
        finally
        {
            Starting = null;
        }
    }

    /// <summary>The log of an actor system.</summary>
    public static NodeLogger Of(ActorSystem system) => system.Settings.Setup.Get<NodeLogger>().GetOrElse(Default);

    /// <summary>Returns a callback that logs entries under this source, if <c>log-level</c> includes them.</summary>
    public Action<LoggedEvent> For(string source) => entry =>
    {
        if ((entry.IsAnnounced ? LogLevel.Warning : entry.Type.Level) >= _minLevel) Add(entry with { Source = source });
    };

    /// <summary>Logs an entry whatever its level. Akka has already filtered its entries by <c>akka.loglevel</c>, which
    /// a user may set apart from <c>log-level</c>.</summary>
    public void Add(LoggedEvent entry) => _queue.Add(_space is null
        ? entry
        : entry with { Message = $"space {_space}: {entry.Message}", Fields = [.. entry.Fields, ("space", _space)] });

    /// <summary>The same log, for the events of a key space. Only the original is closed.</summary>
    public NodeLogger ForSpace(string space)
    {
        var log = (NodeLogger)MemberwiseClone();
        log._space = space;
        return log;
    }

    /// <summary>Logs why the process is about to exit, even if the queue is full, and closes the log.</summary>
    /// <returns>False if the entry is lost, for example because the process is out of file descriptors.</returns>
    public bool CloseWith(LoggedEvent entry)
    {
        _queue.Add(entry, evenIfFull: true);
        Close();
        return !_queue.HasFailed;
    }

    /// <summary>Waits up to a second for the queue to drain, and lets its thread end.</summary>
    public void Close() => _queue.Close(FlushTimeout);

    private static LoggedEvent Dropped(long count) => new(
        LogEvents.EventsDropped,
        $"{count} log events were dropped because the log was too slow or could not be written",
        ("count", count))
    {
        Source = OwnSource,
    };

    private void Deliver(LoggedEvent entry)
    {
        var (id, name, level) = entry.Type;
        // Akka's sources include actor paths, and a factory keeps the logger of each category forever.
        var logger = _loggerOf(id == LogEvents.Akka.Id ? "Akka" : $"RecoverKV.{entry.Source}");
        if (!logger.IsEnabled(level)) return;
        logger.Log(
            level, new EventId(id, name), new LogState(_node, entry), entry.Exception,
            static (state, _) => state.ToString());
    }
}
