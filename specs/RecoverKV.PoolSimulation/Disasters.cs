using RecoverKV.Client;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Archive;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.PoolSimulation;

/// <summary>Losses that need the operator. A restore uses the same addresses, and the spares survive it.</summary>
internal sealed class Disasters(World world)
{
    private readonly List<(Guid Cluster, StoreFigures Root, Dictionary<SpaceRecord, StoreFigures> Spaces)> _points = [];

    /// <summary>Remembers the present as a point of the archive, or as a backup of the pool.</summary>
    public void Remember() => _points.Add((
        world.Root.Cluster, world.Root.Data,
        world.Root.Records.Values.Where(space => space.Phase == SpacePhase.Open)
            .ToDictionary(space => space, space => world.Groups[space.Id].Data)));

    /// <param name="allSpaces">Whether it is <c>pool restore</c> onto empty disks, or else <c>restore</c>, which leaves
    /// the directory of the other spaces in place.</param>
    public async Task RestoreAsync(bool allSpaces)
    {
        world.Marks.Add(allSpaces ? "pool restore" : "restore in place");
        world.Trace(allSpaces ? "> pool restore" : "> restore in place");
        if (world.Root.CreatedAt > 1) world.Marks.Add("second restore");
        var (cluster, root, spaces) = world.Random.Pick(_points);
        world.Members = Array.FindAll(world.Machines, machine => !machine.IsSpare);
        foreach (var member in world.Members)
        {
            if (allSpaces) member.Wipe();
            else member.Kill();
        }

        world.Root = new RootSpace(world, await BumpAsync(SpaceName.Default, cluster, root));
        world.Revisions.Restored(world.Root);
        world.Promises.Forget();
        if (allSpaces && spaces.Count > 0) await WriteAsync(spaces);
        foreach (var member in world.Members) world.Faults.Heal(member);
    }

    /// <summary>All nodes of a space but one lose their disks.</summary>
    public void LoseQuorum(Group group)
    {
        foreach (var machine in group.Members.Skip(1).Select(node => world[node]))
        {
            if (world.Members is [var only] && only == machine) continue;
            machine.Wipe();
            world.Process.After(world.Random.OneOf(2, 60), machine.Start);
        }
    }

    private async Task<StoreFigures> BumpAsync(string name, Guid cluster, StoreFigures data)
    {
        using var store = new ArchiveListing(world);
        var source = new ClusterArchive(store, name, cluster, () => throw new NotSupportedException());
        var reached = world.HasArchive ? await RevisionBump.ReachedAsync(source, name, world.Trace, default) : [];
        var bump = new RevisionBump().Above(data, reached, world.Process.Time.GetUtcNow());
        return data with { Uid = data.Uid + bump, Revision = data.Revision + bump };
    }

    private async Task WriteAsync(Dictionary<SpaceRecord, StoreFigures> spaces)
    {
        var placed = PoolRestoration.Place([.. spaces.Keys], [.. world.Members.Select(member => member.Name)]);
        List<CatalogueRecord> records =
        [
            .. world.Members.Select(
                member => new NodeRecord(member.Name, member.Settings.Self.Endpoint, "") { Role = NodeRole.Member }),
        ];
        foreach (var (old, data) in spaces)
        {
            var start = await BumpAsync(old.Name, old.Cluster, data);
            var space = PoolRestoration.Successor(old, world.Random.Guid(), placed[old.Id], start);
            world.Add(new Group(world, space.Id, space.Name, start, space.Nodes));
            world.Revisions.Check(world.Groups[space.Id]);
            records.Add(space with { Cluster = world.Groups[space.Id].Cluster });
        }

        var catalogue = Catalogue.Empty.With(Catalogue.Empty.Next(world.Root.Cluster, records));
        foreach (var member in world.Members) member.TryWrite(new LocalCatalogue.Copy(catalogue, world.Root.Cluster));
    }
}
