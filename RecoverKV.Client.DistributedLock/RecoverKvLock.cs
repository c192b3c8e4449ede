using Medallion.Threading;
using RecoverKV.Client.Coordination;

namespace RecoverKV.Client.DistributedLock;

/// <summary>A lock of the client. The synchronous methods block on its call, so they need no pool thread.</summary>
internal sealed class RecoverKvLock(IRecoverKvClient client, string name, LockOptions options) : IDistributedLock
{
    public string Name => name;

    public IDistributedSynchronizationHandle? TryAcquire(
        TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        HandleOf(client.LockAsync(name, OptionsFor(timeout), cancellationToken));

    public IDistributedSynchronizationHandle Acquire(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        TryAcquire(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken) ?? throw TimedOut(timeout);

    // An invalid timeout is thrown by the call and not by its task, as in DistributedLock's own providers.
    public ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(
        TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        TryLockAsync(OptionsFor(timeout), cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle> AcquireAsync(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        return RequireAsync(TryAcquireAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken));

        async ValueTask<IDistributedSynchronizationHandle> RequireAsync(
            ValueTask<IDistributedSynchronizationHandle?> attempt) =>
            await attempt.ConfigureAwait(false) ?? throw TimedOut(timeout);
    }

    private async ValueTask<IDistributedSynchronizationHandle?> TryLockAsync(
        LockOptions waiting, CancellationToken cancellation)
    {
        var locking = client.LockAsync(name, waiting, cancellation);
        await ((Task)locking).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return HandleOf(locking);
    }

    private static Handle? HandleOf(Task<HeldLock> locking)
    {
        try
        {
            return new Handle(locking.GetAwaiter().GetResult());
        }
        catch (TakenException)
        {
            return null;
        }
    }

    private LockOptions OptionsFor(TimeSpan timeout)
    {
        if (timeout != Timeout.InfiniteTimeSpan) ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.Zero);
        return options with { Wait = timeout };
    }

    private TimeoutException TimedOut(TimeSpan? timeout) => new($"The lock \"{name}\" was not free after {timeout}.");

    // HeldLock.Lost is also cancelled by a release, which DistributedLock does not count as a loss.
    private sealed class Handle : IDistributedSynchronizationHandle
    {
        private readonly CancellationTokenSource _lost = new();
        private readonly CancellationTokenRegistration _onLost;
        private HeldLock? _held;

        public Handle(HeldLock held) => (_held, _onLost) = (held, held.Lost.Register(_lost.Cancel));

        public CancellationToken HandleLostToken
        {
            get
            {
                ObjectDisposedException.ThrowIf(_held is null, typeof(IDistributedSynchronizationHandle));
                return _lost.Token;
            }
        }

        public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

        public ValueTask DisposeAsync()
        {
            _onLost.Unregister();
            return Interlocked.Exchange(ref _held, null)?.DisposeAsync() ?? default;
        }
    }
}
