using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace RecoverKV.Client.Extensions;

/// <summary>A logger of the live settings, which are loaded before the host's loggers exist.</summary>
internal sealed class HostLogger(string category) : ILogger
{
    private volatile ILogger _target = NullLogger.Instance;

    public void Attach(ILoggerFactory loggers) => _target = loggers.CreateLogger(category);

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => _target.BeginScope(state);

    public bool IsEnabled(LogLevel logLevel) => _target.IsEnabled(logLevel);

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter) => _target.Log(logLevel, eventId, state, exception, formatter);

    /// <summary>Gives the host's loggers to its live settings.</summary>
    internal sealed class Starter(IServiceProvider services) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken)
        {
            var loggers = services.GetService<ILoggerFactory>() ?? NullLoggerFactory.Instance;
            foreach (var settings in RecoverKvConfigurationProvider.In(services.GetService<IConfiguration>()))
                settings.LogTo(loggers);
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
