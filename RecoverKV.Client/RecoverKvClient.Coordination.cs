using System.Text;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Coordination;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client;

// Locks, elections and barriers, built from leases, transactions and watches.
public sealed partial class RecoverKvClient
{
    /// <summary>
    /// Waits for a distributed lock and acquires it: <c>await using var held = await client.LockAsync("jobs/7");</c>.
    /// Clients acquire the lock in the order in which they asked for it.
    /// </summary>
    /// <param name="name">The name of the lock. The holder and each waiter own a key that starts with the name and a
    /// slash.</param>
    /// <param name="options">The time to live and the longest wait. By default the time to live is 10 seconds and the
    /// wait is unlimited.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The lock. It is released when it is disposed, or when its lease expires after this process has
    /// died.</returns>
    /// <exception cref="TakenException">Another client still held the lock after
    /// <see cref="LockOptions.Wait"/>.</exception>
    /// <exception cref="RecoverKvException">The request was refused, or <see cref="LockOptions.Wait"/> ended during an
    /// outage. Until then, a waiter that has lost its lease joins the queue again.</exception>
    /// <remarks>
    /// See <see cref="HeldLock"/> for what a lock guarantees, and what it cannot guarantee while a process is paused.
    /// </remarks>
    public Task<HeldLock> LockAsync(
        string name, LockOptions? options = null, CancellationToken cancellationToken = default) =>
        RunAsync("lock", async () =>
        {
            ArgumentException.ThrowIfNullOrEmpty(name);
            var waiter = await LockWaiter.TakeAsync(
                this, name, default, options ?? new(), isElection: false, cancellationToken).ConfigureAwait(false);
            return new HeldLock(waiter);
        });

    /// <summary>
    /// Joins an election and waits until this client is the leader. Candidates become leader in the order in which they
    /// joined.
    /// </summary>
    /// <param name="name">The name of the election. The leader and each waiting candidate own a key that starts with
    /// the name and a slash, so do not use the same name for a lock and an election.</param>
    /// <param name="value">The value to announce to observers of the election, such as an address.</param>
    /// <param name="options">The time to live and the longest wait. By default the time to live is 10 seconds and the
    /// wait is unlimited.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The leadership. Dispose it to resign.</returns>
    /// <exception cref="TakenException">Another client was still the leader after
    /// <see cref="LockOptions.Wait"/>.</exception>
    /// <exception cref="RecoverKvException">The request was refused, or <see cref="LockOptions.Wait"/> ended during an
    /// outage. Until then, a waiter that has lost its lease joins the queue again.</exception>
    public Task<Leadership> CampaignAsync(
        string name, ReadOnlyMemory<byte> value, LockOptions? options = null,
        CancellationToken cancellationToken = default) =>
        RunAsync("campaign", async () =>
        {
            ArgumentException.ThrowIfNullOrEmpty(name);
            var waiter = await LockWaiter.TakeAsync(
                    this, name, value, options ?? new(), isElection: true, cancellationToken)
                .ConfigureAwait(false);
            return new Leadership(this, waiter);
        });

    /// <summary>
    /// Joins an election with a string value and waits until this client is the leader. Candidates become leader in the
    /// order in which they joined.
    /// </summary>
    /// <param name="name">The name of the election. The leader and each waiting candidate own a key that starts with
    /// the name and a slash, so do not use the same name for a lock and an election.</param>
    /// <param name="value">The value to announce to observers of the election, such as an address, encoded as
    /// UTF-8.</param>
    /// <param name="options">The time to live and the longest wait. By default the time to live is 10 seconds and the
    /// wait is unlimited.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The leadership. Dispose it to resign.</returns>
    /// <exception cref="TakenException">Another client was still the leader after
    /// <see cref="LockOptions.Wait"/>.</exception>
    /// <exception cref="RecoverKvException">The request was refused, or <see cref="LockOptions.Wait"/> ended during an
    /// outage. Until then, a waiter that has lost its lease joins the queue again.</exception>
    public Task<Leadership> CampaignAsync(
        string name, string value, LockOptions? options = null, CancellationToken cancellationToken = default) =>
        CampaignAsync(name, Encoding.UTF8.GetBytes(value), options, cancellationToken);

    /// <summary>
    /// Observes an election. Yields the current leader first, then each new leader and each new value that a leader
    /// proclaims. Yields nothing while there is no leader.
    /// </summary>
    /// <param name="name">The name of the election.</param>
    /// <param name="cancellationToken">Stops observing.</param>
    /// <returns>The key and value of each leader. Its <see cref="KeyValue.CreateRevision"/> is the leader's
    /// <see cref="Leadership.Token"/>.</returns>
    public IAsyncEnumerable<KeyValue> ObserveAsync(string name, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        var leaders = new NativeLockQueue(this, name, outlastsOutages: true).LeadersAsync(cancellationToken);
        return new BatchedEnumerable<KeyValue>(leaders, cancellationToken);
    }

    /// <summary>
    /// Waits until a key does not exist. This makes the key a barrier: all waiters continue when it is deleted or its
    /// lease expires. The wait outlasts outages.
    /// </summary>
    public Task WaitForAbsenceAsync(Key key, CancellationToken cancellationToken = default) =>
        ClientCall.Run(async () =>
        {
            var query = new RangeQuery { Range = KeyRange.Only(key), KeysOnly = true };
            Task<RangeResult> Read() => RangeAsync(query, cancellationToken: cancellationToken);
            while (await PersistAsync(Read, cancellationToken).ConfigureAwait(false) is { Items.Count: > 0 } found)
                await DeletedAsync(key, found.Revision, null, cancellationToken).ConfigureAwait(false);
        });

    /// <summary>Waits until a key is deleted that was there in a revision; false if history has gone by: look
    /// again.</summary>
    /// <param name="key">The key.</param>
    /// <param name="revision">The revision.</param>
    /// <param name="put">Told of each put meanwhile; null: they do not matter.</param>
    /// <param name="cancellation">Ends the wait.</param>
    internal async Task<bool> DeletedAsync(
        Key key, long revision, Func<KeyValue, Task>? put, CancellationToken cancellation)
    {
        var options = new WatchOptions { FromRevision = revision + 1, WithoutPuts = put is null };
        try
        {
            await foreach (var change in WatchAsync(KeyRange.Only(key), options, cancellation).ConfigureAwait(false))
            {
                if (change.Kind == WatchEventKind.Delete) return true;
                if (put is not null) await put(change.Item).ConfigureAwait(false);
            }
        }
        catch (CompactedException)
        {
            // Whether it is there now, only a read tells.
        }

        return false;
    }
}
