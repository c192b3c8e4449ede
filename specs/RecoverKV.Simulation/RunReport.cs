using System.Globalization;
using System.Text;

namespace RecoverKV.Simulation;

/// <summary>The result of a run over many seeds, as a report in Markdown.</summary>
internal static class RunReport
{
    public static string Text(ulong first, ulong last, int threads, Totals totals)
    {
        var (total, failures, elapsed) = totals;
        var text = new StringBuilder();
        text.Append("## Simulation\n\n");
        text.Append(CultureInfo.InvariantCulture, $"""
            ```sh
            dotnet run --project specs/RecoverKV.Simulation -c Release -- --seeds {first}..{last}
            ```


            """);
        void Row(string name, string value) =>
            text.Append("| ").Append(name).Append(" | ").Append(value).Append(" |\n");
        string Number(long n) => n.ToString("N0", CultureInfo.InvariantCulture);
        Row("Item", "Result");
        text.Append("|---|---|\n");
        Row("Date", DateTime.UtcNow.ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture));
        Row("Build", Reports.Build);
        Row("Simulator build id", $"`{BuildId.Value}`");
        Row("Seeds", $"{Number((long)first)} to {Number((long)last)}, {Number(total.Runs)} runs");
        Row("Outcome", failures.Count == 0 ? "**no violation**" : $"**{failures.Count} with a violation**");
        Row("Histories decided by uid order, not by the search", Number(total.Undecided));
        Row("Simulated time", string.Create(CultureInfo.InvariantCulture,
            $"{total.Simulated.TotalHours:N1} hours in {elapsed.TotalMinutes:N1} minutes: "
            + $"{total.Simulated / elapsed:N0} times real time, on {threads} threads and "
            + $"{Environment.ProcessorCount} cores"));
        Row("Rates in real time", SeedRunner.Rates(total, elapsed));
        Row("Writes, reads answered", $"{Number(total.Writes)}, {Number(total.Reads)}");
        Row("Operations abandoned by their clients", Number(total.Unknown));
        Row("Retries", Number(total.Retries));
        Row("Uids committed", Number(total.Committed));
        Row("Views", Number(total.Views));
        Row("Changes of the members", Number(total.MemberChanges));
        Row("Responses to users with changing permissions", Number(total.UserAnswers));
        Row("Messages lost", Number(total.MessagesLost));
        Row("Restarts with a new incarnation", Number(total.StartedOver));
        Row("Checkpoints", Number(total.Checkpoints));
        Row("Journal events truncated", Number(total.Forgotten));
        Row("State transfers", Number(total.Transfers));
        var faults = Enum.GetValues<Faults>().Where(f => f != Faults.None)
            .Select(f => $"| {f} | {Number(total.Faults.GetValueOrDefault(f))} |\n");
        text.Append(Reports.Titled("Faults injected", "| Fault | Count |\n|---|---|\n" + string.Concat(faults)));
        if (failures.Count > 0)
        {
            text.Append("\n| Seed | Violation |\n|---|---|\n");
            foreach (var failure in failures.OrderBy(f => f.Seed))
                Row(
                    Number((long)failure.Seed),
                    failure.Violation!.Message.Split('\n')[0].Replace("|", "\\|", StringComparison.Ordinal));
        }

        return text.ToString();
    }
}
