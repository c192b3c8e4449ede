using System.Text;

namespace RecoverKV.Host.Sources;

/// <summary>The names of a source's settings, as an application sees them. They decide which other keys of the prefix
/// the source replaces.</summary>
internal sealed class SettingNames
{
    public static readonly StringComparer Comparer = StringComparer.OrdinalIgnoreCase;

    // The settings with their sections, and the values and arrays, below which only the source's keys may remain.
    private readonly HashSet<string> _named = new(Comparer), _closed = new(Comparer);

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
    /// <param name="closed">Its values and arrays; null if it has no syntax for arrays. An array is then a section
    /// whose names count from 0.</param>
    public void Add(ICollection<string> names, IEnumerable<string>? closed)
    {
        _named.UnionWith(names.Concat(names.SelectMany(Steps).Select(step => step.Section)));
        _closed.UnionWith(closed ?? names.Concat(names.SelectMany(Steps)
            .GroupBy(step => step.Section, step => step.Child, Comparer)
            .Where(children => children.ToHashSet() is var all
                && Enumerable.Range(0, all.Count).All(index => all.Contains($"{index}")))
            .Select(array => array.Key)));
    }

    /// <summary>Whether a key that the source lacks is another spelling of one of its settings, a value where it has a
    /// section, or a part of what it has as a value or an array.</summary>
    /// <param name="key">The key without its prefix.</param>
    public bool Replaces(ReadOnlySpan<byte> key) => _named.Count > 0 && !key.IsEmpty && Of(key) is var name
        && (_named.Contains(name) || Steps(name).Any(step => _closed.Contains(step.Section)));

    // For "a:b:c", these are ("a", "b") and ("a:b", "c").
    private static IEnumerable<(string Section, string Child)> Steps(string name)
    {
        var parts = name.Split(':');
        return Enumerable.Range(1, parts.Length - 1).Select(i => (string.Join(':', parts, 0, i), parts[i]));
    }
}
