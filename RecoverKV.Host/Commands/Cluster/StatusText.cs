using System.Globalization;
using System.Text;
using System.Text.Json;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Host.Commands;

/// <summary>The state of the nodes as text: a table for people, JSON for programs.</summary>
internal static class StatusText
{
    private static readonly JsonSerializerOptions Indented = new()
    {
        WriteIndented = true,
        NewLine = "\n",
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
    };

    private static readonly string[] Heading =
        ["node", "address", "pid", "mode", "epoch", "uid", "committed", "gap", "keys", "revision", ""];

    /// <summary>The name of a mode, as everywhere in the documentation.</summary>
    public static string Name(NodeMode mode) => mode switch
    {
        NodeMode.Alive => "ALIVE",
        NodeMode.Ready => "READY",
        NodeMode.Zombie => "ZOMBIE",
        _ => "DEAD",
    };

    /// <summary>A table of plain text, one line per node.</summary>
    public static string Table(IReadOnlyList<NodeStatus> nodes)
    {
        var store = MajorityCluster(nodes);
        List<string[]> rows = [Heading, .. nodes.Select(n => Array.ConvertAll(Row(n, store), Failures.OneLine))];
        var text = new StringBuilder();
        foreach (var row in rows)
        {
            var line = new StringBuilder();
            for (var i = 0; i < row.Length; i++)
            {
                var width = rows.Max(r => r[i].Length);
                line.Append(i is 2 or (>= 4 and <= 9) ? row[i].PadLeft(width) : row[i].PadRight(width)).Append("  ");
            }

            text.Append(line.ToString().TrimEnd()).Append('\n');
        }

        return text.ToString();
    }

    /// <summary>An object whose <c>nodes</c> has one object per node.</summary>
    public static string Json(IReadOnlyList<NodeStatus> nodes) =>
        JsonSerializer.Serialize(new { Nodes = nodes.Select(Fields) }, Indented) + "\n";

    /// <summary>The object of one node.</summary>
    public static string Json(NodeStatus node) => JsonSerializer.Serialize(Fields(node), Indented) + "\n";

    private static object Fields(NodeStatus n) => new
    {
        Id = n.Node,
        Address = $"{n.Host}:{n.Port}",
        Pid = n.ProcessId,
        Mode = Name(n.Mode),
        n.Epoch,
        n.Uid,
        n.CommittedUid,
        n.AppliedUid,
        n.Gap,
        n.Keys,
        n.Revision,
        Digest = n.Digest.ToString("x16", CultureInfo.InvariantCulture),
        n.IsSequencer,
        n.Sequencer,
        n.IsAlone,
        Store = n.Cluster == Guid.Empty ? null : n.Cluster.ToString(),
        n.Reason,
        n.Figures?.MemoryBytes,
        n.Figures?.MemoryQuota,
        n.Figures?.DiskBytes,
        n.Figures?.DiskQuota,
        n.Figures?.Watches,
        n.Figures?.Leases,
        n.Figures?.Connections,
    };

    /// <summary>R12: the store that most of the nodes belong to; none if there is no such store.</summary>
    private static Guid MajorityCluster(IReadOnlyList<NodeStatus> nodes)
    {
        var stores = nodes.Where(n => n.Cluster != Guid.Empty).GroupBy(n => n.Cluster).ToList();
        return stores.Find(s => 2 * s.Count() > stores.Sum(o => o.Count()))?.Key ?? Guid.Empty;
    }

    private static string[] Row(NodeStatus n, Guid store)
    {
        var role = n.IsSequencer ? "sequencer" : n.IsAlone ? "isolated, may serve stale reads" : null;
        var remark = role is null ? n.Reason ?? "" : n.Reason is { Length: > 0 } reason ? $"{role}; {reason}" : role;
        if (n.Cluster != store && n.Cluster != Guid.Empty)
            remark = $"belongs to a different cluster, {n.Cluster}" + (remark.Length > 0 ? $"; {remark}" : "");
        var address = $"{n.Host}:{n.Port}";
        return n.Mode == NodeMode.Dead
            ? [n.Node, address, "-", Name(n.Mode), "-", "-", "-", "-", "-", "-", remark]
            :
            [
                n.Node, address, Text(n.ProcessId), Name(n.Mode), Text(n.Epoch), Text(n.Uid), Text(n.CommittedUid),
                Text(n.Gap), Text(n.Keys), Text(n.Revision), remark,
            ];
    }

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
