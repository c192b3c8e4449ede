using Microsoft.Extensions.Logging;

namespace RecoverKV.Actors.Logs;

/// <summary>The logger of a node that was given no <see cref="ILoggerFactory"/>. It writes one line per event. Only
/// <see cref="NodeLogger"/> calls it, so each state is a <see cref="LogState"/>.</summary>
/// <param name="format">The format of the lines.</param>
/// <param name="writeLine">Writes a line. It may block or throw.</param>
internal sealed class LineLogger(LogFormat format, Action<string> writeLine) : ILogger
{
    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        if (state is LogState { Node: var node, Entry: var entry })
            writeLine(format == LogFormat.Json ? LogLines.Json(node, entry) : LogLines.Text(entry));
    }
}
