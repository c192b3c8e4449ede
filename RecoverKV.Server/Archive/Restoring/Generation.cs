using RecoverKV.Client.Spaces;
using RecoverKV.Server.Archive.Format;

namespace RecoverKV.Server.Archive.Restoring;

/// <summary>One of the clusters that have archived under a key space's name, with its first and last point. A name has
/// several if it was reused, if the space was replaced, or if pools share the archive.</summary>
internal sealed record Generation(ClusterArchive Archive, Point Start, Point End)
{
    public Guid Cluster => Archive.Cluster;

    /// <summary>The time between its first and its last snapshot. Once retention has moved its start, this is at least
    /// the retention time.</summary>
    public TimeSpan SnapshotSpan { get; init; }

    public StoreFigures Figures => new(End.Uid, End.Revision);

    /// <summary>Those that have a snapshot or a log, oldest first.</summary>
    public static async Task<List<Generation>> ReadAsync(
        IEnumerable<ClusterArchive> archives, CancellationToken cancellation)
    {
        List<Generation> found = [];
        foreach (var archive in archives)
        {
            var inventory = await Inventory.ReadAsync(archive, cancellation);
            if (inventory.Objects.FirstOrDefault() is not { } first) continue;
            var span = inventory.Snapshots is [.., var last] ? last.End.Time - first.End.Time : 0;
            found.Add(new(archive, first.End, inventory.Newest) { SnapshotSpan = TimeSpan.FromMilliseconds(span) });
        }

        return [.. found.OrderBy(generation => generation.Start.Time)];
    }

    /// <inheritdoc/>
    public override string ToString() => $"{Cluster} ({Point.Show(Start.Time)} to {Point.Show(End.Time)})";
}
