using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace RecoverKV.MultiNode.Specs.Extensions;

/// <summary>Keeps what is logged, as lines such as <c>Warning ConnectionLost: ...</c>.</summary>
internal sealed class RecordedLog : ILoggerFactory, ILogger
{
    private readonly ConcurrentQueue<string> _lines = new();

    /// <summary>Waits for a line that starts with <paramref name="start"/> and contains <paramref name="text"/>.
    /// </summary>
    public Task ExpectAsync(string start, string text = "") => Poll.UntilAsync(
        () => _lines.Any(line => line.StartsWith(start, StringComparison.Ordinal) && line.Contains(text)),
        what: $"the log has \"{start} ... {text}\"");

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter) =>
        _lines.Enqueue($"{logLevel} {eventId.Name}: {formatter(state, exception)}");

    public bool IsEnabled(LogLevel logLevel) => true;

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    public void Dispose()
    {
    }
}
