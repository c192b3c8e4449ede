using RecoverKV.Server.Archive.Format;

namespace RecoverKV.Server.Archive.Restoring;

/// <summary>Replays chains, and makes up for no bad object.</summary>
internal static class ArchiveCheck
{
    /// <summary>Replays from each snapshot to the next one, whose digest must be the same, or to the end of its
    /// log.</summary>
    /// <param name="archive">The archive.</param>
    /// <param name="all">False checks only the newest snapshot.</param>
    /// <param name="progress">Receives the current step, and the share of it that is done.</param>
    /// <param name="verified">Receives the start and the result of each replay.</param>
    /// <param name="cancellation">Ends it.</param>
    /// <returns>The bad objects and the holes.</returns>
    public static async Task<List<string>> RunAsync(
        ClusterArchive archive, bool all, Action<string, double> progress, Action<Point, Replay> verified,
        CancellationToken cancellation)
    {
        var inventory = await Inventory.ReadAsync(archive, cancellation);
        var (snapshots, problems) = (inventory.Snapshots, new List<string>());
        if (snapshots.Count == 0) return [$"the snapshot of cluster {archive.Cluster} is missing, or not complete yet"];
        for (var i = all ? 0 : snapshots.Count - 1; i < snapshots.Count; i++)
        {
            var (start, next) = (snapshots[i].End, snapshots.ElementAtOrDefault(i + 1));
            var (replay, end) = (new Replay(archive), (next?.End ?? inventory.Newest).Uid);
            await archive.CompareAsync(inventory.Overlaps(start.Uid, end), cancellation);
            try
            {
                await replay.LoadAsync(snapshots[i], share => progress("reading the snapshot", share), cancellation);
                await foreach (var (name, read) in ReadAhead.Of(
                    inventory.Following(start.Uid), ArchiveReader.SegmentsAhead, archive.ReadAsync, cancellation))
                {
                    if (replay.Point.Uid == end) break;
                    replay.Apply(name, await read, end, long.MaxValue);
                    progress("replaying the log", (double)(replay.Point.Uid - start.Uid) / (end - start.Uid));
                }

                if (replay.Point.Uid < end) problems.Add(inventory.DescribeGap(replay.Point));
                else if (next is not null)
                    replay.Compare(next, next.End.Revision, (await archive.ReadAsync(next, cancellation)).Digest);
                verified(start, replay);
            }
            catch (BadObjectException e)
            {
                problems.Add(e.Message);
            }
        }

        return [.. problems.Distinct()];
    }
}
