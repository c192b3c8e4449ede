using System.Globalization;
using System.Text;
using System.Text.Json;

namespace RecoverKV.Chaos.Figures;

/// <summary>Measures the headline figures. The workloads and the two stores take turns, so that a change in the
/// machine's speed affects all of them alike.</summary>
/// <param name="runs">How often each workload runs.</param>
/// <param name="program">The recoverkv program to measure; null for the one built with this one.</param>
/// <param name="etcdBench">The program built from specs/etcd-bench; null to leave etcd out.</param>
/// <param name="output">Receives the progress.</param>
internal sealed class FiguresRun(int runs, string? program, string? etcdBench, TextWriter output)
{
    /// <summary>The section of the page.</summary>
    public const string Section = "figures";

    private static readonly JsonSerializerOptions Json = new() { PropertyNamingPolicy = JsonNamingPolicy.CamelCase };

    /// <summary>Runs the workloads and returns the section's text.</summary>
    /// <exception cref="ChaosException">A benchmark failed, or lost a write.</exception>
    public async Task<string> RunAsync(CancellationToken cancellation)
    {
        string[] recoverkv = program is null ? Commands.Program("recoverkv") : [program];
        var ours = FigureTable.All.ToDictionary(b => b, _ => new List<Measured>());
        var etcd = FigureTable.All.ToDictionary(b => b, _ => new List<Measured>());
        for (var run = 1; run <= runs; run++)
        {
            foreach (var bench in FigureTable.All)
            {
                cancellation.ThrowIfCancellationRequested();
                await output.WriteLineAsync($"run {run} of {runs}: bench {bench.Arguments}");
                ours[bench].Add(
                    await MeasureAsync([.. recoverkv, "bench", .. bench.Arguments.Split(' '), "--json", "-"]));
                if (etcdBench is not null && bench.EtcdArguments is { } arguments)
                    etcd[bench].Add(await MeasureAsync([etcdBench, .. arguments.Split(' ')]));
            }
        }

        var versions = "RecoverKV " + (await Commands.RunAsync([.. recoverkv, "--version"])).Split('+')[0].Trim();
        if (etcdBench is not null)
            versions += ", etcd " + (await Commands.RunAsync("etcd", "--version")).Split('\n')[0].Split(' ')[^1];
        return Text(versions, ours, etcd);
    }

    private static async Task<Measured> MeasureAsync(string[] command) =>
        JsonSerializer.Deserialize<Measured>(await Commands.RunAsync(command), Json)!;

    private string Text(string versions, Dictionary<Bench, List<Measured>> ours, Dictionary<Bench, List<Measured>> etcd)
    {
        var machine = ours.Values.First()[0].Machine;
        var text = new StringBuilder();
        text.Append(CultureInfo.InvariantCulture, $"""
            Measured on {DateTime.UtcNow:yyyy-MM-dd} with {versions} and {machine.Runtime}.
            One machine with {machine.Cores} cores ({machine.Processor}) runs the three nodes and the load.
            Each figure is the median of {runs} runs, followed by their range.

            | Figure | RecoverKV | etcd | `recoverkv bench ...` |
            |---|---|---|---|

            """);
        foreach (var bench in FigureTable.All)
        {
            foreach (var figure in bench.Figures)
            {
                var command = figure == bench.Figures[0] ? $"`{bench.Arguments}`" : "the same runs";
                var (left, right) = (FigureTable.Cell(figure, ours[bench]), FigureTable.Cell(figure, etcd[bench]));
                text.Append(CultureInfo.InvariantCulture, $"| {figure.What} | {left} | {right} | {command} |\n");
            }
        }

        return text.ToString();
    }
}
