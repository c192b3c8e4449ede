using System.Globalization;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Host.LocalCluster;

/// <summary>The nodes of a local cluster whose membership has changed. <c>up</c> keeps them in a file, so that it knows
/// which nodes to start before any of them can be asked.</summary>
/// <param name="InitialNodes">The <c>--nodes</c> of the run in which the first change was made.</param>
/// <param name="Port">The <c>--port</c> of that run.</param>
/// <param name="Nodes">The members and learners that <c>up</c> runs.</param>
internal sealed record ChangedMembership(int InitialNodes, int Port, IReadOnlyList<Member> Nodes)
{
    private const string Name = "up.members";
    private const string Comment = "# Written by `recoverkv up`. Use `recoverkv member` to change the nodes.";

    /// <summary>Reads the file of a data directory. Returns null if there is none, or if the directories of all its
    /// nodes have been deleted.</summary>
    /// <exception cref="CommandFailedException">The file cannot be read.</exception>
    public static ChangedMembership? Read(string data)
    {
        var file = Path.GetFullPath(Path.Combine(data, Name));
        try
        {
            if (!File.Exists(file)) return null;
            var found = Parse(File.ReadAllLines(file)) ?? throw new IOException("it is damaged");
            return found.Nodes.Any(node => NodeConfigFile.Marks(LocalNode.Of(node, data).Folder)) ? found : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CommandFailedException($"cannot read the list of nodes in {file}: {e.Message}");
        }
    }

    /// <summary>Deletes the file of a data directory, if there is one.</summary>
    public static void Delete(string data) => File.Delete(Path.Combine(data, Name));

    /// <summary>Replaces the file of a data directory.</summary>
    public void Write(string data)
    {
        var file = Path.GetFullPath(Path.Combine(data, Name));
        var origin = string.Create(CultureInfo.InvariantCulture, $"initial-nodes {InitialNodes} port {Port}");
        File.WriteAllLines($"{file}.new", [Comment, origin, .. Nodes.Select(node => node.ToString())]);
        DurableFiles.Publish($"{file}.new", file);
    }

    private static ChangedMembership? Parse(string[] lines)
    {
        if (lines is not [Comment, var origin, _, ..]
            || origin.Split(' ') is not ["initial-nodes", var countText, "port", var portText]
            || !byte.TryParse(countText, NumberStyles.None, CultureInfo.InvariantCulture, out var count)
            || !ushort.TryParse(portText, NumberStyles.None, CultureInfo.InvariantCulture, out var port))
            return null;
        List<Member> nodes = [.. lines[2..].Select(Member.Parse).OfType<Member>().Where(LocalNode.IsLocal)];
        return nodes.Count == lines.Length - 2 ? new ChangedMembership(count, port, nodes) : null;
    }
}
