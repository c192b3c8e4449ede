using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands;
using RecoverKV.Server.Monitoring;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace RecoverKV.Host.LocalCluster;

/// <summary>Draws a cluster as a table of at most 80 columns. Each node's note, and the latest notices, follow on
/// lines of their own.</summary>
internal static class LiveTable
{
    /// <summary>The columns that are left out, in this order, when the numbers are too long to fit.</summary>
    private static readonly string[] Dispensable = ["committed", "pid", "port"];

    /// <summary>The drawing.</summary>
    public static IRenderable Draw(IReadOnlyList<NodeSnapshot> nodes, IReadOnlyList<string> notices, string footer)
    {
        var columns = TextTable.Fit(Columns(nodes), Dispensable);
        var headings = string.Join(TextTable.Spacing, columns.Select(c => c.Pad(c.Heading)));
        return new Rows(
        [
            new Text(headings, new Style(decoration: Decoration.Bold)),
            .. nodes.Select((node, row) => Row(columns, row, node.State)),
            .. nodes.Select(Note).OfType<IRenderable>(),
            .. notices.Select(n => new Text(Printable.Line(n), Color.Grey)),
            new Text(footer),
        ]);
    }

    private static List<TextColumn> Columns(IReadOnlyList<NodeSnapshot> nodes)
    {
        return
        [
            Words("node", n => n.Id),
            Words("port", n => n.Address[(n.Address.LastIndexOf(':') + 1)..]),
            Numbers("pid", n => n.Pid == 0 ? null : n.Pid),
            Words("mode", n => StatusText.Name(n.State)),
            Numbers("epoch", n => n.Status?.Epoch),
            Numbers("uid", n => n.Status?.Uid),
            Numbers("committed", n => n.Status?.CommittedUid),
            Numbers("gap", n => n.Status?.Gap),
            Words("role", n => n.Status switch
            {
                { IsSequencer: true } => "sequencer",
                { Outside: OutsideReason.Observer } => "observer",
                _ => "",
            }),
        ];

        TextColumn Words(string heading, Func<NodeSnapshot, string> cell) => TextColumn.Words(heading, nodes, cell);

        TextColumn Numbers(string heading, Func<NodeSnapshot, long?> cell) => TextColumn.Numbers(heading, nodes, cell);
    }

    private static Paragraph Row(List<TextColumn> columns, int row, NodeState state)
    {
        var line = new Paragraph();
        foreach (var (i, column) in columns.Index())
        {
            if (i > 0) line.Append(TextTable.Spacing);
            line.Append(column.Pad(column.Cells[row]), column.Heading == "mode" ? ColorOf(state) : Style.Plain);
        }

        return line;
    }

    // What a node reports about itself need not be an error. It may be the progress of a state transfer.
    private static Paragraph? Note(NodeSnapshot node) => (node.Status?.Reason ?? node.Error) is { Length: > 0 } note
        ? new Paragraph($"{node.Id}: ")
            .Append(Printable.Line(note), node.Status?.Reason is null ? new Style(Color.Red) : Style.Plain)
        : null;

    private static Style ColorOf(NodeState state) => state switch
    {
        NodeState.Alive or NodeState.Serving => Color.Green,
        NodeState.Zombie => Color.Yellow,
        NodeState.Dead => Color.Red,
        _ => Color.Blue,
    };
}
