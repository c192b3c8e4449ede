using Medallion.Threading;
using RecoverKV.Client.Coordination;

namespace RecoverKV.Client.DistributedLock;

/// <summary>A lock of the client. The synchronous methods block on its call, so they need no pool thread.</summary>
internal sealed class RecoverKvLock(IRecoverKvClient client, string name, LockOptions options) : IDistributedLock
{
    public string Name => name;

    public IDistributedSynchronizationHandle? TryAcquire(
        TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        HandleOf(LockAsync(timeout, cancellationToken));

    public IDistributedSynchronizationHandle Acquire(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        TryAcquire(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken) ?? throw TimedOut(timeout);

    public async ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(
        TimeSpan timeout = default, CancellationToken cancellationToken = default)
    {
        var locking = LockAsync(timeout, cancellationToken);
        await ((Task)locking).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return HandleOf(locking);
    }

    public async ValueTask<IDistributedSynchronizationHandle> AcquireAsync(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        await TryAcquireAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false)
            ?? throw TimedOut(timeout);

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

    private Task<HeldLock> LockAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        if (timeout != Timeout.InfiniteTimeSpan) ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.Zero);
        return client.LockAsync(name, options with { Wait = timeout }, cancellation);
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
