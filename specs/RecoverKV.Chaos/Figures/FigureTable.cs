using System.Globalization;

namespace RecoverKV.Chaos.Figures;

/// <summary>A row of the table: what it shows, and how that is read from a benchmark's report.</summary>
/// <param name="What">The row's label.</param>
/// <param name="Value">Null if a run has no such value.</param>
/// <param name="Form">The number's format.</param>
/// <param name="Unit">Written after the number.</param>
internal sealed record Figure(string What, Func<Measured, double?> Value, string Form, string Unit = "");

/// <summary>A workload and the figures that it gives.</summary>
/// <param name="Arguments">Of <c>recoverkv bench</c>.</param>
/// <param name="EtcdArguments">Of specs/etcd-bench; null if etcd is not measured.</param>
/// <param name="Figures">Its rows.</param>
internal sealed record Bench(string Arguments, string? EtcdArguments, params Figure[] Figures);

/// <summary>The headline figures of docs/reference/performance.md.</summary>
internal static class FigureTable
{
    public static readonly Bench[] All =
    [
        new("multi --callers 256 --count 400000 --warmup 15", "-callers 256 -count 50000",
            PerSecond("puts", "256 callers"), P99("puts", "256 callers"),
            PerSecond("gets", "256 callers"), P99("gets", "256 callers")),
        new("multi --callers 256 --count 400000 --warmup 15 --tls", null,
            PerSecond("puts", "256 callers, TLS"), PerSecond("gets", "256 callers, TLS")),
        new("simple --count 5000 --warmup 10", "-callers 1 -count 3000",
            Median("puts", "1 caller"), Median("gets", "1 caller")),
        new("multi --callers 256 --count 400000 --warmup 10 --kill sequencer --stay-down", "-workload fail-over",
            new Figure("pause of writes after kill -9 of the leader", m => m.Kill?.LongestPauseSeconds, "0.00", " s")),
        new("recovery --count 1000000 --more 1000", "-workload restart -count 1000000",
            new Figure("restart of one node with 1,000,000 keys", m => m.Recoveries.Max(r => r.Alive), "0.0", " s"),
            new Figure("resident memory of the largest node, 1,000,000 keys",
                m => m.Nodes.Max(n => n.ResidentBytes) / 1e6, "N0", " MB")),
        new("recovery --count 1000000 --all", null,
            new Figure("restart of all nodes with 1,000,000 keys", m => m.Recoveries.Max(r => r.Alive), "0.0", " s")),
    ];

    private static Figure PerSecond(string kind, string by) =>
        new($"{Name(kind)}/s, {by}", m => m.Of(kind)?.PerSecond, "N0");

    private static Figure P99(string kind, string by) =>
        new($"p99 latency of {Name(kind)}, {by}", m => m.Of(kind)?.Latency.P99, "0.0", " ms");

    private static Figure Median(string kind, string by) =>
        new($"median latency of {Name(kind)}, {by}", m => m.Of(kind)?.Latency.P50, "0.00", " ms");

    private static string Name(string kind) => kind == "gets" ? "linearizable gets" : kind;

    /// <summary>The median of several runs with their range.</summary>
    public static string Cell(Figure figure, IReadOnlyList<Measured> runs)
    {
        double[] values = [.. runs.Select(figure.Value).OfType<double>().Order()];
        if (values.Length == 0) return "not measured";
        var cell = Spread(values, figure.Form, figure.Unit);
        return values.Length < runs.Count ? $"{cell}; no value in {runs.Count - values.Length} of {runs.Count}" : cell;
    }

    /// <summary>The median of sorted values, and their range if there are several.</summary>
    public static string Spread(double[] sorted, string form, string unit = "") => Text(Middle(sorted), form) + unit
        + (sorted.Length > 1 ? $" ({Text(sorted[0], form)} to {Text(sorted[^1], form)})" : "");

    private static string Text(double value, string form) => value.ToString(form, CultureInfo.InvariantCulture);

    private static double Middle(double[] sorted) =>
        (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
}
