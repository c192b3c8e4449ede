using System.Globalization;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Configuration;

/// <summary>Reads the values of <c>recoverkv</c> strictly: Akka's own getters take almost anything.</summary>
internal sealed class SettingsReader
{
    private const string Root = "recoverkv", Akka = "akka";

    /// <summary>The spellings of a switch.</summary>
    public static readonly IReadOnlyDictionary<string, bool> OnOff = new Dictionary<string, bool>
    {
        ["on"] = true,
        ["off"] = false,
        ["true"] = true,
        ["false"] = false,
        ["yes"] = true,
        ["no"] = false,
        ["1"] = true,
        ["0"] = false,
    };

    /// <summary>The choices of a <c>port-in-use</c> setting: whether the node may run without the port.</summary>
    public static readonly IReadOnlyDictionary<string, bool> FailWarn =
        new Dictionary<string, bool> { ["fail"] = false, ["warn"] = true };

    private readonly Config _given;
    private readonly Config _config;
    private readonly List<string> _warnings = [];

    /// <param name="config">What the user wrote.</param>
    /// <param name="reference">Every key with its default.</param>
    public SettingsReader(Config config, Config reference)
    {
        if (!config.HasPath(Root))
            throw new InvalidSettingsException(
                $"The {Root} block is missing. It must set at least node, members and data.");
        if (config.HasPath(Akka) && !config.GetValue(Akka).IsObject())
            throw InvalidSettingsException.Expected(Akka, Show(config.GetValue(Akka)), "a block");
        RefuseUnknown(config.GetValue(Root), reference.GetValue(Root), Root);
        (_given, _config) = (config, config.WithFallback(reference));
    }

    /// <summary>The warnings about the settings that have been read.</summary>
    public IReadOnlyList<string> Warnings => _warnings;

    /// <summary>Notes a problem that does not prevent the start.</summary>
    public void Warn(string path, string warning) => _warnings.Add($"{Full(path)}: {warning}");

    /// <summary>Whether the user has set it.</summary>
    public bool IsSet(string path) => _given.HasPath(Full(path));

    public string Text(string path)
    {
        var value = Value(path);
        if (!value.IsString() || IsList(value))
            throw InvalidSettingsException.Expected(Full(path), Show(value), "a single value");
        var text = value.GetString()?.Trim() ?? "";
        return !text.Contains('\0') ? text
            : throw InvalidSettingsException.Expected(Full(path), "a NUL character", "a string without NUL");
    }

    public string RequiredText(string path, string right)
    {
        var text = Text(path);
        return text.Length > 0 ? text : throw InvalidSettingsException.Expected(Full(path), text, right);
    }

    /// <summary>A text that may be a path.</summary>
    public string PathText(string path)
    {
        var text = Text(path);
        return WindowsPath.Problem(Value(path)) is { } problem
            ? throw new InvalidSettingsException($"{Full(path)}: {problem}.")
            : text;
    }

    /// <summary>The absolute path of a file or directory, with <c>~</c> expanded; empty if it is not set.</summary>
    public string FullPath(string path)
    {
        var (file, warning) = HomePath.Expand(PathText(path));
        if (warning is not null) Warn(path, warning);
        return file.Length == 0 ? file : Path.GetFullPath(file);
    }

    public IReadOnlyList<string> List(string path, string right)
    {
        var value = Value(path);
        return IsList(value) ? [.. value.GetArray().Select(v => v.GetString()?.Trim() ?? "")]
            : throw InvalidSettingsException.Expected(Full(path), Show(value), right);
    }

    /// <summary>A list of "id@host:port".</summary>
    /// <param name="path">Its key.</param>
    /// <param name="right">What is wanted, if it is no list.</param>
    /// <param name="entry">What is wanted of an entry.</param>
    public IEnumerable<Member> Members(string path, string right, string entry) => List(path, right).Select(text =>
        Member.Parse(text) ?? throw InvalidSettingsException.Expected(
            Full(path), text.Length == 0 ? "an empty entry" : Quote(text), entry));

    /// <summary>A host name or address; empty only where <paramref name="orEmpty"/>.</summary>
    public string Host(string path, bool orEmpty = false)
    {
        var host = Text(path);
        return orEmpty && host.Length == 0 ? host
            : Hosts.Normalize(host, bare: true)
            ?? throw InvalidSettingsException.Expected(Full(path), Quote(host), "a host name or an IP address");
    }

    /// <summary>The name of a user, or empty.</summary>
    public string User(string path) => Text(path) is var name && (name.Length == 0 || Principal.IsName(name))
        ? name
        : throw InvalidSettingsException.Expected(
            Full(path), Quote(name),
            $"a user name of at most {Principal.MaxNameBytes} bytes, with no control characters");

    /// <summary>One of the choices, in any letter case. An error lists the first spelling of each value.</summary>
    public T Choice<T>(string path, IReadOnlyDictionary<string, T> choices)
    {
        var text = Text(path);
        return choices.Keys.FirstOrDefault(k => k.Equals(text, StringComparison.OrdinalIgnoreCase)) is { } choice
            ? choices[choice]
            : throw InvalidSettingsException.Expected(
                Full(path), Quote(text), Alternatives([.. choices.DistinctBy(c => c.Value).Select(c => c.Key)]));
    }

    public int Int(string path, int least, int most)
    {
        var text = Text(path);
        return int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            && number >= least && number <= most
            ? number
            : throw InvalidSettingsException.Expected(Full(path), Quote(text), $"an integer from {least} to {most}");
    }

    public double Number(string path, int least, int most)
    {
        var text = Text(path);
        return double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number)
            && number >= least && number <= most
            ? number
            : throw InvalidSettingsException.Expected(Full(path), Quote(text), $"a number from {least} to {most}");
    }

    public long Size(string path, long least, long most)
    {
        var text = Text(path);
        return Units.Bytes(text) is { } size && size >= least && size <= most
            ? (long)size
            : throw InvalidSettingsException.Expected(
                Full(path), Quote(text),
                $"a size from {ShowSize(least)} to {ShowSize(most)} with a unit such as B, kB, KiB, MB or MiB");
    }

    /// <summary>Whether the node is to choose the value.</summary>
    public bool IsAuto(string path) => Text(path).Equals("auto", StringComparison.OrdinalIgnoreCase);

    /// <summary>A size, or null for "auto".</summary>
    public long? SizeOrAuto(string path, long least, long most) => IsAuto(path) ? null : Size(path, least, most);

    /// <summary>A duration, or <see cref="TimeSpan.MaxValue"/> for "unlimited".</summary>
    public TimeSpan DurationOrUnlimited(string path, int mostHours) =>
        Text(path).Equals("unlimited", StringComparison.OrdinalIgnoreCase) ? TimeSpan.MaxValue
            : Duration(path, mostHours, ", or unlimited");

    public TimeSpan Duration(string path, int mostHours = 1, string alternative = "")
    {
        var text = Text(path);
        return Units.Milliseconds(text) is { } milliseconds && milliseconds >= 1
            && milliseconds <= mostHours * 3_600_000m
            ? TimeSpan.FromMilliseconds((double)milliseconds)
            : throw InvalidSettingsException.Expected(
                Full(path), Quote(text),
                $"a duration from 1ms to {mostHours}h with a unit such as ms, s, m or h{alternative}");
    }

    public static string Full(string path) => $"{Root}.{path}";

    public static string Quote(string text) => text.Length == 0 ? "" : $"\"{text}\"";

    public static string ShowSize(long bytes) => bytes switch
    {
        >= 1024 * 1024 when bytes % (1024 * 1024) == 0 => $"{bytes / (1024 * 1024)}MiB",
        >= 1024 when bytes % 1024 == 0 => $"{bytes / 1024}KiB",
        _ => $"{bytes}B",
    };

    public static string ShowDuration(TimeSpan duration) =>
        string.Create(CultureInfo.InvariantCulture, $"{duration.TotalMilliseconds}ms");

    private HoconValue Value(string path) =>
        _config.GetValue(Full(path)) ?? throw InvalidSettingsException.Expected(Full(path), "", "a value");

    private static string Alternatives(string[] choices) => $"{string.Join(", ", choices[..^1])} or {choices[^1]}";

    private static string Show(HoconValue value) =>
        value.IsObject() ? "a block" : IsList(value) ? "a list" : Quote(value.GetString() ?? "");

    /// <summary>Akka says that an empty list is none, and counts the space behind a list as a part of the
    /// value.</summary>
    private static bool IsList(HoconValue value) =>
        value.Values.Any(p => p.IsArray())
        && value.Values.All(p => p.IsArray() || p.IsString() && string.IsNullOrWhiteSpace(p.GetString()));

    private static void RefuseUnknown(HoconValue given, HoconValue known, string path)
    {
        if (!given.IsObject())
            throw InvalidSettingsException.Expected(path, Quote(given.GetString() ?? ""), "a block");
        var knownItems = known.GetObject().Items;
        foreach (var (key, value) in given.GetObject().Items)
        {
            var full = $"{path}.{key}";
            if (!knownItems.TryGetValue(key, out var counterpart))
                throw new InvalidSettingsException(
                    $"{full}: unknown setting. The settings in {path} are {string.Join(", ", knownItems.Keys)}.");
            if (counterpart.IsObject()) RefuseUnknown(value, counterpart, full);
        }
    }
}
