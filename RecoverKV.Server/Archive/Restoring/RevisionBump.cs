using RecoverKV.Actors.Storage;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Archive.Format;

namespace RecoverKV.Server.Archive.Restoring;

/// <summary>How a restore changes the revision and the uid.</summary>
/// <param name="Given">The value of <c>--bump-revision</c>; 0 if it is absent.</param>
/// <param name="Keeps">Whether <c>--keep-revision</c> is given.</param>
internal readonly record struct RevisionBump(long Given, bool Keeps)
{
    /// <summary>The default for the writes that nothing records: a day at 10,000 a second.</summary>
    public const long Margin = 1_000_000_000;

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

    /// <summary>The warning for a restore that has not been compared with an archive, or is not bumped.</summary>
    public static string Warning(long bump) => bump == 0
        ? "the revision is not bumped. If an earlier store got further, its revisions and fencing tokens will repeat; "
            + "--bump-revision prevents that"
        : "a backup does not show what an archive has. If an earlier store got beyond the bumped revision, as after "
            + "another restore, its revisions and fencing tokens will repeat";

    /// <summary>The bump with which data continues above other stores.</summary>
    public long Above(BackupInfo data, IEnumerable<StoreFigures?> others) => Keeps
        ? 0
        : new StoreFigures(data.At.Value, data.Totals.Revision).Behind(others) + (Given > 0 ? Given : Margin);
}
