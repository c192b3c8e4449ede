using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Akka.Coordination;

/// <summary>
/// One attempt to own the key of a <see cref="RecoverKvLease"/>, and the ownership if it succeeds. Each claim has a
/// client lease of its own, to which the key is attached. Revoking that client lease settles an attempt whose outcome
/// is unknown: it deletes the key if the put was applied, and makes the put fail if it is still in flight.
/// </summary>
internal sealed class LeaseClaim(RecoverKvClient client, Lease lease, Key key)
{
    private volatile bool _isRevoked;

    /// <summary>Whether the nodes cannot have expired the client lease yet, by this process's clock.</summary>
    internal bool IsValid => lease.IsValid;

    /// <summary>Cancelled before the nodes can expire the client lease, and after a change to the key.</summary>
    internal CancellationToken Lost => lease.Lost;

    /// <summary>Creates the key, unless it exists.</summary>
    internal async Task<bool> TryTakeAsync(string owner, CancellationToken cancellation)
    {
        var result = await client.Transaction()
            .If(Condition.Absent(key))
            .Then(Operation.Put(key, owner, lease.Id))
            .CommitAsync(cancellation).ConfigureAwait(false);
        if (result.Succeeded) _ = AbandonWhenChangedAsync(result.Revision);
        return result.Succeeded;
    }

    /// <summary>Stops renewing the client lease, which then expires unless it is revoked.</summary>
    internal void Abandon() => lease.Lose();

    /// <summary>Stops renewing the client lease, and revokes it as soon as the cluster responds.</summary>
    internal void Discard()
    {
        if (!_isRevoked) _ = lease.DisposeAsync().AsTask();
    }

    /// <summary>When this returns, the claim does not own the key and never will.</summary>
    internal async Task RevokeAsync(CancellationToken cancellation)
    {
        // In another cluster, the id may belong to someone else's client lease.
        if (client.IsReplaced) return;
        try
        {
            await client.RevokeLeaseAsync(lease.Id, cancellation).ConfigureAwait(false);
        }
        catch (LeaseUnknownException)
        {
            // It has expired, or an earlier attempt has revoked it.
        }
        catch
        {
            Discard();
            throw;
        }

        _isRevoked = true;
    }

    // An operator may delete or overwrite the key. Renewals would not notice that, because the client lease lives on.
    private async Task AbandonWhenChangedAsync(long created)
    {
        try
        {
            for (var seen = created; !await IsChangedAfterAsync(seen).ConfigureAwait(false);)
            {
                try
                {
                    var found = await client.RangeAsync(
                        new RangeQuery { Range = KeyRange.Only(key), KeysOnly = true },
                        cancellationToken: lease.Ended).ConfigureAwait(false);
                    if (found.Items is not [var item] || item.ModRevision != created) break;
                    seen = found.Revision;
                }
                catch (NotDoneException)
                {
                    // No node answered in time. The next watch waits until one does.
                }
            }
        }
        catch (Exception e) when (e is OperationCanceledException or RecoverKvException or ObjectDisposedException)
        {
            // The claim has ended, the client was closed, or the nodes belong to another cluster.
        }

        Abandon();
        // The owner has the rest of the time to live to stop. After an outage, the cluster would grant it all again.
        while (lease.TimeLeft is > 0 and var left)
            await Task.Delay((int)Math.Min(left, int.MaxValue)).ConfigureAwait(false);
        Discard();
    }

    /// <summary>Waits for a change of the key. Returns false if the next revision has been compacted.</summary>
    private async Task<bool> IsChangedAfterAsync(long revision)
    {
        var changes = client.WatchAsync(KeyRange.Only(key), new() { FromRevision = revision + 1 }, lease.Ended);
        try
        {
            await foreach (var _ in changes.ConfigureAwait(false)) break;
            return true;
        }
        catch (CompactedException)
        {
            return false;
        }
    }
}
