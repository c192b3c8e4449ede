using Microsoft.Extensions.Logging;

namespace RecoverKV.Server.Hosting;

/// <summary>Keeps the latest events of a node until the host has loggers, and then forwards. Thread-safe.</summary>
internal sealed class EarlyLog : ILoggerFactory
{
    private const int MaxKept = 1000;

    private readonly Queue<Action<ILoggerFactory>> _kept = [];
    private volatile ILoggerFactory? _host;

    public void HandOver(ILoggerFactory host)
    {
        lock (_kept)
        {
            _host = host;
            while (_kept.TryDequeue(out var write)) write(host);
        }
    }

    public ILogger CreateLogger(string categoryName) => new Logger(this, categoryName);

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    public void Dispose()
    {
    }

    private void Write(Action<ILoggerFactory> write)
    {
        lock (_kept)
        {
            if (_host is { } host) write(host);
            else _kept.Enqueue(write);
            if (_kept.Count > MaxKept) _kept.Dequeue();
        }
    }

    private sealed class Logger(EarlyLog log, string category) : ILogger
    {
        private ILogger? _target;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => log._host is not { } host || Target(host).IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter) =>
            log.Write(host => Target(host).Log(logLevel, eventId, state, exception, formatter));

        private ILogger Target(ILoggerFactory host) => _target ??= host.CreateLogger(category);
    }
}
