using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace RecoverKV.Actors.Configuration;

/// <summary>
/// Refuses a node file that has one of the node's settings outside the <c>recoverkv</c> block, where it would have no
/// effect. This applies to files only: the configuration of a program that embeds a node may use any other keys.
/// </summary>
internal static class MisplacedSettings
{
    private const string Root = "recoverkv";

    /// <param name="text">The text of the file.</param>
    /// <param name="config">The parsed text.</param>
    /// <param name="report">Receives each problem. Without it, the first is thrown.</param>
    /// <exception cref="InvalidSettingsException">A setting is misplaced, and no substitution uses it.</exception>
    public static void Refuse(string text, Config config, Action<InvalidSettingsException>? report = null)
    {
        var outside = Children(config.Root).Where(c => c.Key != Root).SelectMany(c => Leaves(c.Value, c.Key)).ToList();
        if (outside.Count == 0) return;
        report ??= static problem => throw problem;
        var settings = Leaves(NodeSettings.Reference.GetValue(Root), Root).ToList();
        var sources = HoconShape.Substitutions(text).Select(s => s.Target).ToList();
        foreach (var path in outside)
        {
            // A misplaced brace can also put a setting, or a whole recoverkv block, into the akka block.
            var setting = $"{Root}.{Without($"{Root}.", Without("akka.", path))}";
            if (settings.Exists(s => HoconReferences.Holds(setting, s))
                && !sources.Exists(s => HoconReferences.Holds(s, path) || HoconReferences.Holds(path, s)))
                report(new InvalidSettingsException(
                    $"{path} is outside the {Root} block, where it has no effect. Move it into {Root} {{ }}, or write "
                    + $"it as {setting}, without quotes, at the top level."));
        }
    }

    private static string Without(string prefix, string path) =>
        path.StartsWith(prefix, StringComparison.OrdinalIgnoreCase) ? path[prefix.Length..] : path;

    private static IEnumerable<KeyValuePair<string, HoconValue>> Children(HoconValue value) =>
        value.Values.OfType<HoconObject>().SelectMany(block => block.Items);

    private static IEnumerable<string> Leaves(HoconValue value, string path) =>
        value.Values.Exists(v => v is HoconObject)
            ? Children(value).SelectMany(c => Leaves(c.Value, $"{path}.{c.Key}"))
            : [path];
}
