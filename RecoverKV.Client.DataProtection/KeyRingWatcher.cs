using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace RecoverKV.Client.DataProtection;

/// <summary>Reloads the key ring when it changes. Data Protection alone would take up to a day to notice a key that
/// another instance has created or revoked.</summary>
internal sealed partial class KeyRingWatcher(
    KeyRepository repository, IKeyManager manager, IDataProtectionProvider protection, ILogger<KeyRingWatcher> logger)
    : BackgroundService
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5), Interval = TimeSpan.FromMilliseconds(100);
    private static readonly long FollowUp = (long)TimeSpan.FromSeconds(15).TotalMilliseconds;

    private readonly SemaphoreSlim _changes = new(0);

    public override void Dispose()
    {
        base.Dispose();
        _changes.Dispose();
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.WhenAll(
        RepeatAsync(() => repository.WatchAsync(Changed, stoppingToken), null, stoppingToken),
        RepeatAsync(() => ReloadAsync(stoppingToken), Changed, stoppingToken));

    private void Changed()
    {
        (manager as ExpiringKeyManager)?.ExpireCache();
        _changes.Release();
    }

    // The use that finds the ring expired starts to load it, and still gets the old one. That should not be a request.
    // The ring is used for a while, because a load that is in progress may have missed the change.
    private async Task ReloadAsync(CancellationToken stop)
    {
        var protector = protection.CreateProtector(nameof(KeyRingWatcher));
        for (var until = 0L; ; protector.Protect([]))
        {
            var wait = Environment.TickCount64 < until ? Interval : Timeout.InfiniteTimeSpan;
            if (await _changes.WaitAsync(wait, stop).ConfigureAwait(false)) until = Environment.TickCount64 + FollowUp;
        }
    }

    private async Task RepeatAsync(Func<Task> work, Action? retry, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await work().ConfigureAwait(false);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                if (!stop.IsCancellationRequested) LogInterrupted(e.GetBaseException().Message);
            }

            await Task.Delay(RetryDelay, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!stop.IsCancellationRequested) retry?.Invoke();
        }
    }

    [LoggerMessage(
        EventId = 9, EventName = "KeyRingInterrupted", Level = LogLevel.Warning,
        Message = "The key ring may be out of date and will be read again. {Reason}")]
    private partial void LogInterrupted(string reason);
}
