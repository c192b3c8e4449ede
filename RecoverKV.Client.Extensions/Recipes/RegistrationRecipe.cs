using Microsoft.Extensions.Logging;

namespace RecoverKV.Client.Extensions.Recipes;

/// <summary>Puts a key on a new lease, and watches it until it has to be put again.</summary>
internal sealed class RegistrationRecipe(
    IRecoverKvClient client, Key key, byte[] value, RegistrationOptions options, ILogger? logger, TimeProvider? time)
    : Recipe(client, "registration", key.ToString(), logger, time)
{
    // The lease of the last put. It is revoked only after the next put, so that an outage does not delete the key.
    private Lease? _lease;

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
        var lease = await Client.GrantLeaseAsync(options.TimeToLive, cancellationToken: stop).ConfigureAwait(false);
        var revision = await PutAsync(lease, stop).ConfigureAwait(false);
        ClusterLog.Registered(Logger, Name, lease.Id);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop, lease.Lost);
        try
        {
            await WatchAsync(lease.Id, revision, end.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            ClusterLog.RegistrationLost(Logger, Name, "its lease was revoked or could not be renewed");
        }
        catch (CompactedException)
        {
            // The key may have changed unseen, so it is put again.
        }
    }

    private async Task<long> PutAsync(Lease lease, CancellationToken stop)
    {
        var unused = lease;
        try
        {
            // Asking for the previous version refuses a user who could put the key but not watch it.
            var leased = new PutOptions { Lease = lease.Id, ReturnPrevious = true };
            var put = await Client.PutAsync(key, value, leased, stop).ConfigureAwait(false);
            (unused, _lease) = (_lease, lease);
            return put.Revision;
        }
        finally
        {
            if (unused is not null) await unused.DisposeAsync().ConfigureAwait(false);
        }
    }

    private async Task WatchAsync(long lease, long revision, CancellationToken end)
    {
        var changes = Client.WatchAsync(KeyRange.Only(key), new() { FromRevision = revision + 1 }, end);
        await foreach (var change in changes.ConfigureAwait(false))
        {
            var isDeleted = change.Kind == WatchEventKind.Delete;
            if (isDeleted || change.Item.Lease <= 0 || change.Item.Lease == lease)
            {
                var reason = isDeleted ? "the key was deleted" : "the key was overwritten";
                ClusterLog.RegistrationLost(Logger, Name, reason);
                return;
            }

            // Two processes that both put the key back would never stop.
            ClusterLog.RegistrationLost(Logger, Name, "another process has registered the key; waiting for it to end");
        }
    }
}
