using RecoverKV.Actors;
using RecoverKV.Actors.Common;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Storage;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Backups;

/// <summary>The data directories of a restored pool. They appear only when all are complete. Several spaces can be
/// written at once.</summary>
/// <param name="directory">Their parent.</param>
/// <param name="members">The <see cref="RestoredNodes">nodes</see> of the default space.</param>
/// <param name="spares">The other nodes, with their addresses.</param>
internal sealed class NewPool(string directory, string[] members, string[] spares) : IDisposable
{
    private readonly string? _created = DurableFiles.FirstMissing(directory);
    private readonly Dictionary<string, string> _staging = [];

    // The controller replaces the placeholder of a member whose address is not given.
    private readonly Dictionary<string, string> _addresses = members.Concat(spares).ToDictionary(
        RestoredNodes.NameOf, node => Member.Parse(node)?.Endpoint ?? $"{PlaceholderOf(members, node)}:1");

    public string[] Members { get; } = Array.ConvertAll(members, RestoredNodes.NameOf);

    private string[] Nodes => [.. Members, .. spares.Select(RestoredNodes.NameOf)];

    private string Scratch => Path.Combine(_staging[Members[0]], "partial");

    /// <exception cref="BadBackupException">A data directory has data.</exception>
    public void Begin()
    {
        Backup.CheckTargets(directory, Nodes);
        foreach (var node in Nodes)
            DurableFiles.CreateDirectory(_staging[node] = Backup.NewStaging(Path.Combine(directory, node)));
        Directory.CreateDirectory(Scratch);
    }

    public string TemporaryFile(string space) => DeviceNames.Combine(Scratch, $"{space}.rkv");

    /// <inheritdoc cref="PoolRestoration.Place"/>
    public Dictionary<Guid, string[]> Place(List<SpaceRecord> spaces) => PoolRestoration.Place(spaces, Nodes);

    /// <summary>Writes the default space, and returns its new cluster id.</summary>
    public Guid WriteDefault(SpaceCopy copy) =>
        Backup.WriteReplicas(copy.File, copy.Info, copy.Edit, members, node => _staging[node]);

    /// <summary>Writes another space, and returns its new record.</summary>
    public SpaceRecord Write(SpaceRecord old, string[] nodes, SpaceCopy copy)
    {
        var info = copy.Start;
        var space = PoolRestoration.Successor(
            old, Guid.NewGuid(), nodes, new(info.At.Value, info.Totals.Revision, info.Totals.Keys));
        var cluster = Backup.WriteReplicas(
            copy.File, copy.Info, copy.Edit, [.. nodes.Select(node => $"{node}@{_addresses[node]}")],
            node => DeviceNames.Combine(RootOf(node), space.Directory));
        return space with { Cluster = cluster };
    }

    /// <summary>Gives each node the catalogue, and puts the directories in place.</summary>
    public void Finish(Guid cluster, List<SpaceRecord> spaces)
    {
        Directory.Delete(Scratch, recursive: true);
        var nodes = Nodes.Select(node => new NodeRecord(node, _addresses[node], "")
        {
            Role = Members.Contains(node) ? NodeRole.Member : NodeRole.Spare,
        });
        var catalogue = Catalogue.Empty.With(Catalogue.Empty.Next(cluster, [.. nodes, .. spaces]));
        foreach (var node in spaces.Count > 0 ? Nodes : []) CatalogueFile.Write(RootOf(node), catalogue, cluster);
        // A node may have been started there meanwhile.
        Backup.CheckTargets(directory, Nodes);
        foreach (var (node, staging) in _staging) Backup.PutInPlace(staging, Path.Combine(directory, node));
        DurableFiles.FlushDirectory(directory);
    }

    /// <summary>Deletes what has not been put in place.</summary>
    public void Dispose()
    {
        foreach (var staging in _staging.Values.Where(Directory.Exists)) Directory.Delete(staging, recursive: true);
        DurableFiles.DeleteEmpty(directory, _created);
    }

    // Not every node id is a valid host name.
    private static string PlaceholderOf(string[] members, string node) =>
        $"member{Array.IndexOf(members, node) + 1}.invalid";

    private string RootOf(string node) => Path.Combine(_staging[node], DirectoryContents.Spaces);
}
