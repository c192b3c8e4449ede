using System.Globalization;
using RecoverKV.Client;

namespace RecoverKV.Host.Bench.Reporting;

/// <summary>Formats benchmark figures, for both the terminal and the HTML report.</summary>
internal static class FigureText
{
    /// <summary>The headings of the table of operations.</summary>
    public static readonly IReadOnlyList<string> Heading =
        [
            "operation", "ops/s", "succeeded", "failed",
            "p50 ms", "p90 ms", "p99 ms", "p99.9 ms", "max ms", "CPU µs/op"
        ];

    /// <summary>A row of that table.</summary>
    public static IReadOnlyList<string> Row(OperationReport o) =>
    [
        Label(o.Name), Number(o.PerSecond), Number(o.Count), Number(o.Errors.Values.Sum()),
        Milliseconds(o.Latency.P50), Milliseconds(o.Latency.P90), Milliseconds(o.Latency.P99),
        Milliseconds(o.Latency.P999), Milliseconds(o.Latency.Max),
        o.CpuMicroseconds is { } cpu ? cpu.ToString("F1", CultureInfo.InvariantCulture) : "-",
    ];

    /// <summary>The errors of an operation, by kind.</summary>
    public static string Errors(OperationReport o) =>
        $"{Label(o.Name)}: {string.Join(", ", o.Errors.Select(e => $"{Number(e.Value)} {Label(e.Key)}"))} "
        + $"({o.AnError})";

    /// <summary>The displayed name of an operation or error kind. The names in the JSON report are a format and
    /// cannot change.</summary>
    public static string Label(string name) => name switch
    {
        "not done" => "not applied",
        "never begun" => "never started",
        "puts without it" => "puts while down",
        "events, from the put's begin" => "events, since put request",
        "events, from the put's answer" => "events, since put response",
        _ => name,
    };

    /// <summary>What else there is to say, in lines.</summary>
    public static IEnumerable<string> Lines(Report report)
    {
        foreach (var operation in report.Operations.Where(o => o.Errors.Count > 0 && !o.IsTotal))
            yield return Errors(operation);
        if (report.Kill is { } kill)
        {
            var back = kill.BackAfterSeconds is { } seconds
                ? $"throughput recovered to 90% after {Seconds(seconds)}"
                : "throughput did not recover to 90% before the puts ended";
            yield return $"{kill.Node} ({(kill.WasSequencer ? "the sequencer" : "a replica")}) was killed at "
                + $"{Seconds(kill.AtSecond)}: longest pause {Seconds(kill.LongestPauseSeconds)}, {back}";
        }

        foreach (var r in report.Recoveries)
        {
            yield return $"{r.Node} ALIVE {Seconds(r.Alive)} after restart: process start {Seconds(r.Listens)}, "
                + $"journal replay {Seconds(r.Replayed - r.Listens)}, catch-up {Seconds(r.Complete - r.Replayed)}, "
                + $"until ALIVE {Seconds(r.Alive - r.Complete)}";
        }

        if (report.Recoveries.Count > 1)
            yield return $"all nodes ALIVE {Seconds(report.Recoveries.Max(r => r.Alive))} after restart";
        foreach (var node in report.Nodes)
            yield return $"{node.Node}: "
                + $"{(node.ResidentBytes == 0 ? "down" : $"{ByteSize.Short(node.ResidentBytes)} of memory")}, "
                + $"{ByteSize.Short(node.DataBytes)} of data";
        yield return $"acknowledged {Number(report.Check.Acknowledged)}, read back {Number(report.Check.ReadBack)}, "
            + $"wrong {Number(report.Check.Wrong)}";
    }

    /// <summary>Where it ran, in one line.</summary>
    public static string Of(Machine machine) =>
        $"{machine.Processor}, {machine.Cores} cores, {Number(machine.MemoryBytes / 1e9)} GB, "
        + $"{machine.System}, {machine.Runtime}"
        + (machine.Load is null ? "" : $", initial load average {machine.Load}");

    /// <summary>A number without decimals.</summary>
    public static string Number(double number) => number.ToString("N0", CultureInfo.InvariantCulture);

    /// <summary>Milliseconds, with three digits that count.</summary>
    public static string Milliseconds(double ms) => ms.ToString(
        ms switch { >= 100 => "F0", >= 10 => "F1", >= 1 => "F2", _ => "F3" }, CultureInfo.InvariantCulture);

    private static string Seconds(double seconds) => string.Create(CultureInfo.InvariantCulture, $"{seconds:F2} s");
}
