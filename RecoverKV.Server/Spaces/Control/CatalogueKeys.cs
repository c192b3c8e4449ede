using RecoverKV.Client;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>
/// The catalogue in the default space: one reserved key for each record, and one with the version, on which every
/// change is conditional. The keys have the cluster id in their names, so a restored copy does not take over the
/// original's spaces. If they are missing, this cluster's copies on the nodes replace them. Not thread-safe.
/// </summary>
internal sealed class CatalogueKeys(IPoolNode host, Guid cluster)
{
    private readonly string _prefix = PrefixOf(cluster);

    // The version in the default space, and the revision at which it was written.
    private (long Version, long Revision) _stored;

    public Guid Cluster => cluster;

    private Key VersionKey => VersionKeyOf(cluster);

    private int RecordsPerWrite =>
        Math.Clamp(host.Settings.ProtocolOptions(Guid.Empty, 1, 0).MaxTransactionOperations - 1, 1, 32);

    /// <summary>The key that a default space has if it has a catalogue.</summary>
    public static Key VersionKeyOf(Guid cluster) => $"{PrefixOf(cluster)}version";

    /// <summary>Brings this node's copy up to date.</summary>
    /// <exception cref="RecoverKvException">The default space is not available.</exception>
    public async Task LoadAsync(CancellationToken stop)
    {
        var version = await host.Root.ReadAsync(VersionKey);
        if (host.Catalogue.Own is { Catalogue.Version: > 0 } own && own.Cluster != cluster)
            await host.Catalogue.ReplaceAsync(Catalogue.Empty, cluster);
        if (version is not { } json)
        {
            _stored = default;
            return;
        }

        if (Decode<CatalogueDelta>(json).Version == _stored.Version && _stored.Revision > 0) return;
        var items = (await host.Root.ReadAllAsync(_prefix, stop)).ToLookup(i => i.Key == VersionKey);
        if (items[true].ToList() is not [var head]) throw Conflict();
        var stored = Decode<CatalogueDelta>(head.Value);
        stored = stored with { Records = [.. items[false].Select(i => Decode<CatalogueRecord>(i.Value))] };
        await host.Catalogue.MergeAsync(stored, cluster);
        if (host.Catalogue.Current.Pool != stored.Pool)
            await host.Catalogue.ReplaceAsync(Catalogue.Empty.With(stored), cluster);
        _stored = (stored.Version, head.Revision);
    }

    /// <summary>Writes what only the nodes' copies have.</summary>
    public async Task RepairAsync(CancellationToken stop)
    {
        var missing = host.Catalogue.Current.After(_stored.Version);
        var chunks = missing.Records.Chunk(RecordsPerWrite).ToList();
        if (chunks.Count == 0) return;
        // Nodes that are down may have later versions than this copy, and would ignore changes with the same numbers.
        if (_stored.Version == 0) missing = missing with { Version = missing.Version + Catalogue.RepairGap };
        foreach (var records in chunks)
            await WriteAsync(missing with { Records = records }, isComplete: records == chunks[^1], stop);
        await host.Catalogue.MergeAsync(missing, cluster);
    }

    /// <summary>Changes the catalogue. A long list takes several versions.</summary>
    /// <exception cref="RecoverKvException">That failed, or another controller was first.</exception>
    public async Task CommitAsync(IEnumerable<CatalogueRecord> changes, CancellationToken stop)
    {
        foreach (var records in changes.Select(WithoutForeignArchive).Chunk(RecordsPerWrite))
        {
            var delta = host.Catalogue.Current.Next(cluster, records);
            if (delta.Since != _stored.Version) throw Conflict();
            await WriteAsync(delta, isComplete: true, stop);
            await host.Catalogue.MergeAsync(delta, cluster);
        }
    }

    public static string PrefixOf(Guid cluster) => $"\0grpc-pool/{cluster:N}/";

    private static T Decode<T>(ReadOnlyMemory<byte> json) => NodeJson.Decode<T>(json.Span);

    private static StoredKey Put<T>(Key key, T value) => new(key, NodeJson.Encode(value));

    // A deleted record with a cluster id permits a purge. The archive of a space that was taken over by a pool without
    // one is not that pool's.
    private CatalogueRecord WithoutForeignArchive(CatalogueRecord record) =>
        record is SpaceRecord { Phase: SpacePhase.Deleted } space && host.Settings.Archive is null
        && host.Catalogue.Current.Pool != cluster
            ? space with { Cluster = Guid.Empty }
            : record;

    private NotDoneException Conflict()
    {
        _stored = default;
        return new NotDoneException("the catalogue was changed concurrently");
    }

    private async Task WriteAsync(CatalogueDelta delta, bool isComplete, CancellationToken stop)
    {
        var puts = delta.Records.Select(record => Put(
            _prefix + (record is SpaceRecord space ? $"space/{space.Id:N}" : $"node/{((NodeRecord)record).Name}"),
            record)).ToList();
        if (isComplete) puts.Add(Put(VersionKey, delta with { Since = 0, Records = [] }));
        var revision = await host.Root.TryWriteAsync(VersionKey, _stored.Revision, puts, stop) ?? throw Conflict();
        if (isComplete) _stored = (delta.Version, revision);
    }
}
