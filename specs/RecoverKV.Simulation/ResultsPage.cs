using System.Reflection;

namespace RecoverKV.Simulation;

/// <summary>The manual's table of the latest results of the long test runs. Each run prints a report in Markdown, and
/// owns one row that summarizes it.</summary>
public static class ResultsPage
{
    /// <summary>The path of the page, relative to the root of the repository.</summary>
    public const string Location = "docs/internals/results.md";

    private static readonly string[] Header = ["| Run | Date | Outcome | Command |", "|---|---|---|---|"];

    /// <summary>The commit that this program was built from, as Markdown; "unknown" for a build outside a Git
    /// checkout.</summary>
    public static string Build { get; } = BuildOf(
        typeof(ResultsPage).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion);

    /// <summary>A further table of a report.</summary>
    public static string Titled(string title, string table) => $"\n### {title}\n\n{table.TrimEnd()}\n";

    /// <summary>Replaces the row of a run, or adds it. Creates the page or its table if that does not exist.</summary>
    /// <param name="file">The page.</param>
    /// <param name="report">Markdown with a heading, a command, and table rows named Date and Outcome.</param>
    public static void Write(string file, string report)
    {
        string Between(string begin, string end) => report.ReplaceLineEndings("\n").Split(begin, 2)[1].Split(end, 2)[0];

        var start = $"| {Between("## ", "\n")} |";
        var arguments = Between("```sh", "```").Split([' ', '\\', '\n'], StringSplitOptions.RemoveEmptyEntries);
        var command = string.Join(' ', arguments.TakeWhile(argument => argument != "--results"));
        var row = $"{start} {Between("| Date | ", " ")} | {Between("| Outcome | ", " |")} | `{command}` |";

        List<string> lines = File.Exists(file) ? [.. File.ReadLines(file)] : [];
        if (!lines.Contains(Header[0])) lines.AddRange(["", .. Header]);
        var old = lines.FindIndex(line => line.StartsWith(start, StringComparison.Ordinal));
        if (old >= 0) lines[old] = row;
        else lines.Insert(lines.FindLastIndex(line => line.StartsWith('|')) + 1, row);
        File.WriteAllText(file, string.Join('\n', lines) + "\n");
    }

    /// <summary>Checks the page's directory, so that a long run does not fail at its end.</summary>
    /// <exception cref="InvalidDataException">It does not exist.</exception>
    public static void Check(string file)
    {
        if (Path.GetDirectoryName(Path.GetFullPath(file)) is { } directory && !Directory.Exists(directory))
            throw new InvalidDataException($"{file}: the directory {directory} does not exist");
    }

    // The SDK appends the commit to the version: 0.2.0+0123456789abcdef...
    internal static string BuildOf(string? version) =>
        version?.Split('+') is [_, { Length: >= 7 } commit] ? $"commit `{commit[..7]}`" : "unknown";
}
