using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.KeyManagement.Internal;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RecoverKV.Client.Extensions;
using RecoverKV.Client.Health;

namespace RecoverKV.Client.DataProtection;

/// <summary>Reloads the key ring when it changes. Data Protection alone would take up to a day to notice a key that
/// another instance has created or revoked.</summary>
internal sealed partial class KeyRingWatcher(
    KeyRepository repository, IKeyManager manager, IDataProtectionProvider protection, IDefaultKeyResolver resolver,
    IOptions<KeyManagementOptions> options, ILogger<KeyRingWatcher> logger, TimeProvider? time = null)
    : BackgroundService
{
    // Their delays double from one second, and together exceed the five minutes of skew that Data Protection allows.
    private const int MaxLaterReloads = 9;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5), Interval = TimeSpan.FromMilliseconds(100);
    private static readonly long FollowUp = (long)TimeSpan.FromSeconds(15).TotalMilliseconds;

    private readonly SemaphoreSlim _changes = new(0);
    private Task _laterDelay = Task.CompletedTask;
    private int _laterReloads;

    public override void Dispose()
    {
        base.Dispose();
        _changes.Dispose();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var state = new PartState(
            PartRegistry.Of(repository.Client), "key ring", () => LazyClient.ProblemOf(repository.Client),
            status => ClusterLog.StateChanged(logger, status));
        await Task.WhenAll(
            RepeatAsync(() => repository.WatchAsync(OnWatched, stoppingToken), null, state, stoppingToken),
            RepeatAsync(() => ReloadAsync(stoppingToken), Changed, state, stoppingToken)).ConfigureAwait(false);

        void OnWatched(Guid? addedKey)
        {
            state.Report(null);
            OnChange(addedKey, stoppingToken);
        }
    }

    // A reload creates a key if it cannot use the default key or its successor. If a new key caused such a reload, the
    // key that it creates would cause the next one, here or in another instance, without end.
    private void OnChange(Guid? addedKey, CancellationToken stop)
    {
        if (addedKey is { } id && options.Value.AutoGenerateKeys)
        {
            var keys = manager.GetAllKeys();
            var added = keys.FirstOrDefault(key => key.KeyId == id);
            if (added is null || !HasDefault([added], added.ActivationDate) || !HasDefault(keys, DateTimeOffset.UtcNow))
            {
                if (added is { IsRevoked: true }) _ = ReloadLaterAsync(stop);
                LogKeyNotLoaded(id);
                return;
            }
        }

        _laterReloads = 0;
        Changed();
    }

    private bool HasDefault(IEnumerable<IKey> keys, DateTimeOffset at) =>
        resolver.ResolveDefaultKeyPolicy(at, keys).DefaultKey is not null;

    // A revocation by a clock that is ahead also revokes the keys that replace the revoked ones. The instances share no
    // key until one is created after its date.
    private async Task ReloadLaterAsync(CancellationToken stop)
    {
        if (!_laterDelay.IsCompleted || _laterReloads == MaxLaterReloads) return;
        _laterDelay = Task.Delay(TimeSpan.FromSeconds(1 << _laterReloads++), time ?? TimeProvider.System, stop);
        await _laterDelay.ConfigureAwait(false);
        Changed();
    }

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

    private async Task RepeatAsync(Func<Task> work, Action? retry, PartState state, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await work().ConfigureAwait(false);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                state.Report(e.GetBaseException().Message);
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

    [LoggerMessage(
        EventId = 10, EventName = "KeyNotLoaded", Level = LogLevel.Warning,
        Message = "The key ring is not reloaded for the new key {KeyId}, because that key or the latest active one is "
            + "revoked, has expired or cannot be decrypted.")]
    private partial void LogKeyNotLoaded(Guid keyId);
}
