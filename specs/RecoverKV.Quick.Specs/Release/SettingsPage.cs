using System.Text.RegularExpressions;

namespace RecoverKV.Specs.Release;

/// <summary>Generates the tables of docs/reference/configuration.md from hocon/reference.conf.</summary>
/// <remarks>
/// A table follows each comment such as <c>&lt;!-- settings: tls secret --&gt;</c>, which names keys and blocks. A row
/// has the first sentence of the key's comment, and the sentences that explain a special value.
/// </remarks>
internal static partial class SettingsPage
{
    /// <summary>The page with its tables replaced.</summary>
    public static string Generate(string page, string reference)
    {
        var rows = RowsOf(reference).ToLookup(row => row.Key.Split('.')[0], row => row.Text);
        return Table().Replace(page, table =>
            $"{table.Groups["marker"].Value}\n| Setting | Default | Meaning |\n|---|---|---|\n"
            + string.Concat(table.Groups["names"].Value.Split([' ', '\n']).SelectMany(name => rows[name])));
    }

    private static IEnumerable<(string Key, string Text)> RowsOf(string reference)
    {
        List<string> blocks = [], comment = [];
        foreach (var line in reference.Split('\n', StringSplitOptions.TrimEntries))
        {
            if (line.StartsWith('#'))
            {
                comment.Add(line[1..].Trim());
                continue;
            }

            if (line.Split(" = ", 2) is [var name, var value])
            {
                var key = string.Join('.', blocks.Skip(1).Append(name));
                yield return (key, $"| `{key}` | `{value}` | {Summary(string.Join(' ', comment))} |\n");
            }

            if (line.EndsWith('{')) blocks.Add(line[..^1].Trim());
            if (line == "}") blocks.RemoveAt(blocks.Count - 1);
            comment.Clear();
        }
    }

    private static string Summary(string comment) => string.Join(
        ' ', SentenceBreak().Split(comment).Where((sentence, i) => i == 0 || SpecialValue().IsMatch(sentence)));

    [GeneratedRegex(@"(?<marker><!-- settings: (?<names>[^>]+) -->\n)(\n(\|.*\n)+)?")]
    private static partial Regex Table();

    [GeneratedRegex(@"(?<=\.) ")]
    private static partial Regex SentenceBreak();

    [GeneratedRegex("^(Empty|0|auto|`unlimited`|The default,) ")]
    private static partial Regex SpecialValue();
}
