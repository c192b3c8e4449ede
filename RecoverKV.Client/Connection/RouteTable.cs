using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Connection;

/// <summary>The newest view that this client has, with the routes to its nodes. Immutable.</summary>
internal sealed class RouteTable
{
    internal RouteTable(ClusterView view, NodeRoute[] nodes, NodeRoute[] learners, ReadPreference? preference = null)
    {
        View = view.FrameBytes > 0
            ? view
            : view with { FrameBytes = ClientLimits.FrameBytes, MaxWriteBytes = ClientLimits.WriteBytes };
        MessageBytes = Math.Min(Timing.MessageBytes, Limits.MessageBytes(View));
        Nodes = nodes;
        All = [.. nodes, .. learners];
        Sequencer = view.Sequencer is null ? null : Array.Find(nodes, n => n.Node == view.Sequencer);
        var inSync = view.Nodes.Where(n => n.InSync).Select(n => n.Node).ToHashSet();
        InSync = Array.FindAll(nodes, n => inSync.Contains(n.Node));
        Preferred = preference is null ? [] : Array.FindAll(
            All, route => preference.Prefers(route) && view.MembersAndObservers.Any(n => n.Node == route.Node));
        Called = [.. nodes.Union(Preferred)];
    }

    internal ClusterView View { get; }

    /// <summary>The members.</summary>
    internal NodeRoute[] Nodes { get; }

    /// <summary>The members and observers that get the reads and watches while one of them answers.</summary>
    internal NodeRoute[] Preferred { get; }

    /// <summary>The nodes that are sent calls: the members, then the preferred observers.</summary>
    internal NodeRoute[] Called { get; }

    /// <summary>The members, then the learners.</summary>
    internal NodeRoute[] All { get; }

    /// <summary>Most bytes of keys and values in one message, unless a single call has more: the nodes take as much.
    /// </summary>
    internal int MessageBytes { get; }

    internal NodeRoute? Sequencer { get; }

    internal NodeRoute[] InSync { get; }

    /// <summary>Whether this is the view of a node that waits to be added to a cluster, which lists only that
    /// node.</summary>
    internal bool IsWaiting => View.Epoch == 0 && Nodes.Length == 1;

    /// <summary>What this view says about a node.</summary>
    internal (long Epoch, bool IsSequencer, bool IsInSync) RoleOf(NodeRoute node) =>
        (View.Epoch, node == Sequencer, InSync.Contains(node));

    /// <summary>The nodes to choose from for such reads, after <paramref name="last"/> has failed.</summary>
    internal NodeRoute[] Readers(ReadConsistency consistency, long now, NodeRoute? last = null)
    {
        foreach (var node in Preferred)
        {
            if (node != last && node.AnswersReads(now)) return Preferred;
        }

        return consistency != ReadConsistency.Linearizable || InSync.Length == 0 ? Nodes : InSync;
    }

    /// <summary>What comes in is not trusted: a view that could not be used is not taken.</summary>
    internal static bool IsUsable(ClusterView view) =>
        view is { Epoch: >= 0, MaxKeyBytes: > 0, MaxValueBytes: >= 0, Nodes.Count: > 0 }
        && view is { FrameBytes: 0 } or { FrameBytes: >= ClientLimits.FrameBytesLeast, MaxWriteBytes: > 0 }
        && AreUsable([.. view.AllNodes]);

    private static bool AreUsable(NodeAddress[] nodes) =>
        nodes.All(n => n.Node.Length > 0 && n.Port is > 0 and < 65536)
        && nodes.All(n => Uri.CheckHostName(n.Host) != UriHostNameType.Unknown)
        && nodes.DistinctBy(n => n.Node).Count() == nodes.Length;
}
