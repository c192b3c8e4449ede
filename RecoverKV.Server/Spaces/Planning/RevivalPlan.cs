using RecoverKV.Client;
using RecoverKV.Client.Spaces;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>Where a <see cref="Revival"/> puts its replicas, and what that does to the disks. It is made from the
/// survey, and again once the files have been read. It has no clock or I/O.</summary>
internal sealed record RevivalPlan(SpaceRecord Space, DiskForecast Disk)
{
    /// <summary>What is known of the source.</summary>
    /// <param name="Holders">The nodes with its data, the best first.</param>
    /// <param name="Members">The size of its view.</param>
    /// <param name="Data">Null if only the files can tell.</param>
    /// <param name="Loss">Why writes may be missing; null if none can be.</param>
    public sealed record Findings(string[] Holders, int Members, StoreFigures? Data, string? Loss)
    {
        /// <summary>Data that lives on whole needs no second copy.</summary>
        public bool IsErasedBy(PoolCommand.Revive command) => Loss is null && command is not PoolCommand.Rescue;
    }

    /// <exception cref="SpaceException">An undo does not fit, or would evict another store.</exception>
    public static RevivalPlan Of(PoolSurvey survey, PoolCommand.Revive command, Revival revival, Findings found)
    {
        var (old, used) = (revival.Source.Space, found.Data?.UsedBytes ?? 0);
        var count = old.Target.Length > 0 ? old.Target.Length : found.Members;
        var quota = old.Quota > 0 ? old.Quota : Math.Max(CatalogueEditor.MinQuota, 2 * used);
        var space = (revival.Space with { Quota = quota, ExpectedBytes = found.Data?.MaxFileBytes }).Using(used);
        var placement = new Placement(survey);
        if (revival.Displaced?.Space is { } live && survey.Catalogue.IsCurrent(live)) placement.Release(live);
        var holders = found.Holders
            .Where((node, rank) => rank == 0 || survey.Nodes.GetValueOrDefault(node)?.IsCandidate == true);
        // The missing nodes of a rescue are lost, and those of an undo may be only down.
        var nodes = placement.Repair(space, holders, command is PoolCommand.Undo ? old.Target : [], count, used);
        var disk = Forecast(survey, revival, found, nodes, found.IsErasedBy(command));
        if (revival.Source.IsKept) RequireRoom(survey, revival.Source, found, disk);
        string?[] notes =
        [
            found.Loss, .. CatalogueEditor.Shortage(nodes, count) ?? [],
            space.EtcdPort != old.EtcdPort ? $"its etcd port {old.EtcdPort} is taken, so it has none" : null,
            .. disk.Warnings,
        ];
        return new(
            space with { Nodes = nodes, IsLossy = found.Loss is not null, Warnings = [.. notes.OfType<string>()] },
            disk);
    }

    private static DiskForecast Forecast(
        PoolSurvey survey, Revival revival, Findings found, string[] nodes, bool erases)
    {
        var (disk, (_, source, displaced)) = (new DiskForecast(survey), revival);
        var bytes = found.Data?.MaxFileBytes ?? found.Holders.Max(node => survey.DiskBytesOf(source.Space, node)) ?? 0;
        foreach (var node in nodes.Union(found.Holders))
        {
            var replica = nodes.Contains(node) ? DiskForecast.ForReplica(bytes) : 0;
            var files = found.Holders.Contains(node) ? survey.DiskBytesOf(source.Space, node) ?? 3 * bytes : 0;
            // Each holder reads a copy of its files. Nothing gives way during an undo, so there only the outcome
            // counts. A node of 0.5.0 always makes room for two copies.
            disk.Add(
                node,
                survey.Nodes.GetValueOrDefault(node)?.Report?.Free.Volume is null ? Math.Max(replica, 2 * files)
                : source.IsKept ? replica - (erases ? files : 0)
                : Math.Max(replica, files));
        }

        disk.Retire(source, erases);
        if (displaced is not null && displaced.Space.Id != source.Space.Id) disk.Retire(displaced, erases: false);
        return disk;
    }

    private static void RequireRoom(PoolSurvey survey, NamedStore source, Findings found, DiskForecast disk)
    {
        if (disk.Evicted.Find(store => store.Id != source.Info.Id) is { Nodes: [var first, ..] } other)
            throw Refusal(first, disk.MissingOn(first), $"without erasing the data of {other.Name}/{other.Id}");
        foreach (var node in found.Holders)
        {
            // The best holder also writes a backup, and restores it.
            var copies = Math.Max(
                survey.DiskBytesOf(source.Space, node) ?? 0,
                node == found.Holders[0] ? 2 * (found.Data?.UsedBytes ?? 0) : 0);
            if (copies - survey.Nodes.GetValueOrDefault(node)?.Report?.Free.Volume is > 0 and var missing)
                throw Refusal(node, missing, "from a working copy");
        }

        SpaceException Refusal(string node, long missing, string how) => new(
            SpaceError.NoCapacity,
            $"{node} lacks {(missing >> 20) + 1} MiB of disk space to bring {source.Space.Name} back {how}; free that "
            + "much, move a space off it, or give up another store with `recoverkv space delete --erase`");
    }
}
