using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Monitoring;

/// <summary>The state of the nodes as tables for people.</summary>
internal static class StatusText
{
    /// <summary>The name of a mode, as everywhere in the documentation.</summary>
    public static string Name(NodeMode mode) => mode switch
    {
        NodeMode.Alive => "ALIVE",
        NodeMode.Ready => "READY",
        NodeMode.Zombie => "ZOMBIE",
        _ => "DEAD",
    };

    /// <summary>The name of a state, as everywhere in the documentation.</summary>
    public static string Name(NodeState state) => state.ToString().ToUpperInvariant();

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

    /// <summary>The state of the archive, for the sequencer; null for other nodes, or if no node has one.</summary>
    public static string? Archive(NodeStatus node, StatusOverview overview)
    {
        if (!overview.IsSequencer(node) || overview.Nodes.All(other => other.Figures?.Archive is null)) return null;
        if (node.Figures?.Archive is not { } archive)
            return "archive: stopped, because this node has no recoverkv.archive.url";
        var point = archive is { Revision: > 0, Age: { } age }
            ? $"restorable to revision {archive.Revision}, as of {(long)age.TotalSeconds} s ago"
            : "no restorable point is known yet";
        return $"archive: {point}" + (archive.Holes > 0 ? "; it has a hole, see `recoverkv archive list`" : "")
            + (archive.Problem is { } problem ? $"; {problem}" : "");
    }

    /// <summary>A table with a row per node, their notes, and a table of the pool if that is known.</summary>
    public static string OfCluster(StatusOverview overview) =>
        Of([.. overview.Nodes, .. overview.Others], overview) + History(overview.Nodes) + ReadMode(overview)
        + (overview.Pool.Count == 0 ? "" : "\n" + Pool(overview));

    /// <summary>A table with the row of one node, and its note.</summary>
    public static string OfNode(NodeStatus node, StatusOverview overview) =>
        Of([node], overview) + History([node]) + (node.Figures?.Memory is { } memory ? $"\n{Memory(memory)}" : "");

    /// <summary>How far back a key history reaches.</summary>
    public static string Reach(long revision, DateTimeOffset? time) => revision <= 1
        ? "back to the first write"
        : $"back to revision {revision} ({Show(time) ?? "time unknown"})";

    public static string? Show(DateTimeOffset? time) => time is { } known ? $"{known.UtcDateTime:s}Z" : null;

    private static string History(IEnumerable<NodeStatus> nodes) =>
        nodes.Where(node => node.IsServing).Select(node => node.Figures?.History).MinBy(history => history?.Revision)
            is { } furthest
            ? "\n" + TextTable.Wrap($"history: {Reach(furthest.Revision, furthest.Time)}"
                + (furthest.DiskBytes > 0 ? $", with {ByteSize.Up(furthest.DiskBytes)} on disk" : ""))
            : "";

    private static string Memory(MemoryFigures memory) => TextTable.Wrap(
        $"memory: {memory.Used >> 20} of {memory.Limit >> 20} MiB ("
        + $"{string.Join(", ", memory.Parts.Select(part => $"{part.Name} {part.Bytes >> 20}"))})");

    private static string Of(NodeStatus[] nodes, StatusOverview overview)
    {
        var notes = string.Concat(
            from node in nodes
            let note = Note(node, overview)
            where note.Length > 0
            select TextTable.Wrap(Printable.Line($"{node.Node}: {note}")));
        return Table(nodes, overview) + (notes.Length == 0 ? "" : "\n" + notes);
    }

    private static string ReadMode(StatusOverview overview)
    {
        var leasing = overview.ReadModes.Where(node => node.ByMajority == false).Select(node => node.Node).ToList();
        return leasing.Count == 0 ? "" : "\n" + TextTable.Wrap(Printable.Line(
            $"read-mode = lease on {string.Join(", ", leasing)}: linearizable reads rely on clocks"));
    }

    private static string Table(NodeStatus[] nodes, StatusOverview overview)
    {
        var address = TextColumn.Words("address", nodes, n => $"{n.Host}:{n.Port}");
        List<TextColumn> columns =
        [
            TextColumn.Words("node", nodes, n => n.Node), address, Numbers("pid", n => n.ProcessId),
            TextColumn.Words("mode", nodes, n => Name(overview.StateOf(n))), Data("epoch", n => n.Epoch),
            Data("uid", n => n.Uid), Data("gap", n => n.Gap), Data("keys", n => n.Keys),
            Data("revision", n => n.Revision), TextColumn.Words("role", nodes, n => Role(n, overview)),
        ];
        var withAddress = TextTable.Fit(columns, "revision", "keys");
        return TextTable.Fits(withAddress)
            ? TextTable.Format(withAddress)
            : TextTable.Format(
                TextTable.Fit(columns.Except([address]), "revision", "keys", "pid", "epoch", "gap"), below: [address]);

        TextColumn Numbers(string heading, Func<NodeStatus, long?> cell) =>
            TextColumn.Numbers(heading, nodes, n => n.Mode == NodeMode.Dead ? null : cell(n));

        // A node without a view has no data yet, or has not read it.
        TextColumn Data(string heading, Func<NodeStatus, long> cell) =>
            Numbers(heading, n => n.Epoch == 0 ? null : cell(n));
    }

    private static string Pool(StatusOverview overview) => TextTable.Format(
        [
            TextColumn.Words("pool", overview.Pool, m => m.Node),
            TextColumn.Words("address", overview.Pool, m => m.Address),
            TextColumn.Words("zone", overview.Pool, m => m.Zone.Length > 0 ? m.Zone : "-"),
            TextColumn.Words("version", overview.Pool, m => m.Version),
            TextColumn.Words("reachable", overview.Pool, m => m.IsReachable ? "yes" : "no"),
            TextColumn.Words("role", overview.Pool, overview.RoleOf),
        ],
        "address", "zone", "version");

    private static string Role(NodeStatus node, StatusOverview overview) =>
        overview.IsSequencer(node) ? "sequencer"
        : overview.StandingOf(node) == NodeStanding.Learner ? overview.RoleOf(node)
        : "";

    private static string Note(NodeStatus n, StatusOverview overview)
    {
        var isForeign = n.Cluster != overview.Cluster && n.Cluster != Guid.Empty;
        string?[] parts =
        [
            isForeign ? $"belongs to a different cluster, {n.Cluster}" : null,
            n.IsAlone && !n.IsSequencer ? "isolated, may serve stale reads" : null,
            overview.StandingOf(n) == NodeStanding.Learner ? Progress(n, overview) : null,
            n.Outside == OutsideReason.Observer ? null : Serving(n),
            overview.ReasonOf(n),
            n is { Mode: not NodeMode.Zombie, Figures.SlowMajority: > 0 and var time }
                ? $"a majority takes {time} ms to respond, so its timeouts are longer"
                : null,
            Archive(n, overview),
        ];
        return string.Join("; ", parts.Where(part => !string.IsNullOrEmpty(part)));
    }

    private static string? Progress(NodeStatus n, StatusOverview overview) =>
        n.Figures?.TransferProgress is { } share
            ? FormattableString.Invariant($"{(long)(100 * share)}% of the state copied")
            : overview.LagOf(n) is > 0 and var lag ? FormattableString.Invariant($"lag {lag}") : null;
}
