namespace RecoverKV.Actors.Protocol;

/// <summary>R12: compares the view in a data directory with the node's configuration.</summary>
internal static class DataMismatch
{
    private const string RestoreHint = "run `recoverkv restore` or `rescue` again with --nodes ID@HOST:PORT,...";

    /// <summary>Whether a node that is set to join may use this view. Every join creates a roster, so a view without
    /// one is of another cluster. The exception is a single node that was restored, whose history is trimmed from its
    /// first view on: it needs no addresses, and a backup of 0.2.0 has no roster.</summary>
    public static bool FitsJoiningNode(View view) =>
        view.Roster is not null || (view.Members.Length == 1 && view.TrimmedAt > Epoch.Zero);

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
            return $"{data}, which was restored from a backup with other members or addresses. List exactly these "
                + $"nodes in recoverkv.members, or {RestoreHint}";
        }

        if (options.IsJoining && !FitsJoiningNode(view))
        {
            return $"{data} and records no membership change, but this node is set to join a cluster (recoverkv.join, "
                + "recoverkv.spare, or no entry in recoverkv.members). If that is the wrong cluster, move the data "
                + "directory away. Otherwise list these nodes in recoverkv.members, and remove recoverkv.join and "
                + $"recoverkv.spare; or, after a restore, {RestoreHint}";
        }

        // A contact that the view lists has lost its own data, which says nothing about this node's.
        if (options.ForeignContacts is [var contact, ..]
            && view.Roster?.Nodes.Any(node => options.ForeignContacts.Contains(node.Address)) != true)
        {
            return $"{data}, but this node is set to join {contact}, which is in another cluster. To join that "
                + "cluster, move the data directory away. Otherwise correct recoverkv.join (--join)";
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
