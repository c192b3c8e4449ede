using System.Globalization;
using RecoverKV.Simulation;

namespace RecoverKV.Fuzz;

/// <summary>Formats the results of a run for the console and for the results page.</summary>
internal static class Report
{
    public static string Line(Tally tally) => string.Create(CultureInfo.InvariantCulture,
        $"{(tally.Found is null ? "ok   " : "FOUND")} {tally.Target.Name}: {tally.Inputs:N0} inputs, "
        + $"{tally.Taken:N0} accepted, "
        + $"at most {tally.MaxPerByte:N1} bytes allocated per input byte (limit {tally.Target.PerByte:N0}), "
        + $"slowest {tally.Longest.TotalMilliseconds:N0} ms");

    public static string Found(Tally tally)
    {
        var (input, problem) = tally.Found!.Value;
        return $"{tally.Target.Name}: an input of {input.Length} bytes: {problem}\n{Text(input)}";
    }

    /// <summary>The input in Base64, ready to paste into a spec. A long input is cut short.</summary>
    public static string Text(byte[] input) => input.Length <= 64 * 1024
        ? Convert.ToBase64String(input)
        : Convert.ToBase64String(input.AsSpan(0, 1024)) + "...";

    public static string Page(IReadOnlyList<Tally> tallies, double minutes, ulong seed)
    {
        var found = tallies.Where(t => t.Found is not null).Select(t => t.Target.Name).ToList();
        return string.Create(CultureInfo.InvariantCulture,
            $"""
            ## Fuzzing

            ```sh
            dotnet run --project specs/RecoverKV.Fuzz -c Release -- \
              --minutes {minutes} --seed {seed}
            ```

            | Item | Result |
            |---|---|
            | Date | {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC |
            | Build | {Reports.Build} |
            | Outcome | **{(found.Count == 0 ? "no failure" : "failures in " + string.Join(", ", found))}** |
            | Decoders | {tallies.Count:N0} |
            | Inputs | {tallies.Sum(t => t.Inputs):N0} |
            | Inputs that were accepted | {tallies.Sum(t => t.Taken):N0} |
            | Slowest input | {tallies.Select(t => t.Longest).DefaultIfEmpty().Max().TotalMilliseconds:N0} ms |

            """);
    }
}
