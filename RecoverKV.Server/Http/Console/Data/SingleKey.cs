using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Writes;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>Reads, puts and deletes one key. An edit applies only if the key still has the mod revision that the page
/// showed, which is 0 for a new key. The client refuses to write reserved keys.</summary>
internal static class SingleKey
{
    /// <summary>Reads a key as of a revision, or the current one with 0.</summary>
    public sealed record Get(string Key, long Revision = 0);

    public sealed record Put(string Key, byte[] Value, long ModRevision);

    public sealed record Delete(string Key, long ModRevision);

    /// <summary>The item is null if the key is absent, or if the revision has been compacted.</summary>
    public sealed record Found(Item? Item, bool IsCompacted = false, bool MayWrite = false);

    /// <summary>A version of a key. The time that its lease has left is in milliseconds. It is hidden from a user who
    /// may not read all keys of the lease.</summary>
    public sealed record Item(
        ReadOnlyMemory<byte> Value, long Version, long CreateRevision, long ModRevision, long Lease, long? LeaseLeft,
        bool IsLeaseHidden);

    public sealed record Edited(bool IsApplied);

    public static async Task<Found> GetAsync(RecoverKvClient client, Get request, CancellationToken cancellation)
    {
        var key = KeyRange.Only(KeyText.Parse(request.Key));
        try
        {
            if (await VersionAsync(client, key, request.Revision, cancellation) is not { } item) return new Found(null);
            var (left, isHidden) = await LeaseLeftAsync(client, item.Lease, cancellation);
            return new Found(
                new Item(item.Value, item.Version, item.CreateRevision, item.ModRevision, item.Lease, left, isHidden));
        }
        catch (CompactedException)
        {
            return new Found(null, IsCompacted: true);
        }
    }

    /// <summary>The version of a key at a revision, which may be only in the history files; null if it was
    /// absent.</summary>
    /// <exception cref="CompactedException">The history does not reach back to the revision.</exception>
    public static async Task<KeyValue?> VersionAsync(
        RecoverKvClient client, KeyRange key, long revision, CancellationToken cancellation)
    {
        try
        {
            return ItemOf(await client.RangeAsync(
                new RangeQuery { Range = key, Revision = revision }, cancellationToken: cancellation));
        }
        catch (CompactedException)
        {
            var now = await client.RangeAsync(new RangeQuery { Range = key }, cancellationToken: cancellation);
            var change = await client.History.ChangesAsync(key, revision, now.Revision, keysOnly: false, cancellation)
                .FirstOrDefaultAsync(cancellation);
            return change is null ? ItemOf(now) : change.Before;
        }

        static KeyValue? ItemOf(RangeResult read) =>
            read.Items is [var item] && !ReservedKeys.Holds(item.Key) ? item : null;
    }

    /// <summary>Stores a value. An existing key keeps its lease.</summary>
    public static Task<Edited> PutAsync(IWriter writer, Put request, CancellationToken cancellation)
    {
        var key = KeyText.Parse(request.Key);
        var put = new TransactionOperation.Put(key, request.Value, KeepLease: request.ModRevision != 0);
        return EditAsync(writer, Condition.Unchanged(key, request.ModRevision), put, cancellation);
    }

    public static Task<Edited> DeleteAsync(IWriter writer, Delete request, CancellationToken cancellation)
    {
        var key = KeyText.Parse(request.Key);
        return EditAsync(writer, Condition.Unchanged(key, request.ModRevision), Operation.Delete(key), cancellation);
    }

    private static async Task<(long? Left, bool IsHidden)> LeaseLeftAsync(
        RecoverKvClient client, long lease, CancellationToken cancellation)
    {
        try
        {
            return (lease == 0 ? null : (await client.GetLeaseAsync(lease, cancellation))?.Left, false);
        }
        catch (PermissionDeniedException)
        {
            return (null, true);
        }
    }

    private static async Task<Edited> EditAsync(
        IWriter writer, Condition unchanged, TransactionOperation edit, CancellationToken cancellation) =>
        new((await writer.WriteAsync(new(new Transaction([unchanged], [edit], [])), cancellation))
            .Transaction!.Succeeded);
}
