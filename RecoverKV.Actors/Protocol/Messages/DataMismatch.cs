namespace RecoverKV.Actors.Protocol;

/// <summary>R12: compares the view in a data directory with the node's configuration.</summary>
internal static class DataMismatch
{
    private const string RestoreHint = "run `recoverkv restore` or `rescue` again with --nodes ID@HOST:PORT,...";

    /// <summary>Why the node must not take part with this view, and what to do; null if the two fit.</summary>
    /// <param name="view">The accepted view.</param>
    /// <param name="cluster">The name of its cluster.</param>
    /// <param name="options">The configuration.</param>
    public static string? Find(View view, string cluster, ProtocolOptions options)
    {
        var nodes = view.Members.Select(member => member.Node).ToArray();
        var data = $"the data of {options.Self.Node} belongs to {cluster} with the nodes {string.Join(", ", nodes)}";
        if (view.Roster is { } roster && roster.CompletedBy(options) is null)
        {
            return $"{data}, which was restored, but the backup does not have their present addresses. List exactly "
                + $"these nodes in recoverkv.members, or {RestoreHint}";
        }

        // A node joins only a cluster that has a roster. So even a view of this node alone is not what it has joined.
        if (view.Roster is null && options.IsJoining)
        {
            return $"{data} and records no membership change, but this node is set to join a cluster (recoverkv.join, "
                + "recoverkv.spare, or no entry in recoverkv.members). If that is the wrong cluster, move the data "
                + "directory away. Otherwise list these nodes in recoverkv.members, and remove recoverkv.join and "
                + $"recoverkv.spare; or, after a restore, {RestoreHint}";
        }

        if (view.Roster is null && !nodes.ToHashSet().SetEquals(options.Nodes))
        {
            return $"{data}, but recoverkv.members lists {string.Join(", ", options.Nodes)}. "
                + "Correct recoverkv.members. To change the nodes, use `recoverkv member`";
        }

        return view.FrameSize > options.FrameSize
            ? $"recoverkv.frame-size is {options.FrameSize} bytes, but {cluster} may hold writes that need "
                + $"{view.FrameSize} bytes; the frame size can be raised but not lowered"
            : null;
    }
}
