using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Coordination;

/// <summary>
/// A distributed lock that this client holds until the object is disposed or its lease is lost. See
/// <see cref="RecoverKvClient.LockAsync"/>. This class is thread-safe.
/// </summary>
/// <remarks>
/// <para>No other client acquires the lock before the lease has ended, and <see cref="Lost"/> is cancelled before that,
/// by the clock of this process. However, a process that is paused, by garbage collection or with its whole machine,
/// notices nothing. When it resumes, it may briefly act as the holder although another client has the lock.</para>
/// <para>To be safe from this, the protected resource must check the holder itself. For keys in this cluster, write in
/// a transaction with the condition <see cref="IsOwner"/>. For other systems, send <see cref="Token"/> with each
/// change, and reject a change whose token is lower than one seen before.</para>
/// </remarks>
public sealed class HeldLock : IAsyncDisposable
{
    private readonly Func<CancellationToken> _lost;
    private readonly Func<ValueTask>? _release;
    private readonly LockWaiter? _waiter;

    /// <summary>Creates a lock for a fake <see cref="IRecoverKvClient"/>. No cluster knows it.</summary>
    /// <param name="key">The value of <see cref="Key"/>.</param>
    /// <param name="token">The value of <see cref="Token"/>.</param>
    /// <param name="release">Called when the lock is disposed.</param>
    /// <param name="lost">The value of <see cref="Lost"/>.</param>
    public HeldLock(string key, long token, Func<ValueTask>? release = null, CancellationToken lost = default) =>
        (Key, Token, _release, _lost) = (key, token, release, () => lost);

    internal HeldLock(LockWaiter waiter) => (Key, Token, _release, _lost, _waiter) =
        (waiter.Key, waiter.Token, waiter.LeaveAsync, () => waiter.Lease.Lost, waiter);

    /// <summary>The fencing token. Every later holder of the lock has a higher one.</summary>
    public long Token { get; }

    /// <summary>
    /// A token that is cancelled when another client may soon acquire the lock, and when this object is disposed.
    /// </summary>
    public CancellationToken Lost => _lost();

    /// <summary>The key that represents this holder. It exists for as long as this client holds the lock.</summary>
    public string Key { get; }

    /// <summary>
    /// A condition that is true while this client holds the lock. Add it to a transaction that must not run otherwise.
    /// A client never finds it true in another cluster, such as one that was restored from a backup.
    /// </summary>
    public Condition IsOwner => _waiter?.IsOwner ?? LockWaiter.Owns(Key, Token);

    /// <inheritdoc cref="Lease.IsOverdue"/>
    internal bool IsOverdue => _waiter!.Lease.IsOverdue;

    /// <summary>
    /// Releases the lock to the next waiter. During an outage it behaves like <see cref="Lease.DisposeAsync"/>.
    /// </summary>
    public ValueTask DisposeAsync() => _release?.Invoke() ?? default;
}
