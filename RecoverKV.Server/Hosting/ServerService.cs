using Microsoft.Extensions.Hosting;
using RecoverKV.Actors.Configuration;

namespace RecoverKV.Server.Hosting;

/// <summary>A server as a hosted service. It starts in the host's first phase and stops in its last, so the other
/// services can use it whatever the order of their registration.</summary>
internal sealed class ServerService(
    NodeSettings settings, IHostApplicationLifetime application, RecoverKvServer? running = null)
    : IHostedLifecycleService, IAsyncDisposable
{
    private RecoverKvServer? _server = running;

    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        _server ??= await RecoverKvServer.StartAsync(settings, cancellationToken).ConfigureAwait(false);
        _ = _server.Completion.ContinueWith(_ => application.StopApplication(), TaskScheduler.Default);
    }

    // The stop has its own time limits, and must release the data directory even if the host's time is up.
    public Task StoppedAsync(CancellationToken cancellationToken) => _server?.StopAsync() ?? Task.CompletedTask;

    // A host whose start fails in another service is disposed without being stopped.
    public ValueTask DisposeAsync() => _server?.DisposeAsync() ?? ValueTask.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
