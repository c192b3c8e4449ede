using System.Text;

namespace RecoverKV.Host.Sources;

/// <summary>The names of a source's settings, as an application sees them. They decide which other keys of the prefix
/// the source replaces.</summary>
internal sealed class SettingNames
{
    public static readonly StringComparer Comparer = StringComparer.OrdinalIgnoreCase;

    // The settings with their sections, and the values and arrays, below which only the source's keys may remain.
    private readonly HashSet<string> _named = new(Comparer), _closed = new(Comparer);

    // Of flat names: the sections that count from 0, the other sections of numbers, and the empty values.
    private readonly HashSet<string> _arrays = new(Comparer), _numbered = new(Comparer), _blank = new(Comparer);

    /// <summary>The name that the configuration provider gives to a key without its prefix.</summary>
    public static string Of(ReadOnlySpan<byte> key)
    {
        var name = "";
        for (int mark; (mark = key.IndexOf([SettingsTree.Mark, (byte)'/'])) >= 0; key = key[(mark + 2)..])
            name += $"{Encoding.UTF8.GetString(key[..mark]).Replace('/', ':')}/";
        return name + Encoding.UTF8.GetString(key).Replace('/', ':');
    }

    /// <summary>Adds the settings of one source.</summary>
    /// <param name="names">Its settings.</param>
    /// <param name="closed">Its values and arrays.</param>
    /// <param name="flat">The steps that it writes within names, so that an array shows only in their numbers.</param>
    /// <param name="blank">The empty values of a flat source, as a variable that is not set leaves them.</param>
    public void Add(
        ICollection<string> names, IEnumerable<string> closed, IEnumerable<(string Section, string Child)> flat,
        IEnumerable<string> blank)
    {
        _named.UnionWith(names.Concat(names.SelectMany(Steps).Select(step => step.Section)));
        _closed.UnionWith(closed);
        _blank.UnionWith(blank);
        foreach (var section in flat.GroupBy(step => step.Section, step => step.Child, Comparer))
        {
            var children = section.ToHashSet();
            if (Enumerable.Range(0, children.Count).All(i => children.Contains($"{i}"))) _arrays.Add(section.Key);
            else if (children.All(IsIndex)) _numbered.Add(section.Key);
        }
    }

    /// <summary>Whether a key that the source lacks is another spelling of one of its settings, a value where it has a
    /// section, or a part of what it has as a value or an array.</summary>
    /// <param name="key">The key without its prefix.</param>
    public bool Replaces(ReadOnlySpan<byte> key) => _named.Count > 0 && !key.IsEmpty && Of(key) is var name
        && (_named.Contains(name) || Steps(name).Any(
            step => _closed.Contains(step.Section) || _arrays.Contains(step.Section) && IsIndex(step.Child)));

    /// <summary>Why the source may or may not mean to replace a key that it lacks; null if it clearly does not.
    /// </summary>
    public string? Doubt(ReadOnlySpan<byte> key) => _blank.Count + _numbered.Count == 0 ? null
        : Steps(Of(key)).Select(step => _blank.Contains(step.Section) ? "its section is empty in the source"
                : _numbered.Contains(step.Section) && IsIndex(step.Child)
                    ? "the source numbers its section with gaps, as an array or a map may be"
                : null)
            .FirstOrDefault(doubt => doubt is not null);

    private static bool IsIndex(string name) => name != "" && name.All(char.IsAsciiDigit);

    /// <summary>The steps of a key that are written as colons, as in <c>"Admins:0"</c>.</summary>
    public static IEnumerable<(string Section, string Child)> ColonSteps(ReadOnlyMemory<byte> key) =>
        Enumerable.Range(0, key.Length).Where(i => key.Span[i] == ':')
            .Select(i => (Of(key.Span[..i]), Of(key.Span[(i + 1)..]).Split(':')[0]));

    /// <summary>For "a:b:c", these are ("a", "b") and ("a:b", "c").</summary>
    public static IEnumerable<(string Section, string Child)> Steps(string name)
    {
        var parts = name.Split(':');
        return Enumerable.Range(1, parts.Length - 1).Select(i => (string.Join(':', parts, 0, i), parts[i]));
    }
}
