using System.Reflection;

namespace RecoverKV.Simulation;

/// <summary>The page of the manual that holds the latest results of the long test runs. Each command owns one section,
/// between two marks, and replaces only that section.</summary>
public static class ResultsPage
{
    /// <summary>The path of the page, relative to the root of the repository.</summary>
    public const string Location = "docs/internals/results.md";

    private const string Heading =
        """
        # Results of the long test runs

        Each section is written by the command that it shows.

        """;

    /// <summary>The commit that this program was built from, as Markdown; "unknown" for a build outside a Git
    /// checkout.</summary>
    public static string Build { get; } = BuildOf(
        typeof(ResultsPage).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion);

    /// <summary>Wraps a long table so that GitHub shows only its summary until the reader opens it.</summary>
    public static string Folded(string summary, string table) =>
        $"\n<details>\n<summary>{summary}</summary>\n\n{table.TrimEnd()}\n\n</details>\n";

    /// <summary>Replaces a section of the page, or adds it. Creates the page if it does not exist.</summary>
    /// <param name="file">The page.</param>
    /// <param name="section">The section's name, unique within the page.</param>
    /// <param name="text">Markdown.</param>
    /// <exception cref="InvalidDataException">The section has a beginning and no end.</exception>
    public static void Write(string file, string section, string text)
    {
        var page = File.Exists(file) ? File.ReadAllText(file) : Heading;
        File.WriteAllText(file, Replace(page, section, text));
    }

    /// <summary>Checks that <see cref="Write"/> will succeed, so that a long run does not fail at its end.</summary>
    /// <exception cref="InvalidDataException">The section has a beginning and no end, or the directory does not
    /// exist.</exception>
    public static void Check(string file, string section)
    {
        if (Path.GetDirectoryName(Path.GetFullPath(file)) is { } folder && !Directory.Exists(folder))
            throw new InvalidDataException($"{file}: the directory {folder} does not exist");
        if (File.Exists(file)) Replace(File.ReadAllText(file), section, "");
    }

    // The SDK appends the commit to the version: 0.2.0+0123456789abcdef...
    internal static string BuildOf(string? version) =>
        version?.Split('+') is [_, { Length: >= 7 } commit] ? $"commit `{commit[..7]}`" : "unknown";

    internal static string Replace(string page, string section, string text)
    {
        string begin = $"<!-- begin {section} -->\n", end = $"<!-- end {section} -->\n";
        var body = begin + text.TrimEnd() + "\n" + end;
        var from = page.IndexOf(begin, StringComparison.Ordinal);
        if (from < 0) return page.TrimEnd() + "\n\n" + body;
        var to = page.IndexOf(end, from, StringComparison.Ordinal);
        if (to < 0) throw new InvalidDataException($"the section {section} has no end");
        return page[..from] + body + page[(to + end.Length)..];
    }
}
