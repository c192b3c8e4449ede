using System.Globalization;
using System.Text.RegularExpressions;

namespace RecoverKV.Specs.Manual;

/// <summary>A page of the manual or one of its sections. A spec takes its code and figures from it.</summary>
internal sealed class Page(string text)
{
    public static Page Read(string path) => new(File.ReadAllText(Path.Combine(Repository.Root, "docs", path)));

    public static double Number(string figure) => double.Parse(figure, CultureInfo.InvariantCulture);

    public Page Section(string heading) =>
        new(text.Split("\n## ").Single(section => section.StartsWith($"{heading}\n", StringComparison.Ordinal)));

    /// <summary>The only code block in this language.</summary>
    public string Block(string language) =>
        Assert.Single(Regex.Matches(text, $"```{language}\n(.*?)```", RegexOptions.Singleline)).Groups[1].Value;

    /// <summary>The cells of the table rows whose first cell begins with this text. There is at least one.</summary>
    public List<string[]> Rows(string start)
    {
        var rows = text.Split('\n').Where(line => line.StartsWith($"| {start}", StringComparison.Ordinal))
            .Select(line => line.Trim('|').Split('|', StringSplitOptions.TrimEntries)).ToList();
        Assert.NotEmpty(rows);
        return rows;
    }

    /// <summary>The groups of the pattern's first match. Line breaks count as spaces.</summary>
    public string[] Find(string pattern)
    {
        var match = Regex.Match(text.Replace('\n', ' '), pattern);
        Assert.True(match.Success, $"The page has no text that matches: {pattern}");
        return [.. match.Groups.Values.Skip(1).Select(group => group.Value)];
    }

    public double[] Numbers(string pattern) => [.. Find(pattern).Select(Number)];
}
