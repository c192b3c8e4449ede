using RecoverKV.Actors.Storage;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Archive.Format;

namespace RecoverKV.Server.Archive.Restoring;

/// <summary>Decides where the revision and the uid continue when a store comes back, or a name is used again.</summary>
/// <param name="Given">The value of <c>--bump-revision</c>; null if it is absent.</param>
internal readonly record struct RevisionBump(long? Given)
{
    /// <summary>For the writes that nothing records, if the clock is of no use: a day at 10,000 a second.</summary>
    public const long Margin = 1_000_000_000;

    private static readonly DateTimeOffset Origin = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>Whether the numbers, the key history and the leases stay as they are.</summary>
    public bool Keeps => Given == 0;

    /// <summary>How far all stores in an archive have got that have the name of the source or of the target. Clients
    /// may have seen the revisions of any of them.</summary>
    public static async Task<List<StoreFigures>> ReachedAsync(
        ClusterArchive source, string target, Action<string> report, CancellationToken cancellation)
    {
        List<Generation> all = [];
        foreach (var name in new[] { source.Space, target }.Distinct())
        {
            try
            {
                all.AddRange(await Generation.ReadAsync(await source.SiblingsAsync(name, cancellation), cancellation));
            }
            catch (ArchiveException e) when (name != source.Space)
            {
                // A tenant's credentials may reach only its own part.
                report($"warning: the revisions and fencing tokens of {name} may repeat: {e.Message}");
            }
        }

        return all.ConvertAll(one => one.Figures);
    }

    /// <summary>The risk of the number that the user has given; null if there is none.</summary>
    public string? Warning => Given switch
    {
        null => null,
        0 => "the revision is kept. If an earlier store got further, its revisions and fencing tokens will repeat, and "
            + "its locks and leases are valid again",
        _ => "if an earlier store got beyond the bumped revision, as after another restore, its revisions and fencing "
            + "tokens will repeat; without --bump-revision they do not",
    };

    /// <summary>The same, or the risk of a move from etcd.</summary>
    public string? WarningOf(RestoreEdit edit) => Warning ?? (edit.Bump > 0 ? null
        : "as in a move from etcd, the revision and the leases are kept. If writes were taken after this snapshot, "
            + "revisions and fencing tokens will repeat; --bump-revision prevents that");

    /// <summary>What to add to the revision and the uid of some data, so that they are above all that clients can have
    /// seen.</summary>
    /// <remarks>A lost store cannot be asked how far it got. But no store takes a million writes a second, so none has
    /// passed the microseconds since <see cref="Origin"/>. No margin is added to those: a store that started ahead of
    /// the clock would be ahead of the next restore too.</remarks>
    /// <param name="data">How far the data has got.</param>
    /// <param name="others">How far the stores of its name are known to have got.</param>
    /// <param name="now">The wall clock.</param>
    /// <param name="isWhole">Whether the data has every write of its store, which then simply goes on.</param>
    public long Above(StoreFigures data, IEnumerable<StoreFigures?> others, DateTimeOffset now, bool isWhole = false)
    {
        var behind = data.Behind(others);
        if (Given is { } given) return given == 0 ? 0 : behind + given;
        if (isWhole && behind == 0) return 0;
        var toClock = (now - Origin).Ticks / TimeSpan.TicksPerMicrosecond - Math.Min(data.Uid, data.Revision);
        return toClock > behind ? toClock : behind + Margin;
    }

    /// <summary>The same for a backup, at the present time.</summary>
    /// <param name="data">The backup.</param>
    /// <param name="others">How far the stores of its name are known to have got.</param>
    /// <param name="isMove">Whether its clients come with it from etcd. They then keep their leases.</param>
    public RestoreEdit EditOf(BackupInfo data, IReadOnlyList<StoreFigures?> others, bool isMove = false)
    {
        var figures = new StoreFigures(data.At.Value, data.Totals.Revision);
        return new RestoreEdit(
            Above(figures, others, TimeProvider.System.GetUtcNow(), isMove), isMove && figures.Behind(others) == 0);
    }
}
