using System.Text.RegularExpressions;
using Akka.Configuration;
using RecoverKV.Actors.Collection;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host.Native;

namespace RecoverKV.Host;

/// <summary>Reads a node's settings from its file and the command line. With <c>report</c>, reading continues
/// after an invalid setting; see <see cref="NodeSettings.LoadOn"/>.</summary>
internal static partial class NodeConfig
{
    /// <summary>The file, with settings of the form KEY=VALUE above it.</summary>
    /// <exception cref="UsageException">A setting has another form.</exception>
    /// <exception cref="InvalidSettingsException">The file cannot be read, or something is wrong in them, and
    /// what.</exception>
    public static NodeSettings Load(string file, IReadOnlyList<string> settings, Action<Exception>? report = null) =>
        Load(file, HoconFile.Read(HomePath.Expand(file).Path), settings, report);

    /// <summary>The same for a file on standard input.</summary>
    public static NodeSettings Load(Stream input, IReadOnlyList<string> settings, Action<Exception>? report = null)
    {
        const string name = "standard input";
        return Load(name, HoconFile.Read(input, name), settings, report);
    }

    private static NodeSettings Load(
        string file, string text, IReadOnlyList<string> settings, Action<Exception>? report)
    {
        try
        {
            return Of(text, settings, report: report);
        }
        catch (InvalidSettingsException e)
        {
            throw new InvalidSettingsException($"{file}: {e.Message}", e);
        }
    }

    /// <summary>The text of a file, with settings of the form KEY=VALUE above it.</summary>
    /// <exception cref="UsageException">A setting has another form.</exception>
    /// <exception cref="InvalidSettingsException">Something is wrong in them, and what.</exception>
    public static NodeSettings Of(
        string text, IReadOnlyList<string> settings, Func<string, string?>? environment = null,
        Action<Exception>? report = null)
    {
        var config = NodeSettings.Parse(text, environment);
        MisplacedSettings.Refuse(text, config, report);
        foreach (var setting in settings) config = ParseSetting(setting, environment).WithFallback(config);
        var loaded = NodeSettings.LoadOn(GarbageCollector.Machine, config, report);
        NamedTypes.Check(loaded.AkkaOverrides, report);
        return loaded;
    }

    /// <summary>Reads KEY=VALUE. A value that does not look like a list, an object or a quoted string is taken as
    /// it stands, except for <c>${NAME}</c> and <c>${?NAME}</c>.</summary>
    /// <exception cref="UsageException">It is something else.</exception>
    public static Config ParseSetting(string setting, Func<string, string?>? environment = null)
    {
        var line = LineOf(setting);
        try
        {
            return NodeSettings.Parse(line, environment);
        }
        catch (InvalidSettingsException e)
        {
            throw new UsageException($"--set {setting.Split('=')[0].Trim()}: {e.Message}");
        }
    }

    /// <summary>KEY=VALUE as a line of HOCON.</summary>
    /// <exception cref="UsageException">It has another form.</exception>
    public static string LineOf(string setting)
    {
        var equals = setting.IndexOf('=', StringComparison.Ordinal);
        var key = equals < 1 ? "" : setting[..equals].Trim();
        if (key.Length == 0 || !key.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_'))
            throw new UsageException($"--set: expected KEY=VALUE, got \"{setting}\"");
        if (key.Split('.') is not ["recoverkv" or "akka", _, ..])
            throw new UsageException(
                $"--set: {key} is not a setting; setting names start with \"recoverkv.\" or \"akka.\"");
        var value = setting[(equals + 1)..].Trim();
        return $"{key} = {(value is ['[' or '{' or '"', ..] ? value : Quote(value))}";
    }

    /// <summary>Quotes the text around the variables, which are the odd parts of the split.</summary>
    private static string Quote(string value) => value.Length == 0
        ? "\"\""
        : string.Concat(Variable().Split(value).Select(
            (part, i) => i % 2 == 1 || part.Length == 0 ? part : HoconText.Quote(part)));

    [GeneratedRegex(@"(\$\{\??[A-Za-z_][A-Za-z0-9_]*\})")]
    private static partial Regex Variable();
}
