using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.Storage.DataDirectory;

/// <summary>R12: the file that keeps a node out of service once it has given way to the cluster that lists it. Its
/// first line names the data's cluster, so that it does not apply to other data in the same directory.</summary>
internal static class SupersededFile
{
    public const string Name = "superseded";

    public static void Write(DataFolder folder, NodeId peer, Guid other) => DurableFiles.Write(
        Path.Combine(folder.Path, Name), $"{Heading(folder)}{peer} of {PeerIdentity.Describe(other)}\n");

    /// <summary>Why the node must not serve, and what to do; null if it may.</summary>
    public static string? Read(DataFolder folder)
    {
        var (file, node) = (Path.Combine(folder.Path, Name), folder.Member.Node);
        if (DataFolder.IsDeleted(file)) return null;
        var text = File.ReadAllText(file);
        if (!text.StartsWith(Heading(folder), StringComparison.Ordinal)) return null;
        return $"{node} has founded {PeerIdentity.Describe(folder.Cluster)} with an empty data directory, but "
            + $"{text[Heading(folder).Length..].Trim()} lists it, so it has stopped serving. Save its keys with "
            + $"`recoverkv dump FILE --stale --node {node}`. To join that cluster, stop this node, move the contents "
            + $"of {folder.Path} away, and start it. If that cluster is obsolete, stop its nodes, delete {file}, and "
            + "restart this node";
    }

    private static string Heading(DataFolder folder) => $"cluster {folder.Cluster:D}\n";
}
