using RecoverKV.Client.Leases;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client;

/// <summary>
/// A lease. The keys attached to it are deleted when it is revoked or expires. Disposing this object revokes the lease.
/// The lease expires if it is not renewed within its time to live, for example after this process has died. This class
/// is thread-safe.
/// </summary>
/// <remarks>
/// A process that is paused, by garbage collection or with its whole machine, does not notice that its lease has
/// expired. If a lease grants the right to change something outside the cluster, use a fencing token as well.
/// </remarks>
public sealed class Lease : IAsyncDisposable
{
    // Both are null in a lease that a fake client has created.
    private readonly RecoverKvClient? _client;
    private readonly KeptLease? _kept;
    private readonly CancellationToken _lost;
    private Func<ValueTask>? _revoke;

    /// <summary>Creates a lease for a fake <see cref="IRecoverKvClient"/>. No cluster knows it.</summary>
    /// <param name="id">The value of <see cref="Id"/>.</param>
    /// <param name="timeToLive">The value of <see cref="TimeToLive"/>.</param>
    /// <param name="revoke">Called when the lease is first disposed.</param>
    /// <param name="lost">The value of <see cref="Lost"/>.</param>
    public Lease(long id, TimeSpan timeToLive, Func<ValueTask>? revoke = null, CancellationToken lost = default) =>
        (Id, TimeToLive, _revoke, _lost) = (id, timeToLive, revoke, lost);

    internal Lease(RecoverKvClient client, KeptLease kept)
        : this(
            kept.Id, TimeSpan.FromMilliseconds(kept.TimeToLive),
            () => new(ClientCall.Run(() => client.EndAsync(kept)))) =>
        (_client, _kept) = (client, kept);

    /// <summary>The id of the lease. It is always positive.</summary>
    public long Id { get; }

    /// <summary>How long the lease lasts without being renewed.</summary>
    public TimeSpan TimeToLive { get; }

    /// <summary>
    /// A token that is cancelled when you can no longer rely on the lease: the nodes do not know it, it may expire
    /// because it could not be renewed, or the lease or its client was disposed. The token is cancelled before the
    /// nodes can expire the lease. Its callbacks do not wait for the thread pool.
    /// </summary>
    public CancellationToken Lost => _kept?.Lost ?? _lost;

    /// <summary>Like <see cref="Lost"/>, for the client's own waits.</summary>
    internal CancellationToken Ended => _kept!.Token;

    /// <inheritdoc cref="LeaseKeeper.IsValid"/>
    internal bool IsValid => _client!.LeaseKeeper.IsValid(_kept!);

    /// <inheritdoc cref="LeaseKeeper.IsOverdue"/>
    internal bool IsOverdue => _client!.LeaseKeeper.IsOverdue(_kept!);

    /// <inheritdoc cref="LeaseKeeper.TimeLeft"/>
    internal long TimeLeft => _client!.LeaseKeeper.TimeLeft(_kept!);

    /// <summary>Changes the time between renewals, which is a third of the time to live by default.</summary>
    internal void RenewEvery(TimeSpan interval) =>
        _client!.LeaseKeeper.RenewEvery(_kept!, Operation.MillisecondsOf(interval));

    /// <summary>What it was for has ended before it: it cannot be relied on any more.</summary>
    internal void Lose() => _client!.Lose(_kept!);

    /// <inheritdoc cref="KeptLease.Refusal"/>
    internal NotDoneException? Refusal => _kept!.Refusal;

    /// <summary>Revokes a lost lease unless it is disposed first. Its owner has the rest of the time to live to stop.
    /// </summary>
    internal async Task RevokeWhenOverdueAsync()
    {
        while (IsOpen() && !IsOverdue)
            await _client!.Loop.DelayAsync(Timing.MaxBackoff, CancellationToken.None).ConfigureAwait(false);
        if (IsOpen()) await _client!.EndAsync(_kept!).ConfigureAwait(false);

        bool IsOpen() => Volatile.Read(ref _revoke) is not null && !_client!.IsDisposed;
    }

    /// <summary>Like <see cref="DisposeAsync"/>, with an idempotent call that follows the revocation.</summary>
    internal Task EndAsync(Func<Task<bool>> afterwards) =>
        Interlocked.Exchange(ref _revoke, null) is null ? Task.CompletedTask : _client!.EndAsync(_kept!, afterwards);

    /// <summary>
    /// Revokes the lease, which deletes its keys. It waits for at most 2 seconds, and reports no failure. The client
    /// then keeps trying in the background. If the client is disposed first, the lease expires.
    /// </summary>
    public ValueTask DisposeAsync() => Interlocked.Exchange(ref _revoke, null)?.Invoke() ?? default;
}
