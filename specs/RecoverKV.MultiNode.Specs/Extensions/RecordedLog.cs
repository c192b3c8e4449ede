using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace RecoverKV.MultiNode.Specs.Extensions;

/// <summary>Keeps what is logged, as lines such as <c>Warning ConnectionLost: ...</c>.</summary>
internal sealed class RecordedLog : ILoggerFactory, ILogger
{
    private readonly ConcurrentQueue<string> _lines = new();

    /// <summary>How many lines start with <paramref name="start"/> and contain <paramref name="text"/>.</summary>
    public int Count(string start, string text = "") =>
        _lines.Count(line => line.StartsWith(start, StringComparison.Ordinal) && line.Contains(text));

    public bool Has(string start, string text = "") => Count(start, text) > 0;

    /// <summary>Waits for such a line.</summary>
    public Task ExpectAsync(string start, string text = "") =>
        Poll.UntilAsync(() => Has(start, text), what: $"the log has \"{start} ... {text}\"");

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
