using RecoverKV.Server.Archive.Format;

namespace RecoverKV.Server.Archive.Restoring;

/// <summary>One of the clusters that have archived under a key space's name, with its first and last point. A name has
/// several if it was reused, if the space was replaced, or if pools share the archive.</summary>
internal sealed record Generation(ClusterArchive Archive, Point Start, Point End)
{
    public Guid Cluster => Archive.Cluster;

    /// <summary>Those that have a snapshot or a log, oldest first.</summary>
    public static async Task<List<Generation>> ReadAsync(
        IEnumerable<ClusterArchive> archives, CancellationToken cancellation)
    {
        List<Generation> found = [];
        foreach (var archive in archives)
        {
            var inventory = await Inventory.ReadAsync(archive, cancellation);
            if (inventory.Objects.FirstOrDefault() is { } first)
                found.Add(new Generation(archive, first.End, inventory.Newest));
        }

        return [.. found.OrderBy(generation => generation.Start.Time)];
    }

    /// <inheritdoc/>
    public override string ToString() => $"{Cluster} ({Point.Show(Start.Time)} to {Point.Show(End.Time)})";
}
