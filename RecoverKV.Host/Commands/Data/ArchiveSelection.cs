using RecoverKV.Server.Archive;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Host.Commands.Data;

/// <summary>A key space to read from an archive.</summary>
/// <param name="Space">Its name.</param>
/// <param name="Records">The spaces that have had this name in a running pool, the latest first.</param>
internal sealed record ArchiveSelection(string Space, List<SpaceRecord> Records)
{
    /// <summary>The cluster that was being written at a time, or else that of the latest space. Null if the pool knows
    /// none of them.</summary>
    /// <exception cref="UsageException">The archive has only earlier spaces, which may be another tenant's.</exception>
    public async Task<ClusterArchive?> ChooseAsync(
        List<ClusterArchive> archives, DateTimeOffset? time, CancellationToken cancellation)
    {
        var known = await Generation.ReadAsync(
            archives.Where(archive => Records.Exists(space => space.Cluster == archive.Cluster)), cancellation);
        if (known.Count == 0) return null;
        var at = time?.ToUnixTimeMilliseconds();
        var chosen = known.Find(one => one.Start.Time <= at && at <= one.End.Time)
            ?? known.Find(one => one.Cluster == Records[0].Cluster && (known.Count == 1 || !(at < one.Start.Time)));
        return chosen?.Archive ?? throw new UsageException(
            $"the archive does not have the latest key space named {Space} at that point; choose one of "
            + $"{string.Join(", ", known)} with --cluster");
    }
}
