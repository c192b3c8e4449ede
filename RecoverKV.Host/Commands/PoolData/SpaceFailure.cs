using System.CommandLine;

namespace RecoverKV.Host.Commands.PoolData;

/// <summary>A key space that a command for the whole pool has left out.</summary>
internal sealed record SpaceFailure(string Space, string Problem)
{
    /// <summary>The options with which <c>space restore</c> would add it, each after a space.</summary>
    public string Options { get; init; } = "";

    /// <summary>Prints each failure, and then a line that names them all. Returns whether there are any.</summary>
    public static bool Report(
        Terminal terminal, ParseResult parsed, IEnumerable<SpaceFailure> failures, string outcome)
    {
        var ordered = failures.OrderBy(failure => failure.Space, StringComparer.Ordinal).ToList();
        foreach (var (space, problem) in ordered)
        {
            terminal.Error.WriteLine($"{Failures.Prefix}{space}: {Server.FailureText.OneLine(problem)}");
            JsonOutput.Print(terminal, parsed, null, json =>
            {
                json.WriteString("space", space);
                json.WriteString("problem", problem);
            });
        }

        if (ordered.Count == 0) return false;
        var names = ordered.Select(failure => failure.Space).Distinct();
        terminal.Error.WriteLine($"{Failures.Prefix}{outcome} {string.Join(", ", names)}");
        return true;
    }
}
