using System.Globalization;
using System.Text;
using RecoverKV.Simulation;

namespace RecoverKV.Differential;

/// <summary>Formats the result of a comparison for the console and for the results page.</summary>
internal static class Report
{
    public static string Command(Target target) =>
        $"dotnet run --project specs/RecoverKV.Differential -c Release -- --target {$"{target}".ToLowerInvariant()}";

    public static string Rate(Tally tally, TimeSpan elapsed) => string.Create(CultureInfo.InvariantCulture,
        $"{tally[DifferentialRun.AllRequests]:N0} requests in {elapsed.TotalMinutes:N1} minutes");

    public static string Page(
        Target target, ulong seed, int operations, string? difference, Tally tally, TimeSpan elapsed)
    {
        var page = new StringBuilder(string.Create(CultureInfo.InvariantCulture,
            $"""
            ## Differential test against etcd{Through(target)}

            ```sh
            {Command(target)} \
              --operations {operations} --seed {seed}
            ```

            | Item | Result |
            |---|---|
            | Date | {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC |
            | Build | {Reports.Build} |
            | Outcome | **{(difference is null ? "no difference" : "a difference was found")}** |
            | Duration | {Rate(tally, elapsed)} |

            """));
        var counts = tally.Counts.Select(
            c => string.Create(CultureInfo.InvariantCulture, $"| {c.Name} | {c.Count:N0} |\n"));
        page.Append(Reports.Titled("Counts", "| Item | Count |\n|---|---|\n" + string.Concat(counts)));
        return difference is null ? page.ToString() : $"{page}\n```\n{difference}\n```\n";
    }

    private static string Through(Target target) => target switch
    {
        Target.Grpc => " through gRPC",
        Target.Json => " through JSON",
        Target.Follower => " at a follower",
        Target.Starved => " at a starved follower",
        _ => "",
    };
}
