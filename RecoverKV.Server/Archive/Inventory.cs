using RecoverKV.Server.Archive.Format;

namespace RecoverKV.Server.Archive;

/// <summary>A snapshot and the segments that follow it without a gap. Every point between its ends can be
/// restored.</summary>
internal sealed record Chain(SnapshotName Snapshot, IReadOnlyList<SegmentName> Segments)
{
    public Point Start => Snapshot.End;

    public Point End => Segments.Count > 0 ? Segments[^1].End : Start;
}

/// <summary>Uids that cannot be restored.</summary>
/// <param name="After">The last restorable point before them.</param>
/// <param name="Last">The last of them.</param>
/// <param name="Until">The time at which they end.</param>
internal sealed record Hole(Point After, long Last, long Until)
{
    /// <inheritdoc/>
    public override string ToString() =>
        $"uids {After.Uid + 1} to {Last}, from {Point.Show(After.Time)} to {Point.Show(Until)}";
}

/// <summary>What the names in a cluster's archive say can be restored. Segments may overlap, because two nodes may have
/// uploaded the same committed entries. Immutable.</summary>
/// <param name="snapshots">The snapshots, oldest first.</param>
/// <param name="segments">The segments, in any order.</param>
internal sealed class Inventory(IReadOnlyList<SnapshotName> snapshots, IEnumerable<SegmentName> segments)
{
    private readonly List<SegmentName> _segments = [.. segments.OrderBy(name => (name.First, name.End.Time))];

    public IReadOnlyList<SnapshotName> Snapshots => snapshots;

    public IEnumerable<ObjectName> Objects => snapshots.Concat<ObjectName>(_segments);

    /// <summary>The last point that any object has, restorable or not. There must be one.</summary>
    public Point Newest => Objects.MaxBy(name => (name.End.Uid, name.End.Revision, -name.End.Time))!.End;

    public static async Task<Inventory> ReadAsync(ClusterArchive archive, CancellationToken cancellation) => new(
        await archive.SnapshotsAsync(cancellation),
        await archive.SegmentsAsync(0, cancellation).ToListAsync(cancellation));

    public Inventory Without(IReadOnlySet<string> paths) => new(
        [.. snapshots.Where(name => !paths.Contains(name.Path))], _segments.Where(name => !paths.Contains(name.Path)));

    /// <summary>The fewest segments that continue the log after a uid, up to the first gap.</summary>
    public IEnumerable<SegmentName> Following(long uid)
    {
        for (var next = 0; ;)
        {
            SegmentName? longest = null;
            for (; next < _segments.Count && _segments[next].First <= uid + 1; next++)
            {
                if (_segments[next].End.Uid > (longest?.End.Uid ?? uid)) longest = _segments[next];
            }

            if (longest is null) yield break;
            yield return longest;
            uid = longest.End.Uid;
        }
    }

    /// <summary>Each segment that shares uids of a range with an earlier one, and that one.</summary>
    public IEnumerable<(SegmentName Earlier, SegmentName Later)> Overlaps(long after, long last)
    {
        SegmentName? longest = null;
        foreach (var name in _segments.Where(name => name.End.Uid > after && name.First <= last))
        {
            if (name.First <= longest?.End.Uid) yield return (longest, name);
            if (name.End.Uid > (longest?.End.Uid ?? 0)) longest = name;
        }
    }

    public Chain ChainFrom(SnapshotName snapshot) => new(snapshot, [.. Following(snapshot.End.Uid)]);

    /// <summary>The restorable ranges, oldest first.</summary>
    public List<Chain> Ranges()
    {
        List<Chain> ranges = [];
        foreach (var snapshot in snapshots)
        {
            if (ranges.Count == 0 || snapshot.End.Uid > ranges[^1].End.Uid) ranges.Add(ChainFrom(snapshot));
        }

        return ranges;
    }

    /// <summary>What lies between the ranges, and after the last one if there is log that no snapshot leads
    /// to.</summary>
    public List<Hole> Holes()
    {
        var ranges = Ranges();
        var holes = ranges.Zip(ranges.Skip(1), (one, next) => new Hole(one.End, next.Start.Uid - 1, next.Start.Time));
        if (ranges.Count > 0) holes = holes.Append(new Hole(ranges[^1].End, Newest.Uid, Newest.Time));
        return [.. holes.Where(hole => hole.Last > hole.After.Uid)];
    }

    /// <summary>Says which object is missing after the end of a chain.</summary>
    public string DescribeGap(Point end)
    {
        var last = _segments.Select(name => name.First - 1).Concat(snapshots.Select(name => name.End.Uid))
            .Where(uid => uid > end.Uid).DefaultIfEmpty(end.Uid + 1).Min();
        return $"the log of uids {end.Uid + 1} to {last} is missing";
    }
}
