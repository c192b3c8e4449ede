using System.Reflection;
using System.Text;

namespace RecoverKV.Simulation.Bugs;

/// <summary>Makes the source of a product that has all injected bugs, each behind <see cref="BugSwitch"/>.</summary>
internal static class BugSource
{
    public static IReadOnlyList<InjectedBugs> All { get; } = Enum.GetValues<InjectedBugs>()[1..];

    public static IReadOnlyList<(InjectedBugs Bug, EditAttribute Edit)> Edits { get; } =
    [
        .. All.SelectMany(
            bug => typeof(InjectedBugs).GetField($"{bug}")!.GetCustomAttributes<EditAttribute>(),
            (bug, edit) => (bug, edit)),
    ];

    /// <summary>Rewrites a copy of the source tree.</summary>
    public static void Inject(string root)
    {
        if (Path.Exists(Path.Combine(root, ".git")))
            throw new InvalidDataException($"{root} is a checkout; expected a copy of it");
        foreach (var (path, text) in Edited(root, File.ReadAllText)) File.WriteAllText(path, text);
        File.WriteAllText(Path.Combine(root, "RecoverKV.Actors", "InjectedBug.cs"), BugSwitch.Source);
    }

    /// <summary>The new text of each file that has a bug, by its path.</summary>
    public static Dictionary<string, string> Edited(string root, Func<string, string> read)
    {
        string[] folders = ["Protocol", "State"];
        var paths = folders.Select(folder => Path.Combine(root, "RecoverKV.Actors", folder))
            .SelectMany(folder => Directory.GetFiles(folder, "*.cs", SearchOption.AllDirectories))
            .ToLookup(path => Path.GetFileNameWithoutExtension(path));
        return Edits.GroupBy(each => paths[each.Edit.File].ToList() is [var path]
                ? path
                : throw new InvalidDataException($"InjectedBugs.{each.Bug}: expected one file {each.Edit.File}.cs"))
            .ToDictionary(file => file.Key, file => Apply(read(file.Key), file));
    }

    /// <summary>Line numbers stay the same, so a stack trace of the copy fits the product.</summary>
    public static string Apply(string source, IEnumerable<(InjectedBugs Bug, EditAttribute Edit)> edits)
    {
        var (before, after) = (new Dictionary<int, string>(), new Dictionary<int, string>());
        // From the innermost edit outwards.
        foreach (var (bug, edit) in edits.OrderBy(each => (each.Edit is not ReplaceAttribute, each.Edit.Text.Length)))
        {
            var start = source.IndexOf(edit.Text, StringComparison.Ordinal);
            if (start < 0 || start != source.LastIndexOf(edit.Text, StringComparison.Ordinal))
            {
                throw new InvalidDataException(
                    $"InjectedBugs.{bug}: expected \"{edit.Text}\" exactly once in {edit.File}.cs");
            }

            var (end, isOn) = (start + edit.Text.Length, BugSwitch.Condition(bug));
            before[start] =
                edit.Before.Replace("BUG", isOn, StringComparison.Ordinal) + before.GetValueOrDefault(start);
            after[end] = after.GetValueOrDefault(end) + edit.After.Replace("BUG", isOn, StringComparison.Ordinal);
        }

        var text = new StringBuilder(source);
        foreach (var (at, code) in before.Concat(after).OrderByDescending(each => each.Key)) text.Insert(at, code);
        return text.ToString();
    }
}
