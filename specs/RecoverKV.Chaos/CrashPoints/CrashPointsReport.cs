using System.Globalization;
using System.Text;
using RecoverKV.Simulation;

namespace RecoverKV.Chaos.CrashPoints;

/// <summary>The report of a run, in Markdown.</summary>
internal static class CrashPointsReport
{
    public static string Text(CrashPointsOptions options, CrashPointsResult result)
    {
        var text = new StringBuilder();
        var outcome = result.Violation?.Replace("|", "\\|", StringComparison.Ordinal)
            ?? "no data lost, no files left behind";
        var inTime = result.Rounds.Count(r => r.CrashPoint.InTime);
        var durations = result.Durations.OrderBy(d => d.Key).Select(d => string.Create(
            CultureInfo.InvariantCulture, $"{d.Key.ToString().ToLowerInvariant()} {d.Value.TotalSeconds:F2} s"));
        text.Append(CultureInfo.InvariantCulture, $"""
            ## Crash points

            ```sh
            dotnet run --project specs/RecoverKV.Chaos -c Release -- crash-points \
              --minutes {options.Time.TotalMinutes:0.##} --seed {options.Seed}
            ```

            Three nodes with {options.Keys:N0} keys, and {NumberedWrites.Callers} callers that write.

            | Item | Result |
            |---|---|
            | Date | {result.Began:yyyy-MM-dd HH:mm} UTC |
            | Build | {Reports.Build} |
            | Outcome | **{outcome}** |
            | Duration | {result.Took.TotalMinutes:F1} minutes |
            | Rounds | {result.Rounds.Count:N0}, of which {inTime:N0} hit the operation in progress |
            | Writes acknowledged, writes with unknown outcome | {result.Acknowledged:N0}, {result.Unknown:N0} |
            | Keys read back | {result.Read:N0} |
            | Digest comparisons between replicas | {result.Compared:N0} |
            | Nodes restored from a backup and verified | {result.Started:N0} |
            | Largest data directory | {result.Largest >> 20:N0} MiB |
            | Last measured duration of each operation | {string.Join(", ", durations)} |

            """);
        var table = new StringBuilder(
            "| Fault | Rounds | In progress | Until all ALIVE: median | max |\n|---|---|---|---|---|\n");
        foreach (var group in result.Rounds.GroupBy(r => r.Kind).OrderBy(g => g.Key))
        {
            double[] well = [.. group.Select(r => r.Well.TotalSeconds).Order()];
            table.Append(CultureInfo.InvariantCulture, $"| {group.Key.Describe()} | {well.Length} ");
            table.Append(CultureInfo.InvariantCulture, $"| {group.Count(r => r.CrashPoint.InTime)} ");
            table.Append(CultureInfo.InvariantCulture, $"| {well[(well.Length - 1) / 2]:F1} | {well[^1]:F1} |\n");
        }

        return text + Reports.Titled("Recovery time by fault, in seconds", table.ToString());
    }
}
