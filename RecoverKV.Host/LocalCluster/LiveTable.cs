using System.Globalization;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands;
using RecoverKV.Server;
using RecoverKV.Server.Monitoring;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace RecoverKV.Host.LocalCluster;

/// <summary>Draws a cluster as a table of at most 80 columns. Each node's note, and the latest notices, follow on
/// lines of their own.</summary>
internal static class LiveTable
{
    private const int Width = 80;
    private const string Spacing = "  ";

    /// <summary>The columns that are left out, in this order, when the numbers are too long to fit.</summary>
    private static readonly string[] Dispensable = ["committed", "pid", "port"];

    /// <summary>The drawing.</summary>
    public static IRenderable Draw(IReadOnlyList<NodeSnapshot> nodes, IReadOnlyList<string> notices, string footer)
    {
        var columns = Columns(nodes);
        foreach (var heading in Dispensable)
        {
            if (columns.Sum(c => c.Width + Spacing.Length) - Spacing.Length > Width)
                columns.RemoveAll(c => c.Heading == heading);
        }

        var headings = string.Join(Spacing, columns.Select(c => c.Pad(c.Heading)));
        return new Rows(
        [
            new Text(headings, new Style(decoration: Decoration.Bold)),
            .. nodes.Select((node, row) => Row(columns, row, node.IsSettled ? NodeMode.Alive : node.Mode)),
            .. nodes.Select(Note).OfType<IRenderable>(),
            .. notices.Select(n => new Text(FailureText.OneLine(n), Color.Grey)),
            new Text(footer),
        ]);
    }

    private static List<Column> Columns(IReadOnlyList<NodeSnapshot> nodes)
    {
        return
        [
            Words("node", n => n.Id),
            Words("port", n => n.Address[(n.Address.LastIndexOf(':') + 1)..]),
            Numbers("pid", n => n.Pid == 0 ? null : n.Pid),
            Words("mode", n => StatusText.Name(n.Mode)),
            Numbers("epoch", n => n.Status?.Epoch),
            Numbers("uid", n => n.Status?.Uid),
            Numbers("committed", n => n.Status?.CommittedUid),
            Numbers("gap", n => n.Status?.Gap),
            Words("role", n => n.Status switch
            {
                { IsSequencer: true } => "sequencer",
                { Outside: OutsideReason.Observer } => "observer",
                { Outside: OutsideReason.Slow or OutsideReason.Flapping } => "serving",
                _ => "",
            }),
        ];

        Column Words(string heading, Func<NodeSnapshot, string> cell) => new(heading, [.. nodes.Select(cell)], false);

        Column Numbers(string heading, Func<NodeSnapshot, long?> cell) =>
            new(heading, [.. nodes.Select(n => cell(n)?.ToString(CultureInfo.InvariantCulture) ?? "-")], true);
    }

    private static Paragraph Row(List<Column> columns, int row, NodeMode mode)
    {
        var line = new Paragraph();
        foreach (var (i, column) in columns.Index())
        {
            if (i > 0) line.Append(Spacing);
            line.Append(column.Pad(column.Cells[row]), column.Heading == "mode" ? ModeColor(mode) : Style.Plain);
        }

        return line;
    }

    // What a node reports about itself need not be an error. It may be the progress of a state transfer.
    private static Paragraph? Note(NodeSnapshot node) => (node.Status?.Reason ?? node.Error) is { Length: > 0 } note
        ? new Paragraph($"{node.Id}: ")
            .Append(FailureText.OneLine(note), node.Status?.Reason is null ? new Style(Color.Red) : Style.Plain)
        : null;

    private static Style ModeColor(NodeMode mode) => mode switch
    {
        NodeMode.Alive => Color.Green,
        NodeMode.Ready => Color.Blue,
        NodeMode.Zombie => Color.Yellow,
        _ => Color.Red,
    };

    private sealed record Column(string Heading, string[] Cells, bool IsNumeric)
    {
        public int Width => Cells.Append(Heading).Max(cell => cell.Length);

        public string Pad(string cell) => IsNumeric ? cell.PadLeft(Width) : cell.PadRight(Width);
    }
}
