using RecoverKV.Client;

namespace RecoverKV.Actors.Logs;

/// <summary>Logs events that outsiders can cause, at a rate that they cannot raise. Thread-safe.</summary>
/// <remarks>Each port, the peers, the pool, each key space and unhandled exceptions have an allowance of their own.
/// <c>EventsDropped</c> does not count the events that are omitted here.</remarks>
/// <param name="log">Receives at most one entry in ten seconds.</param>
internal sealed class RateLimitedLog(Action<LoggedEvent> log)
{
    private const long Between = 10_000;
    private long _last = -Between;

    internal void Add(LogEventType type, string message, Exception? exception = null)
    {
        var now = Environment.TickCount64;
        var last = Interlocked.Read(ref _last);
        if (now - last >= Between && Interlocked.CompareExchange(ref _last, now, last) == last)
            log(new LoggedEvent(type, Printable.Excerpt(message, 500)) { Exception = exception });
    }
}
