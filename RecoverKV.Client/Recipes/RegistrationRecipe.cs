using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Recipes;

/// <summary>Puts a key on a new lease, and watches it until it has to be put again.</summary>
internal sealed class RegistrationRecipe(
    IRecoverKvClient client, string kind, Key key, byte[] value, TimeSpan timeToLive, IRecipeLog log,
    TimeProvider? time = null) : Recipe(client, kind, key.ToString(), log, time)
{
    private readonly IRecipeLog _log = log;

    // The lease of the last put. It is revoked only after the next put, so that an outage does not delete the key.
    private volatile Lease? _lease;

    /// <summary>Gives the condition of each put, or throws if there must be none now.</summary>
    internal Func<IRecoverKvClient, CancellationToken, Task<Condition>>? Guard { get; init; }

    /// <summary>Whether the key is certainly present, by this process's clock.</summary>
    internal bool IsHeld => Problem is null && _lease is { IsValid: true };

    internal override async Task RunAsync(CancellationToken stop)
    {
        try
        {
            await base.RunAsync(stop).ConfigureAwait(false);
        }
        finally
        {
            if (_lease is not null) await _lease.DisposeAsync().ConfigureAwait(false);
        }
    }

    protected override async Task AttemptAsync(CancellationToken stop)
    {
        var client = await LazyClient.PinAsync(Client, stop).ConfigureAwait(false);
        var guard = Guard is null ? null : await Guard(client, stop).ConfigureAwait(false);
        var lease = await client.GrantLeaseAsync(timeToLive, cancellationToken: stop).ConfigureAwait(false);
        var revision = await PutAsync(client, guard, lease, stop).ConfigureAwait(false);
        WorksWith(lease);
        _log.Registered(Name, lease.Id);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop, lease.Lost);
        try
        {
            await WatchAsync(client, lease.Id, revision, end.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            Lost("its lease was revoked or could not be renewed");
        }
        catch (CompactedException)
        {
            // The key may have changed unseen, so it is put again.
        }
    }

    private async Task<long> PutAsync(IRecoverKvClient client, Condition? guard, Lease lease, CancellationToken stop)
    {
        var unused = lease;
        try
        {
            // Asking for the previous version refuses a user who could put the key but not watch it.
            var leased = new PutOptions { Lease = lease.Id, ReturnPrevious = true };
            var revision = guard is null
                ? (await client.PutAsync(key, value, leased, stop).ConfigureAwait(false)).Revision
                : await client.TransactAsync(new([guard], [Operation.Put(key, value, lease.Id)], []), stop)
                    .ConfigureAwait(false) is { Succeeded: true } put
                    ? put.Revision
                    : throw new TakenException("Another process was first.");
            (unused, _lease) = (_lease, lease);
            return revision;
        }
        finally
        {
            if (unused is not null) await unused.DisposeAsync().ConfigureAwait(false);
        }
    }

    private async Task WatchAsync(IRecoverKvClient client, long lease, long revision, CancellationToken end)
    {
        var changes = client.WatchAsync(KeyRange.Only(key), new() { FromRevision = revision + 1 }, end);
        await foreach (var change in changes.ConfigureAwait(false))
        {
            var isDeleted = change.Kind == WatchEventKind.Delete;
            if (isDeleted || change.Item.Lease <= 0 || change.Item.Lease == lease)
            {
                Lost(isDeleted ? "the key was deleted" : "the key was overwritten");
                return;
            }

            // Two processes that both put the key back would never stop.
            Lost("another process has registered the key; waiting for it to end");
        }
    }

    private void Lost(string reason)
    {
        Stalls($"It was lost: {reason}.");
        _log.RegistrationLost(Name, reason);
    }
}
