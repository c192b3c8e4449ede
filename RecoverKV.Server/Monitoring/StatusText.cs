using System.Globalization;
using System.Text;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Monitoring;

/// <summary>The state of the nodes as tables for people.</summary>
internal static class StatusText
{
    private static readonly string[] Heading =
        ["node", "address", "pid", "mode", "epoch", "uid", "committed", "gap", "keys", "revision", ""];

    private static readonly string[] PoolHeading = ["pool", "address", "zone", "version", "reachable", "role"];

    /// <summary>The name of a mode, as everywhere in the documentation.</summary>
    public static string Name(NodeMode mode) => mode switch
    {
        NodeMode.Alive => "ALIVE",
        NodeMode.Ready => "READY",
        NodeMode.Zombie => "ZOMBIE",
        _ => "DEAD",
    };

    /// <summary>The name of a standing, as in JSON and metrics.</summary>
    public static string Name(NodeStanding standing) => standing.ToString().ToLowerInvariant();

    /// <summary>Says that a node serves from outside the in-sync set, and why; null if it does not.</summary>
    public static string? Serving(NodeStatus node) => node.Outside switch
    {
        OutsideReason.Rejoining => "serving, and about to rejoin the in-sync set",
        OutsideReason.Slow => "serving outside the in-sync set, because it would delay writes",
        OutsideReason.Flapping => "serving outside the in-sync set, because it has left the set too often",
        OutsideReason.Observer => "serving",
        _ => null,
    };

    /// <summary>A table with a line per node, and one with the pool if that is known.</summary>
    public static string OfCluster(StatusOverview overview) => Table([.. overview.Nodes, .. overview.Others], overview)
        + (overview.Pool.Count == 0 ? "" : "\n" + Align([PoolHeading, .. overview.Pool.Select(m => Row(m, overview))]));

    /// <summary>A table with the line of one node.</summary>
    public static string OfNode(NodeStatus node, StatusOverview overview) => Table([node], overview);

    private static string Table(IEnumerable<NodeStatus> nodes, StatusOverview overview) => Align(
        [Heading, .. nodes.Select(n => Row(n, overview))], isNumber: column => column is 2 or (>= 4 and <= 9));

    private static string Align(List<string[]> table, Func<int, bool>? isNumber = null)
    {
        var rows = table.ConvertAll(row => Array.ConvertAll(row, FailureText.OneLine));
        var text = new StringBuilder();
        foreach (var row in rows)
        {
            var line = new StringBuilder();
            for (var i = 0; i < row.Length; i++)
            {
                var width = rows.Max(r => r[i].Length);
                line.Append(isNumber?.Invoke(i) is true ? row[i].PadLeft(width) : row[i].PadRight(width)).Append("  ");
            }

            text.Append(line.ToString().TrimEnd()).Append('\n');
        }

        return text.ToString();
    }

    private static string Remark(NodeStatus n, StatusOverview overview)
    {
        var isForeign = n.Cluster != overview.Cluster && n.Cluster != Guid.Empty;
        string?[] parts =
        [
            isForeign ? $"belongs to a different cluster, {n.Cluster}" : null,
            n.IsSequencer ? "sequencer" : n.IsAlone ? "isolated, may serve stale reads" : null,
            overview.StandingOf(n) switch
            {
                NodeStanding.Member => null,
                NodeStanding.Learner => overview.RoleOf(n) + Progress(n, overview),
                var standing => Name(standing),
            },
            Serving(n),
            n.Reason,
        ];
        return string.Join("; ", parts.Where(part => !string.IsNullOrEmpty(part)));
    }

    private static string Progress(NodeStatus n, StatusOverview overview) =>
        n.Figures?.TransferProgress is { } share ? $", {Text((long)(100 * share))}% of the state copied"
        : overview.LagOf(n) is { } lag ? $", lag {Text(lag)}"
        : "";

    private static string[] Row(NodeStatus n, StatusOverview overview)
    {
        var remark = Remark(n, overview);
        var address = $"{n.Host}:{n.Port}";
        return n.Mode == NodeMode.Dead
            ? [n.Node, address, "-", Name(n.Mode), "-", "-", "-", "-", "-", "-", remark]
            :
            [
                n.Node, address, Text(n.ProcessId), Name(n.Mode), Text(n.Epoch), Text(n.Uid), Text(n.CommittedUid),
                Text(n.Gap), Text(n.Keys), Text(n.Revision), remark,
            ];
    }

    private static string[] Row(PoolMember m, StatusOverview overview) =>
    [
        m.Node, m.Address, m.Zone.Length > 0 ? m.Zone : "-", m.Version, m.IsReachable ? "yes" : "no",
        overview.RoleOf(m),
    ];

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
