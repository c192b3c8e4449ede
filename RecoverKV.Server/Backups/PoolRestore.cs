using System.Collections.Concurrent;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Common;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Backups;

/// <summary>A key space in a <see cref="NewPool"/>, with its new cluster id.</summary>
internal sealed record RestoredSpace(string Name, Guid Cluster, string[] Nodes, SpaceCopy Source);

/// <summary>Copies all spaces from a source to a new pool. A space that cannot be read is left out. A failure of the
/// default space or of the target ends the restore.</summary>
internal static class PoolRestore
{
    // A small space spends most of its time waiting for the bucket and for syncs.
    private const int AtOnce = 16;

    public static async Task<(List<RestoredSpace> Restored, List<SpaceFailure> Failures)> RunAsync(
        IPoolSource source, NewPool pool, IStepProgress progress, CancellationToken cancellation)
    {
        var (root, recorded) = await source.ReadDefaultAsync(pool.TemporaryFile(SpaceName.Default), cancellation);
        var cluster = pool.WriteDefault(root);
        CheckpointFile.Delete(pool.TemporaryFile(SpaceName.Default));
        var failures = new ConcurrentQueue<SpaceFailure>(await source.FindUnrecordedAsync(recorded, cancellation));

        var (spaces, written) = (recorded.Open, new ConcurrentQueue<(SpaceRecord Space, SpaceCopy Copy)>());
        var nodes = pool.Place(spaces);
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = AtOnce, CancellationToken = cancellation };
        await Parallel.ForEachAsync(spaces.OrderByDescending(space => space.Quota), parallel, async (space, token) =>
        {
            progress.Show("restoring the key spaces", (double)written.Count / spaces.Count);
            var temporary = pool.TemporaryFile(space.Name);
            try
            {
                var copy = await source.ReadAsync(space, temporary, token);
                var record = await OwnThread.Run(() => pool.Write(space, nodes[space.Id], copy), token);
                written.Enqueue((record with { FormerClusters = UserLineage.ClustersOf(space, recorded.All) }, copy));
            }
            catch (Exception e) when (e is ArchiveException or BadBackupException)
            {
                failures.Enqueue(new(space.Name, e.Message) { Options = OptionsOf(space, nodes[space.Id].Length) });
            }

            CheckpointFile.Delete(temporary);
        });

        pool.Finish(cluster, [.. written.Select(one => one.Space)]);
        var others = written.OrderBy(one => one.Space.Name, StringComparer.Ordinal)
            .Select(one => new RestoredSpace(one.Space.Name, one.Space.Cluster, one.Space.Nodes, one.Copy));
        return ([new(SpaceName.Default, cluster, pool.Members, root), .. others], [.. failures]);
    }

    private static string OptionsOf(SpaceRecord space, int replicas) =>
        $" --quota {ByteSize.Up(space.Quota)} --replicas {replicas}"
        + (space.EtcdPort > 0 ? $" --etcd-port {space.EtcdPort}" : "")
        + (space.RateLimit > 0 ? $" --rate-limit {space.RateLimit}" : "")
        + (space.UserRateLimit > 0 ? $" --user-rate-limit {space.UserRateLimit}" : "");
}
