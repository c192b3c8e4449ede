using System.Globalization;

namespace RecoverKV.Server.Archive.Format;

/// <summary>A point of a cluster's history.</summary>
/// <param name="Uid">The last write that it includes.</param>
/// <param name="Revision">Its revision. For a segment that does not end at a mark, this is a lower bound.</param>
/// <param name="Time">A time by which that write had been applied, in Unix milliseconds.</param>
internal readonly record struct Point(long Uid, long Revision, long Time)
{
    /// <summary>The end of the year 9999.</summary>
    public const long MaxTime = 253_402_300_799_999;

    /// <summary>The start of an object's name. Names sort by uid, and a listing is enough to plan a restore.</summary>
    public string Text => FormattableString.Invariant($"{Uid:D16}-{Revision}-{Math.Max(Time, 0)}");

    /// <summary>A time in RFC 3339.</summary>
    public static string Show(long time) => DateTimeOffset.FromUnixTimeMilliseconds(time)
        .ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <summary>Reads a name that is a point and one more field; null if it is not.</summary>
    public static (Point Point, string Field)? Parse(string name) => name.Split('-') is [var a, var b, var c, var field]
        && (Number(a), Number(b), Number(c)) is ({ } uid, { } revision, <= MaxTime and { } time)
            ? (new Point(uid, revision, time), field)
            : null;

    public static long? Number(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    /// <inheritdoc/>
    public override string ToString() => $"revision {Revision} (uid {Uid}, {Show(Time)})";
}

/// <summary>An object that a restore can end with, below <c>SPACE/CLUSTER/</c>.</summary>
/// <param name="End">The point that it leads to.</param>
/// <param name="Bytes">Its stored size, if it was listed.</param>
internal abstract record ObjectName(Point End, long Bytes)
{
    public abstract string Path { get; }
}

/// <summary>A <see cref="Segment"/>: <c>log/LAST-REVISION-TIME-FIRST</c>.</summary>
internal sealed record SegmentName(long First, Point End, long Bytes = 0) : ObjectName(End, Bytes)
{
    public const string Directory = "log/";

    /// <inheritdoc/>
    public override string Path => $"{Directory}{End.Text}-{First}";

    public static SegmentName? Parse(string name, long bytes) =>
        Point.Parse(name) is var (end, field) && Point.Number(field) is > 0 and { } first && first <= end.Uid
            ? new SegmentName(first, end, bytes)
            : null;
}

/// <summary>A <see cref="Manifest"/>: <c>snapshots/UID-REVISION-TIME-ID</c>. Its parts are <c>parts/UID-ID-N</c>. The
/// random id keeps two uploads of one uid apart. <c>Stored</c> is by the clock of the store.</summary>
internal sealed record SnapshotName(Point End, Guid Id, DateTime Stored = default, long Bytes = 0)
    : ObjectName(End, Bytes)
{
    public const string Directory = "snapshots/", PartDirectory = "parts/";

    /// <inheritdoc/>
    public override string Path => $"{Directory}{End.Text}-{Id:N}";

    /// <summary>What the names of its parts start with, within their directory.</summary>
    public string PartPrefix => $"{End.Uid:D16}-{Id:N}-";

    public static SnapshotName? Parse(string name, DateTime stored, long bytes) =>
        Point.Parse(name) is var (end, field) && Guid.TryParseExact(field, "N", out var id)
            ? new SnapshotName(end, id, stored, bytes)
            : null;

    /// <summary>The uid and the id in the name of a part; null if it is not one.</summary>
    public static (long Uid, Guid Id)? OfPart(string name) => name.Split('-') is [var a, var b, _]
        && Point.Number(a) is { } uid && Guid.TryParseExact(b, "N", out var id)
            ? (uid, id)
            : null;

    public string PartPath(int index) => $"{PartDirectory}{PartPrefix}{index:D6}";
}
