using System.Text;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Spaces.Control;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Backups;

/// <summary>What a running pool knows about its stores, past and present.</summary>
/// <param name="Own">Its catalogue.</param>
/// <param name="Ancestors">The catalogues of the pools from which it was restored, in no order. They are still among
/// the keys of its default space, each under its own cluster id.</param>
/// <param name="Listed">Its live and orphaned spaces.</param>
/// <param name="Kept">The stores that an undo can bring back.</param>
internal sealed record PoolHistory(
    RecordedSpaces Own, List<RecordedSpaces> Ancestors, IReadOnlyList<SpaceInfo> Listed, IReadOnlyList<StoreInfo> Kept)
{
    private IEnumerable<RecordedSpaces> Catalogues => Ancestors.Prepend(Own);

    private IEnumerable<SpaceRecord> Records => Catalogues.SelectMany(catalogue => catalogue.All);

    /// <summary>This needs the role root.</summary>
    public static async Task<PoolHistory> AskAsync(RecoverKvClient client, CancellationToken cancellation)
    {
        // First, because it makes the controller of a restored pool write the keys.
        var list = await client.SendAsync(new PoolCommand.List(), cancellation);
        var cluster = (await client.ReadViewAsync(ReadConsistency.Linearizable, cancellation)).Cluster;
        var prefix = $"{CatalogueKeys.PrefixOf(cluster).Split('/')[0]}/";
        var values = (await client.RangeAsync(KeyRange.Prefix(prefix), cancellation)).Items
            .ToLookup(item => PoolOf(item.Key), item => item.Value);
        var ancestors = values.Where(pool => pool.Key != cluster && pool.Key != Guid.Empty)
            .Select(pool => new RecordedSpaces(pool.Key, pool));
        return new PoolHistory(new(cluster, values[cluster]), [.. ancestors], list.Spaces!, list.Kept ?? []);
    }

    public ArchiveSelection SelectionOf(string name) =>
        new(name, Own.Named(name), [.. Ancestors.SelectMany(pool => pool.Named(name))]);

    /// <summary>How far the stores of a name are known to have got.</summary>
    public IEnumerable<StoreFigures?> FiguresOf(string name) =>
        Records.Where(space => space.Name == name).Select(space => space.Figures);

    /// <summary>The name that a store has or had; null if the pool does not know it.</summary>
    public string? NameOf(Guid cluster) => cluster == Guid.Empty ? null
        : Catalogues.Any(pool => pool.Cluster == cluster) ? SpaceName.Default
        : Records.FirstOrDefault(space => space.Cluster == cluster)?.Name;

    /// <summary>Whether a store is known to be the live space of a name, or one of its predecessors.</summary>
    public bool IsInLineage(string name, Guid cluster)
    {
        // No record links a restored space to its original, so the name does, unless it has been reused.
        var isReused = Catalogues.Any(
            pool => pool.Named(name).Except(pool.Lineage(name)).Any(space => space.Cluster != Guid.Empty));
        return cluster != Guid.Empty
            && (isReused ? [Own] : Catalogues).Any(pool => pool.Lineage(name).Exists(one => one.Cluster == cluster));
    }

    // Empty unless the key is that of a space's record.
    private static Guid PoolOf(Key key) =>
        Encoding.UTF8.GetString(key.Bytes.Span).Split('/') is [_, var id, "space", _] && Guid.TryParse(id, out var pool)
            ? pool
            : Guid.Empty;
}
