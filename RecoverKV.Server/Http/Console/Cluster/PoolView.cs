using RecoverKV.Client.Contracts;
using RecoverKV.Server.Monitoring;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>A node of the pool as the page shows it.</summary>
internal sealed record PoolView(string Id, string Address, string Zone, string Version, bool IsReachable, string Role)
{
    /// <summary>The view of one of the pool's nodes. Gossip takes seconds to notice a change, so a node of the cluster
    /// counts as reachable if it has just responded.</summary>
    public static PoolView Of(PoolMember member, StatusOverview overview) => new(
        member.Node, member.Address, member.Zone, member.Version,
        overview.Nodes.FirstOrDefault(node => node.Node == member.Node) is { } asked
            ? asked.Mode != NodeMode.Dead
            : member.IsReachable,
        overview.RoleOf(member));
}
