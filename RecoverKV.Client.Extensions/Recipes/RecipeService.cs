using Microsoft.Extensions.Hosting;

namespace RecoverKV.Client.Extensions.Recipes;

/// <summary>
/// Runs a recipe once the other services have started. The host stops services one by one, so all recipes are cancelled
/// before that, and their waits overlap.
/// </summary>
internal sealed class RecipeService(Func<CancellationToken, Task> run) : IHostedLifecycleService, IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private Task _running = Task.CompletedTask;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        _running = run(_stop.Token);
        return Task.CompletedTask;
    }

    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        Dispose();
        return Task.CompletedTask;
    }

    public async Task StopAsync(CancellationToken cancellationToken) =>
        await _running.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    // The work's callbacks may block or throw. The source has no timer, and needs no disposal.
    public void Dispose() => _ = _stop.CancelAsync();
}
