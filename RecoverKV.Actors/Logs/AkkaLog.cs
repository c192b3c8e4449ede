using Akka.Event;
using Level = Microsoft.Extensions.Logging.LogLevel;

namespace RecoverKV.Actors.Logs;

/// <summary>Carries entries through Akka's event stream. Actors log this way so that their events stay in order with
/// Akka's own, and so that a user's <c>akka.loggers</c> receive them.</summary>
internal static class AkkaLog
{
    /// <summary>Logs an event.</summary>
    public static void Write(
        this ILoggingAdapter log, LogEventType type, string message, params (string Name, object Value)[] fields) =>
        log.Write(new LoggedEvent(type, message, fields));

    /// <summary>Logs an event with the failure that caused it.</summary>
    public static void Write(
        this ILoggingAdapter log, LogEventType type, Exception cause, string message,
        params (string Name, object Value)[] fields) =>
        log.Write(new LoggedEvent(type, message, fields) { Exception = cause });

    /// <summary>Logs an entry.</summary>
    public static void Write(this ILoggingAdapter log, LoggedEvent entry)
    {
        var level = entry.Type.Level switch
        {
            Level.Debug => LogLevel.DebugLevel,
            Level.Information => LogLevel.InfoLevel,
            Level.Warning => LogLevel.WarningLevel,
            _ => LogLevel.ErrorLevel,
        };
        log.Log(level, entry.Exception, "{0}", entry);
    }

    /// <summary>The entry that an event of the stream carries, or a new one if the event is Akka's own.</summary>
    public static LoggedEvent EntryOf(LogEvent e)
    {
        var source = e.LogClass == typeof(DummyClassForStringSources) ? e.LogSource : e.LogClass.Name;
        if (e.Message is LogMessage message && message.Parameters().FirstOrDefault() is LoggedEvent entry)
            return entry with { Source = source };
        var level = e.LogLevel() switch
        {
            LogLevel.DebugLevel => Level.Debug,
            LogLevel.InfoLevel => Level.Information,
            LogLevel.WarningLevel => Level.Warning,
            _ => Level.Error,
        };
        return new LoggedEvent(LogEvents.Akka with { Level = level }, $"{e.Message}")
        {
            Time = e.Timestamp,
            Source = source,
            Exception = e.Cause,
        };
    }
}
