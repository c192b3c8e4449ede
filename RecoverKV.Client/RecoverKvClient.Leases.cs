using RecoverKV.Client.Contracts;
using RecoverKV.Client.Leases;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client;

// Leases: keys that are deleted when their owner is gone.
public sealed partial class RecoverKvClient
{
    // When disposals stop waiting for their revocations; 0 if none has started since the last one ended.
    private long _awaitRevocationsUntil;

    /// <summary>Grants a lease. By default, the client keeps it alive until it is disposed.</summary>
    /// <param name="timeToLive">How long the lease outlives its last renewal, for example after this process has died.
    /// A lease of less than a few seconds can also expire during a failover.</param>
    /// <param name="id">A positive id for the lease, or 0 to have an unused id assigned.</param>
    /// <param name="keepAlive">If false, the lease expires after its time to live unless you call
    /// <see cref="KeepAliveAsync"/>.</param>
    /// <param name="cancellationToken">Cancels the wait. A lease that is granted nevertheless expires on its
    /// own.</param>
    /// <exception cref="LeaseExistsException">A lease with this id already exists.</exception>
    public Task<Lease> GrantLeaseAsync(
        TimeSpan timeToLive, long id = 0, bool keepAlive = true, CancellationToken cancellationToken = default) =>
        RunAsync("grant_lease", async () =>
        {
            var grant = new GrantLease(id, Operation.MillisecondsOf(timeToLive));
            var end = Deadline;
            while (true)
            {
                var askedAt = _clock();
                try
                {
                    var result = await DoAsync(grant, end, cancellationToken).ConfigureAwait(false);
                    var lease = id == 0 ? result.Uid : id;
                    _options.GrantedLeases?.Add(lease, ClusterId);
                    if (_clock() - askedAt > grant.TimeToLive / 3)
                    {
                        // Nobody knows how much of its time had passed when the answer came.
                        var (leases, keptAt) = await LeaseQuestions.AskAsync(
                            LeaseQuestion.KeepAlive, lease, cancellationToken).ConfigureAwait(false);
                        if (leases is not [{ TimeToLive: > 0 }]) continue;
                        askedAt = keptAt;
                    }

                    return new Lease(this, _core.Leases.Keep(lease, result.Uid, grant.TimeToLive, askedAt, keepAlive));
                }
                catch (LeaseExistsException) when (id == 0)
                {
                    // Somebody chose the id that this one would have had; the next attempt has another.
                }
            }
        });

    /// <summary>Revokes a lease and deletes its keys.</summary>
    /// <exception cref="LeaseUnknownException">The lease does not exist.</exception>
    public Task RevokeLeaseAsync(long id, CancellationToken cancellationToken = default) =>
        _telemetry.Start("revoke_lease").Track(DoAsync(new RevokeLease(id), Deadline, cancellationToken));

    /// <summary>
    /// Renews a lease for its full time to live. A <see cref="Lease"/> needs this only if it is not kept alive
    /// automatically.
    /// </summary>
    /// <returns>The state of the lease without its keys, or null if the lease does not exist.</returns>
    public Task<LeaseState?> KeepAliveAsync(long id, CancellationToken cancellationToken = default) =>
        RunAsync("keep_alive", async () =>
        {
            var (leases, askedAt) = await LeaseQuestions
                .AskAsync(LeaseQuestion.KeepAlive, Localize(id), cancellationToken).ConfigureAwait(false);
            if (leases is not [var state]) return null;
            _core.Leases.Told(state, askedAt);
            return state.TimeToLive == 0 ? null : state;
        });

    /// <summary>Gets the state of a lease, including its keys.</summary>
    /// <returns>The state of the lease, or null if the lease does not exist.</returns>
    public Task<LeaseState?> GetLeaseAsync(long id, CancellationToken cancellationToken = default) =>
        RunAsync("get_lease", async () =>
        {
            var (leases, _) = await LeaseQuestions
                .AskAsync(LeaseQuestion.Show, Localize(id), cancellationToken).ConfigureAwait(false);
            return leases is [{ TimeToLive: > 0 } state]
                ? state with { Keys = [.. state.Keys.Select(k => k.Detach())] }
                : null;
        });

    /// <summary>Lists all leases in the order of their ids, without their keys.</summary>
    /// <remarks>
    /// The list is fetched a few thousand leases at a time. A lease that is granted, is revoked or expires during the
    /// call may or may not be included.
    /// </remarks>
    public Task<IReadOnlyList<LeaseState>> ListLeasesAsync(CancellationToken cancellationToken = default) =>
        RunAsync<IReadOnlyList<LeaseState>>("list_leases", async () =>
        {
            var all = new List<LeaseState>();
            while (true)
            {
                var from = all.Count == 0 ? 1 : all[^1].Lease + 1;
                var (leases, _) =
                    await LeaseQuestions.AskAsync(LeaseQuestion.List, from, cancellationToken).ConfigureAwait(false);
                if (!leases.Any(l => l.Lease >= from)) return all;
                all.AddRange(leases.Where(l => l.Lease >= from));
                if (all[^1].Lease == long.MaxValue) return all;
            }
        });

    internal LeaseKeeper LeaseKeeper => _core.Leases;

    private LeaseQuestions LeaseQuestions => new(Map, _core.PendingRequests, _clock, _options.Deadline);

    /// <summary>Nobody relies on a lease any more; it ends by itself.</summary>
    internal void Lose(KeptLease lease) => _core.Leases.Release(lease);

    /// <summary>
    /// Revokes a lease that nobody relies on any more. The revocation outlasts this call and any outage, because a
    /// cluster that returns gives the lease its whole time to live again.
    /// </summary>
    /// <param name="lease">The lease.</param>
    /// <param name="afterwards">A further idempotent call, which is repeated in the same way.</param>
    internal async Task EndAsync(KeptLease lease, Func<Task<bool>>? afterwards = null)
    {
        _core.Leases.Release(lease);
        var now = _clock();
        var until = Interlocked.CompareExchange(ref _awaitRevocationsUntil, now + Timing.Revocation, 0);
        var wait = TimeSpan.FromMilliseconds(until == 0 ? Timing.Revocation : until - now);
        var revoked = RevokeAsync();
        if (wait > TimeSpan.Zero) await Loop.WaitAsync(revoked, wait, CancellationToken.None).ConfigureAwait(false);

        async Task RevokeAsync()
        {
            var revoke = new RevokeLease(lease.Id, lease.Granted);
            await CleanUpAsync(() => ExecuteAsync(revoke, CancellationToken.None)).ConfigureAwait(false);
            if (!IsReplaced && !IsDisposed) _options.GrantedLeases?.Remove(lease.Id, ClusterId);
            if (afterwards is not null) await CleanUpAsync(afterwards).ConfigureAwait(false);
            Volatile.Write(ref _awaitRevocationsUntil, 0);
        }
    }

    private async Task CleanUpAsync<T>(Func<Task<T>> call)
    {
        try
        {
            await PersistAsync(call, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e) when (e is RecoverKvException or ObjectDisposedException)
        {
            // The lease has ended already, or expires.
        }
    }
}
