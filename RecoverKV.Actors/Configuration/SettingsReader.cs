using System.Globalization;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using RecoverKV.Client;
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
    private readonly Config _reference;
    private readonly List<string> _warnings = [];
    private readonly List<string> _refused = [];
    private readonly Action<InvalidSettingsException>? _report;

    /// <param name="config">What the user wrote.</param>
    /// <param name="reference">Every key with its default.</param>
    /// <param name="report">Receives the problems, and reading continues. Without it, the first is thrown.</param>
    public SettingsReader(Config config, Config reference, Action<InvalidSettingsException>? report = null)
    {
        (_reference, _report) = (reference, report);
        if (!config.HasPath(Root))
            throw new InvalidSettingsException(
                $"The {Root} block is missing. It must set at least node, members and data.");
        if (config.HasPath(Akka) && !config.GetValue(Akka).IsObject())
            Refuse(InvalidSettingsException.Expected(Akka, Show(config.GetValue(Akka)), "a block"));
        RefuseUnknown(config.GetValue(Root), reference.GetValue(Root), Root);
        (_given, _config) = (config, config.WithFallback(reference));
    }

    /// <summary>The warnings about the settings that have been read.</summary>
    public IReadOnlyList<string> Warnings => _warnings;

    /// <summary>Notes a problem that does not prevent the start.</summary>
    public void Warn(string path, string warning) => _warnings.Add($"{Full(path)}: {warning}");

    /// <summary>Throws a problem, or reports it if it is the first of its setting, with whose path the message begins.
    /// That setting has its default from then on.</summary>
    /// <returns>Whether it was the first.</returns>
    public bool Refuse(InvalidSettingsException problem)
    {
        if (_report is null) throw problem;
        var setting = problem.Message.Split(':', ' ')[0];
        if (IsRefused(setting)) return false;
        _refused.Add(setting);
        _report(problem);
        return true;
    }

    /// <summary>Whether a problem was reported for this full path, or for its block.</summary>
    public bool IsRefused(string setting) => _refused.Exists(refused => HoconReferences.Holds(refused, setting));

    /// <summary>Runs a step that throws its problem. If that is only reported, the result is the substitute.</summary>
    public T Try<T>(Func<T> step, T substitute)
    {
        try
        {
            return step();
        }
        catch (InvalidSettingsException e) when (_report is not null)
        {
            Refuse(e);
            return substitute;
        }
    }

    /// <summary>Whether the user has set it.</summary>
    public bool IsSet(string path) => !IsRefused(Full(path)) && _given.HasPath(Full(path));

    public string Text(string path)
    {
        var value = Value(path);
        if (!value.IsString() || IsList(value)) return Refuse(path, Show(value), "a single value") ? Text(path) : "";
        var text = value.GetString()?.Trim() ?? "";
        return !text.Contains('\0') ? text
            : Refuse(path, "a NUL character", "a string without NUL") ? Text(path) : "";
    }

    public string RequiredText(string path, string right)
    {
        var text = Text(path);
        if (text.Length == 0) Refuse(path, text, right);
        return text;
    }

    /// <summary>A text that may be a path.</summary>
    public string PathText(string path)
    {
        var text = Text(path);
        if (WindowsPath.Problem(Value(path)) is not { } problem) return text;
        Refuse(new InvalidSettingsException($"{Full(path)}: {problem}."));
        return "";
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
            : Refuse(path, Show(value), right) ? List(path, right) : [];
    }

    /// <summary>A list of "id@host:port".</summary>
    /// <param name="path">Its key.</param>
    /// <param name="right">What is wanted, if it is no list.</param>
    /// <param name="entry">What is wanted of an entry.</param>
    public IEnumerable<Member> Members(string path, string right, string entry)
    {
        foreach (var text in List(path, right))
        {
            if (Member.Parse(text) is { } member) yield return member;
            else Refuse(path, text.Length == 0 ? "an empty entry" : Quote(text), entry);
        }
    }

    /// <summary>A host name or address; empty only where <paramref name="orEmpty"/>.</summary>
    public string Host(string path, bool orEmpty = false)
    {
        var host = Text(path);
        return orEmpty && host.Length == 0 ? host
            : Hosts.Normalize(host, bare: true)
            ?? (Refuse(path, Quote(host), "a host name or an IP address") ? Host(path, orEmpty) : "");
    }

    /// <summary>The name of a user, or empty.</summary>
    public string User(string path) => Text(path) is var name && (name.Length == 0 || Principal.IsName(name))
        ? name
        : Refuse(
            path, Quote(name), $"a user name of at most {Principal.MaxNameBytes} bytes, with no control characters")
            ? User(path) : "";

    /// <summary>One of the choices, in any letter case. An error lists the first spelling of each value.</summary>
    public T Choice<T>(string path, IReadOnlyDictionary<string, T> choices)
    {
        var text = Text(path);
        return choices.Keys.FirstOrDefault(k => k.Equals(text, StringComparison.OrdinalIgnoreCase)) is { } choice
            ? choices[choice]
            : Refuse(path, Quote(text), Alternatives([.. choices.DistinctBy(c => c.Value).Select(c => c.Key)]))
                ? Choice(path, choices) : choices.Values.First();
    }

    public int Int(string path, int least, int most)
    {
        var text = Text(path);
        return int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            && number >= least && number <= most
            ? number
            : Refuse(path, Quote(text), $"an integer from {least} to {most}") ? Int(path, least, most) : least;
    }

    public double Number(string path, int least, int most)
    {
        var text = Text(path);
        return double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number)
            && number >= least && number <= most
            ? number
            : Refuse(path, Quote(text), $"a number from {least} to {most}") ? Number(path, least, most) : least;
    }

    public long Size(string path, long least, long most)
    {
        var text = Text(path);
        return Units.Bytes(text) is { } size && size >= least && size <= most
            ? (long)size
            : Refuse(
                path, Quote(text),
                $"a size from {ByteSize.Exact(least)} to {ByteSize.Exact(most)} with a unit such as B, kB, KiB, "
                + "MB or MiB")
                ? Size(path, least, most) : most;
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
            : Refuse(
                path, Quote(text),
                $"a duration from 1ms to {mostHours}h with a unit such as ms, s, m or h{alternative}")
                ? Duration(path, mostHours) : TimeSpan.FromHours(mostHours);
    }

    public static string Full(string path) => $"{Root}.{path}";

    public static string Quote(string text) => text.Length == 0 ? "" : $"\"{text}\"";

    public static string ShowDuration(TimeSpan duration) =>
        string.Create(CultureInfo.InvariantCulture, $"{duration.TotalMilliseconds}ms");

    private bool Refuse(string path, string found, string expected) =>
        Refuse(InvalidSettingsException.Expected(Full(path), found, expected));

    private HoconValue Value(string path) => (IsRefused(Full(path)) ? _reference : _config).GetValue(Full(path))
        ?? throw InvalidSettingsException.Expected(Full(path), "", "a value");

    private static string Alternatives(string[] choices) => $"{string.Join(", ", choices[..^1])} or {choices[^1]}";

    private static string Show(HoconValue value) =>
        value.IsObject() ? "a block" : IsList(value) ? "a list" : Quote(value.GetString() ?? "");

    /// <summary>Akka says that an empty list is none, and counts the space behind a list as a part of the
    /// value.</summary>
    private static bool IsList(HoconValue value) =>
        value.Values.Any(p => p.IsArray())
        && value.Values.All(p => p.IsArray() || p.IsString() && string.IsNullOrWhiteSpace(p.GetString()));

    private void RefuseUnknown(HoconValue given, HoconValue known, string path)
    {
        if (!given.IsObject())
        {
            Refuse(InvalidSettingsException.Expected(path, Quote(given.GetString() ?? ""), "a block"));
            return;
        }

        var knownItems = known.GetObject().Items;
        foreach (var (key, value) in given.GetObject().Items)
        {
            var full = $"{path}.{key}";
            if (!knownItems.TryGetValue(key, out var counterpart))
                Refuse(new InvalidSettingsException(
                    $"{full}: unknown setting. The settings in {path} are {string.Join(", ", knownItems.Keys)}."));
            else if (counterpart.IsObject()) RefuseUnknown(value, counterpart, full);
        }
    }
}
