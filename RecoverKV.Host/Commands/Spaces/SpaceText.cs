using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Spaces;
using RecoverKV.Server.Monitoring;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Host.Commands;

/// <summary>Key spaces, nodes and moves as text and as JSON.</summary>
internal static class SpaceText
{
    private const string Unknown = "unknown";

    public static string Name(SpaceState state) => state.ToString().ToLowerInvariant();

    /// <summary>Prints the space that a command has made.</summary>
    public static void Print(Terminal terminal, ParseResult parsed, PoolResult result)
    {
        if (!JsonOutput.IsRequested(parsed)) Print(terminal, parsed, result.Spaces![0]);
        JsonOutput.Print(terminal, parsed, null, json =>
        {
            Write(json, result.Spaces![0]);
            KeptText.WriteOutcome(json, result);
        });
    }

    public static void Print(Terminal terminal, ParseResult parsed, SpaceInfo space)
    {
        var options = space.Options;
        string[] lines =
        [
            $"name             {space.Name}", $"state            {SpaceSummary.Condition(space)}",
            $"cluster          {(space.Cluster == Guid.Empty ? Unknown : space.Cluster)}",
            $"keys             {Figure(space, $"{space.Keys} at revision {space.Revision}")}",
            $"memory           {Figure(space, Size(space.UsedBytes))} of {Size(options.QuotaBytes)}",
            $"disk             {Size(space.DiskBytes)} of {Size(space.DiskReservedBytes)}",
            $"history          {(space.OldestRevision is { } at ? StatusText.Reach(at, space.OldestTime) : Unknown)}",
            $"read p99         {Figure(space, Latency(space.ReadLatency))}",
            $"write p99        {Figure(space, Latency(space.WriteLatency))}",
            $"authentication   {Figure(space, space.IsAuthEnabled ? "enabled" : "disabled")}",
            $"etcd port        {OrNone(options.EtcdPort)}", $"rate limit       {OrNone(options.RateLimit)}",
            $"user rate limit  {OrNone(options.UserRateLimit)}",
            .. space.Replicas.Select(replica => $"replica          {replica.Node}, "
                + (replica.IsSequencer ? "sequencer" : replica.IsServing ? "serving" : "not serving")
                + (replica.IsLeaving ? ", leaving" : "")),
        ];
        var notes = Notes(space.Replicas.Select(replica => (replica.Node, replica.Problem)).Append(NoteOn(space)));
        Print(terminal, parsed, [space], $"{string.Join('\n', lines)}\n{notes}", Write);

        static string OrNone(int? number) => number > 0 ? $"{number}" : "none";

        static string Latency(TimeSpan? time) => time is { TotalMilliseconds: var milliseconds }
            ? string.Create(CultureInfo.InvariantCulture, $"{milliseconds:0.##} ms")
            : "not measured recently";
    }

    public static void Print(Terminal terminal, ParseResult parsed, IReadOnlyList<SpaceInfo> spaces) => Print(
        terminal, parsed, spaces,
        spaces.Count == 0 ? "There is only the default space.\n" : TextTable.Format(
            [
                TextColumn.Words("space", spaces, s => s.Name),
                TextColumn.Words("state", spaces, SpaceSummary.Condition),
                TextColumn.Words("keys", spaces, s => Figure(s, $"{s.Keys}")) with { IsNumeric = true },
                TextColumn.Words("used", spaces, s => Figure(s, Size(s.UsedBytes))),
                TextColumn.Words("quota", spaces, s => Size(s.Options.QuotaBytes)),
                TextColumn.Words("auth", spaces, s => Figure(s, s.IsAuthEnabled ? "on" : "off")),
                TextColumn.Words(
                    "nodes", spaces,
                    s => string.Join(',', s.Replicas.Select(r => r.Node + (r.IsSequencer ? "*" : "")))),
            ],
            "nodes", "auth", "quota", "used", "keys") + Notes(spaces.Select(NoteOn)),
        Write);

    public static void Print(
        Terminal terminal, ParseResult parsed, IReadOnlyList<PoolNodeInfo> nodes, Health health) => Print(
        terminal, parsed, nodes,
        TextTable.Format(
            [
                TextColumn.Words("node", nodes, n => n.Name),
                TextColumn.Words("zone", nodes, n => n.Zone.Length > 0 ? n.Zone : "-"),
                TextColumn.Words("state", nodes, n => n.Problem is not null ? "down" : n.IsDrained ? "drained" : "up"),
                TextColumn.Numbers("replicas", nodes, n => n.Replicas),
                TextColumn.Numbers("sequencers", nodes, n => n.Sequencers),
                TextColumn.Words("reserved", nodes, n => Size(n.ReservedBytes)),
                TextColumn.Words("capacity", nodes, n => n.Problem is null ? Size(n.CapacityBytes) : "-"),
                TextColumn.Words("disk", nodes, n => $"{Size(n.DiskReservedBytes)}/{Size(n.DiskCapacityBytes)}"),
            ],
            "zone", "sequencers", "disk")
        + Notes(nodes.Select(n => (n.Name, n.Problem ?? (n.ReservedBytes > n.CapacityBytes ? "it is overcommitted"
            : n.DiskReservedBytes > n.DiskCapacityBytes ? "its disk is overcommitted" : null))))
        + health.ToText(),
        (json, node) =>
        {
            json.WriteString("node", node.Name);
            json.WriteString("address", node.Address);
            json.WriteString("zone", node.Zone.Length > 0 ? node.Zone : null);
            json.WriteNumber("replicas", node.Replicas);
            json.WriteNumber("sequencers", node.Sequencers);
            json.WriteNumber("reservedBytes", node.ReservedBytes);
            json.WriteNumber("capacityBytes", node.CapacityBytes);
            WriteOrNull(json, "diskReservedBytes", node.DiskReservedBytes);
            WriteOrNull(json, "diskCapacityBytes", node.DiskCapacityBytes);
            json.WriteBoolean("isDrained", node.IsDrained);
            json.WriteString("problem", node.Problem);
            json.WriteString("poolHealth", health.Verdict);
        });

    /// <summary>Names the nodes of which a command's output says nothing.</summary>
    public static void NoteDown(Terminal terminal, IEnumerable<PoolNodeInfo> nodes, string consequence)
    {
        if (string.Join(", ", nodes.Where(node => node.Problem is not null).Select(n => n.Name)) is [_, ..] down)
            terminal.Error.WriteLine(Printable.Line($"{Failures.Prefix}note: down, and {consequence}: {down}"));
    }

    public static void Print(Terminal terminal, ParseResult parsed, IReadOnlyList<SpaceMove> moves) => Print(
        terminal, parsed, moves,
        moves.Count == 0
            ? "No replica needs to move.\n"
            : string.Concat(moves.Select(move => $"{move.Space}: {move.From} -> {move.To}\n")),
        Write);

    public static void Write(Utf8JsonWriter json, SpaceMove move)
    {
        json.WriteString("space", move.Space);
        json.WriteString("from", move.From);
        json.WriteString("to", move.To);
    }

    public static void Write(Utf8JsonWriter json, SpaceInfo space)
    {
        json.WriteString("space", space.Name);
        json.WriteString("state", Name(space.State));
        json.WriteString("store", space.Cluster);
        json.WriteNumber("keys", space.Keys);
        json.WriteNumber("revision", space.Revision);
        json.WriteNumber("usedBytes", space.UsedBytes);
        json.WriteNumber("quotaBytes", space.Options.QuotaBytes ?? 0);
        json.WriteBoolean("isAuthEnabled", space.IsAuthEnabled);
        json.WriteNumber("etcdPort", space.Options.EtcdPort ?? 0);
        json.WriteNumber("rateLimit", space.Options.RateLimit ?? 0);
        json.WriteNumber("userRateLimit", space.Options.UserRateLimit ?? 0);
        json.WriteBoolean("hasFigures", space.HasFigures);
        json.WriteBoolean("isOrphaned", space.IsOrphaned);
        json.WriteBoolean("isArchiveBehind", space.IsArchiveBehind);
        json.WriteBoolean("isFull", space.IsFull);
        json.WriteNumber("missingReplicas", space.MissingReplicas);
        WriteOrNull(json, "diskBytes", space.DiskBytes);
        WriteOrNull(json, "diskReservedBytes", space.DiskReservedBytes);
        WriteOrNull(json, "oldestRevision", space.OldestRevision);
        json.WriteString("oldestTime", StatusText.Show(space.OldestTime));
        WriteOrNull(json, "readP99Seconds", space.ReadLatency?.TotalSeconds);
        WriteOrNull(json, "writeP99Seconds", space.WriteLatency?.TotalSeconds);
        json.WriteObjects("replicas", space.Replicas, replica =>
        {
            json.WriteString("node", replica.Node);
            json.WriteBoolean("isServing", replica.IsServing);
            json.WriteBoolean("isSequencer", replica.IsSequencer);
            json.WriteBoolean("isLeaving", replica.IsLeaving);
            json.WriteString("problem", replica.Problem);
        });
    }

    private static void Print<T>(
        Terminal terminal, ParseResult parsed, IReadOnlyList<T> items, string text, Action<Utf8JsonWriter, T> fields)
    {
        if (!JsonOutput.IsRequested(parsed)) terminal.Out.Write(text);
        else foreach (var item in items) JsonOutput.Write(terminal, json => fields(json, item));
    }

    public static void WriteOrNull(Utf8JsonWriter json, string name, double? number)
    {
        if (number is { } known) json.WriteNumber(name, known);
        else json.WriteNull(name);
    }

    private static string Figure(SpaceInfo space, string text) => space.HasFigures ? text : Unknown;

    private static (string, string?) NoteOn(SpaceInfo space) => (space.Name,
        space.IsOrphaned ? $"the catalogue does not list it; {Orphan.AdviceOn(space)}. Its ID is {space.Cluster}"
        : space.IsArchiveBehind ? "its archive lacks recent writes"
        : null);

    private static string Notes(IEnumerable<(string Node, string? Problem)> nodes) => string.Concat(
        nodes.Where(node => node.Problem is not null).Select(
            (node, i) => (i == 0 ? "\n" : "") + TextTable.Wrap(Printable.Line($"{node.Node}: {node.Problem}"))));

    private static string Size(long? bytes) => bytes is { } known ? ByteSize.Short(known) : Unknown;
}
