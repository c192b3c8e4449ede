using System.Text;
using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace RecoverKV.Actors.Configuration;

/// <summary>
/// Adds what Akka's parser lacks: substitutions from the environment, and optional substitutions. As HOCON specifies, a
/// key of the file takes precedence over a variable, and an undefined <c>${?NAME}</c> disappears, together with the
/// assignment or list item if it is the whole value.
/// </summary>
/// <remarks>
/// The text is rewritten until it only refers to its own keys. A variable becomes an unquoted placeholder, which is
/// replaced after parsing. Its value is therefore never read as HOCON, and never quoted in a syntax error.
/// </remarks>
internal sealed class HoconSubstitutions
{
    private readonly string _placeholder = Guid.NewGuid().ToString("N");
    private readonly Dictionary<string, string> _variables = [];
    private readonly Func<string, Config> _parse;
    private readonly Func<string, string?> _environment;

    private HoconSubstitutions(Func<string, Config> parse, Func<string, string?> environment) =>
        (_parse, _environment) = (parse, environment);

    /// <summary>Checks and parses a text, and resolves its substitutions.</summary>
    /// <param name="text">The HOCON text.</param>
    /// <param name="parse">Akka's parser.</param>
    /// <param name="environment">Gives the value of a variable, or null.</param>
    /// <exception cref="InvalidSettingsException">The text is invalid, or a required variable is not set.</exception>
    public static Config Parse(string text, Func<string, Config> parse, Func<string, string?> environment) =>
        new HoconSubstitutions(parse, environment).Resolve(text);

    private Config Resolve(string text)
    {
        // Removing an assignment can leave a reference to its key undefined, so this may take several rounds.
        while (HoconShape.Substitutions(text) is { Count: > 0 } all)
        {
            var keys = _parse(Replace(text, all.Select(s => (s.Range, _placeholder)))).Root;
            var external = all.Where(s => !IsKey(keys, s.Target)).ToList();
            if (external.Count == 0)
            {
                text = Replace(text, all.Select(s => (s.Range, $"${{{s.Target}}}")));
                break;
            }

            text = Replace(text, Edits(text, external));
        }

        var config = _parse(text);
        if (_variables.Count > 0) InsertVariables(config.Root);
        return config;
    }

    private bool IsKey(HoconValue value, string path)
    {
        foreach (var key in path.Split('.'))
        {
            // A path may lead through another substitution, which only Akka's parser can follow.
            if (!value.IsObject()) return value.GetString() == _placeholder;
            if (!value.GetObject().Items.TryGetValue(key, out var child)) return false;
            value = child;
        }

        return true;
    }

    private IEnumerable<(Range, string)> Edits(string text, List<Substitution> external)
    {
        for (var i = 0; i < external.Count; i++)
        {
            var first = external[i];
            if (_environment(first.Target) is { } value)
            {
                yield return (first.Range, PlaceholderFor(value));
                continue;
            }

            if (!first.IsOptional)
                throw new InvalidSettingsException(
                    $"Line {first.Line}: {first.Target} is neither a key of the configuration nor a variable of the "
                    + $"environment. Set it, or write ${{?{first.Target}}} if it is optional.");
            // Adjacent undefined substitutions disappear together.
            var end = first.Range.End;
            while (i + 1 < external.Count && external[i + 1] is { IsOptional: true } next
                && text.AsSpan(end..next.Range.Start).Trim(" \t").IsEmpty
                && _environment(next.Target) is null)
                end = external[++i].Range.End;
            yield return Removal(text, first, end.Value);
        }
    }

    private (Range, string) Removal(string text, Substitution first, int end)
    {
        var rest = text.AsSpan(end).TrimStart(" \t\r");
        var endsValue = rest is [] or [',' or '\n' or '}' or ']' or '#', ..] or ['/', '/', ..];
        if (first.EntryStart is { } start && endsValue)
        {
            var entry = start..(rest is [',', ..] ? text.Length - rest.Length + 1 : end);
            return (entry, new string('\n', text.AsSpan(entry).Count('\n')));
        }

        // Beside a list or a block, nothing remains. Between strings, a placeholder keeps their quotes apart.
        return (first.Range.Start..end, text[first.Range.Start.Value - 1] is '"' or '/' ? PlaceholderFor("") : "");
    }

    private string PlaceholderFor(string value)
    {
        var placeholder = $"{_placeholder}-{_variables.Count}-";
        _variables.Add(placeholder, value);
        return placeholder;
    }

    private void InsertVariables(HoconValue value)
    {
        foreach (var element in value.Values)
        {
            switch (element)
            {
                case HoconLiteral literal:
                    foreach (var (placeholder, variable) in _variables)
                        literal.Value = literal.Value?.Replace(placeholder, variable, StringComparison.Ordinal);
                    break;
                case HoconObject block:
                    foreach (var child in block.Items.Values) InsertVariables(child);
                    break;
                case HoconArray list:
                    foreach (var item in list) InsertVariables(item);
                    break;
            }
        }
    }

    private static string Replace(string text, IEnumerable<(Range Range, string By)> edits)
    {
        var result = new StringBuilder();
        var done = 0;
        foreach (var (range, by) in edits)
        {
            result.Append(text.AsSpan(done..range.Start)).Append(by);
            done = range.End.Value;
        }

        return result.Append(text.AsSpan(done)).ToString();
    }
}

/// <summary>One <c>${target}</c> or <c>${?target}</c> in a HOCON text.</summary>
/// <param name="Range">Its position in the text.</param>
/// <param name="Line">Its line.</param>
/// <param name="Target">The key or variable that it names.</param>
/// <param name="IsOptional">Whether it has the question mark.</param>
/// <param name="EntryStart">If it starts a value, the start of the assignment or list item; otherwise null.</param>
internal sealed record Substitution(Range Range, int Line, string Target, bool IsOptional, int? EntryStart);
