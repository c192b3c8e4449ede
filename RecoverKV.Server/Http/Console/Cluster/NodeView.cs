using RecoverKV.Client.Contracts;
using RecoverKV.Server.Monitoring;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>A node as the page shows it. A DEAD node has no lag, and a node of an older release has no usage.
/// <c>Serving</c> has a text if the node serves from outside the in-sync set.</summary>
internal sealed record NodeView(
    string Id, string Address, string Mode, bool IsSequencer, long Epoch, long Keys, long Revision, long? Lag,
    string? Reason, NodeView.Resources? Usage, NodeStanding Standing, bool IsObserver, string? Serving)
{
    /// <summary>Bytes against a quota, which is 0 if it is not known.</summary>
    public sealed record Amount(long Used, long Limit);

    public sealed record Resources(
        Amount Memory, Amount Disk, long Watches, long Leases, long Connections, double? TransferProgress);

    /// <summary>The view of one of the nodes.</summary>
    public static NodeView Of(NodeStatus node, StatusOverview overview) => new(
        node.Node, $"{node.Host}:{node.Port}", StatusText.Name(node.Mode), node.IsSequencer, node.Epoch, node.Keys,
        node.Revision, LagOf(node, overview.Nodes), ReasonOf(node),
        node.Figures is not { } f ? null : new Resources(
            new Amount(f.MemoryBytes, f.MemoryQuota), new Amount(f.DiskBytes, f.DiskQuota), f.Watches, f.Leases,
            f.Connections, f.TransferProgress),
        overview.StandingOf(node), overview.IsObserver(node), StatusText.Serving(node));

    /// <summary>Why a node is out of service or in trouble; null if it is not.</summary>
    public static string? ReasonOf(NodeStatus node) => string.IsNullOrEmpty(node.Reason) ? null
        : FailureText.OneLine(node.Reason.Replace(" from this client", "", StringComparison.Ordinal));

    // Nodes respond at slightly different times, so comparing them would give in-sync nodes a lag under load. A ZOMBIE
    // that is cut off does not know how far behind it is.
    private static long? LagOf(NodeStatus node, IReadOnlyList<NodeStatus> all) => node switch
    {
        { Figures.Standing: NodeStanding.Removed } => null,
        // Without an epoch, a node is DEAD or has not read its data yet.
        { Epoch: 0, Uid: 0, Gap: 0 } => null,
        { Mode: NodeMode.Zombie } => Math.Max(node.Gap, all.Max(other => other.CommittedUid) - node.Uid),
        _ => node.Gap,
    };
}
