using System.Globalization;
using System.Text;
using RecoverKV.Simulation.Bugs;

namespace RecoverKV.Simulation;

/// <summary>Searches for the common injected bugs, or for any single one, and reports the seeds that find them.
/// </summary>
internal static class MutationReport
{
    private const string Command = "specs/injected-bugs.sh --mutations";

    /// <returns>Whether every bug was found, each by a seed that passes without the bug.</returns>
    public static bool Run(int threads, TextWriter output, InjectedBugs? only = null)
    {
        var all = new List<(InjectedBugs Mistake, FoundMistake? Found)>();
        foreach (var mistake in only is { } bug ? [bug] : MutationSearch.Common)
        {
            var found = MutationSearch.Find(mistake, threads);
            all.Add((mistake, found));
            output.WriteLine(Line(mistake, found));
        }

        if (only is null) output.WriteLine(Text(all, threads));
        return all.All(m => m.Found is { WithoutIt: null });
    }

    internal static string Text(IReadOnlyList<(InjectedBugs Mistake, FoundMistake? Found)> all, int threads)
    {
        var table = new StringBuilder("| Bug | Lowest seed | Violated property | Found after |\n|---|---|---|---|\n");
        foreach (var (mistake, found) in all)
        {
            table.Append(
                CultureInfo.InvariantCulture,
                $"| {mistake} | {found?.Seed.ToString(CultureInfo.InvariantCulture) ?? "none"} ");
            table.Append(found is null ? "| | |\n" : $"| {What(found)} | {Seconds(found)} |\n");
        }

        return string.Create(CultureInfo.InvariantCulture, $"""
            ## Injected bugs

            ```sh
            {Command}
            ```

            | Item | Result |
            |---|---|
            | Date | {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC |
            | Build | {Reports.Build} |
            | Simulator build id | `{BuildId.Value}` |
            | Runs | Up to {MutationSearch.MaxRuns} for each common bug, on {threads} threads |
            | Outcome | **{all.Count(m => m.Found is { WithoutIt: null })} of {all.Count} found** |
            {Reports.Titled("The seed that finds each bug", table.ToString())}
            """);
    }

    private static string Line(InjectedBugs mistake, FoundMistake? found) => found is null
        ? $"{mistake,-24} NOT FOUND in {MutationSearch.MaxRuns} runs"
        : $"{mistake,-24} seed {found.Seed,4}  run {found.Runs,3}  {Seconds(found),8}  {What(found)}";

    private static string What(FoundMistake found) => found.WithoutIt is { } violation
        ? $"NO PROOF: also fails without the bug: {violation.Property}"
        : found.Property;

    private static string Seconds(FoundMistake found) =>
        found.Elapsed.TotalSeconds.ToString("F1", CultureInfo.InvariantCulture) + " s";
}
