using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Monitoring;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>A node as the page shows it. A DEAD node has no lag, and one without figures has no usage.
/// <c>Mode</c> names a <see cref="NodeState"/>. <c>Serving</c> has a text if the node serves from outside the in-sync
/// set.</summary>
internal sealed record NodeView(
    string Id, string Address, string Mode, bool IsSequencer, long Epoch, long Keys, long Revision, long? Lag,
    string? Reason, NodeView.Resources? Usage, NodeStanding Standing, bool IsObserver, string? Serving,
    string? ConsoleUrl, string? Archive, bool IsArchiveHealthy)
{
    /// <summary>Bytes against a quota, which is 0 if it is not known.</summary>
    public sealed record Amount(long Used, long Limit);

    public sealed record Resources(
        Amount Memory, Amount Disk, long Watches, long Leases, long Connections, double? TransferProgress);

    /// <summary>The view of one of the nodes.</summary>
    public static NodeView Of(NodeStatus node, StatusOverview overview) => new(
        node.Node, $"{node.Host}:{node.Port}", StatusText.Name(overview.StateOf(node)), overview.IsSequencer(node),
        node.Epoch, node.Keys, node.Revision, LagOf(node, overview), ReasonOf(node, overview),
        node.Figures is not { } f ? null : new Resources(
            new Amount(f.MemoryBytes, f.MemoryQuota), new Amount(f.DiskBytes, f.DiskQuota), f.Watches, f.Leases,
            f.Connections, f.TransferProgress),
        overview.StandingOf(node), overview.IsObserver(node), StatusText.Serving(node),
        node.Figures?.ConsoleUrl, StatusText.Archive(node, overview),
        node.Figures?.Archive is { Revision: > 0, Problem: null });

    /// <summary>Why a node is out of service or in trouble; null if it is not.</summary>
    public static string? ReasonOf(NodeStatus node, StatusOverview overview) => overview.ReasonOf(node) is { } reason
        ? Printable.Line(reason.Replace(" from this client", "", StringComparison.Ordinal))
        : null;

    // Nodes respond at slightly different times, so comparing them would give in-sync nodes a lag under load. A ZOMBIE
    // that is cut off does not know how far behind it is.
    private static long? LagOf(NodeStatus node, StatusOverview overview) => node switch
    {
        { Figures.Standing: NodeStanding.Removed } => null,
        // Without an epoch, a node is DEAD or has not read its data yet.
        { Epoch: 0, Uid: 0, Gap: 0 } => null,
        _ when overview.StateOf(node) is not (NodeState.Alive or NodeState.Ready) =>
            Math.Max(node.Gap, overview.Nodes.Max(other => other.CommittedUid) - node.Uid),
        _ => node.Gap,
    };
}
