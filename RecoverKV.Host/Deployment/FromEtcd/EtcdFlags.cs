using System.Globalization;
using System.Text.RegularExpressions;

namespace RecoverKV.Host.Deployment.FromEtcd;

/// <summary>The settings of one member of etcd, by the names of their flags. It remembers which have been read.
/// </summary>
internal sealed partial class EtcdFlags
{
    private const string Prefix = "ETCD_";

    private readonly SortedDictionary<string, string> _values = new(StringComparer.Ordinal);
    private readonly HashSet<string> _flags = [], _read = [];

    public bool IsEmpty => _values.Count == 0;

    /// <summary>Whether the file shows that it is for etcd's server, whatever its flags are.</summary>
    public bool IsOfEtcd { get; set; }

    /// <summary>What the file leaves uncertain.</summary>
    public List<string> Warnings { get; } = [];

    /// <summary>The settings that nobody has read.</summary>
    public IEnumerable<KeyValuePair<string, string>> Unread => _values.Where(one => !_read.Contains(one.Key));

    /// <summary>For a pod: where the paths of its container are on its machine.</summary>
    public List<(string Inside, string Outside)>? Mounts { get; set; }

    public void SetFlag(string name, string value)
    {
        _values[name] = value.Trim();
        _flags.Add(name);
    }

    /// <summary>Takes a variable if it is one of etcd's. A flag overrides it.</summary>
    public void SetVariable(string variable, string value)
    {
        if (!variable.StartsWith(Prefix, StringComparison.Ordinal)) return;
        var name = variable[Prefix.Length..].ToLowerInvariant().Replace('_', '-');
        if (!_flags.Contains(name)) _values[name] = value.Trim();
    }

    /// <summary>Takes a command that runs etcd, perhaps through a shell or another program.</summary>
    /// <exception cref="FormatException">It runs something else.</exception>
    public void SetCommand(List<string> words)
    {
        if (words.SkipWhile(word => word is not (['-', .., 'c'] and [_, not '-', ..])).ElementAtOrDefault(1)
            is { } script && script.Any(char.IsWhiteSpace))
        {
            var lines = ShellWords.Lines(script).ToList();
            words = lines.FindLast(line => ProgramIn(line) >= 0) ?? lines.LastOrDefault() ?? [];
        }

        var program = ProgramIn(words);
        foreach (var word in words.Take(program))
            if (word.Split('=', 2) is [var name, var value]) SetVariable(name, value);
        SetArguments(words[(program + 1)..]);
        if (program < 0 && !IsOfEtcd && Peek("listen-client-urls") == "")
            throw new FormatException($"it runs {words.FirstOrDefault()}, which is not etcd");
        IsOfEtcd = true;
        if (program < 0) Warnings.Add($"any settings that {words.FirstOrDefault()} adds for etcd are lost");
        if (!words.Take(program).Any(word => word.Split('/')[^1] is "docker" or "podman" or "nerdctl")) return;
        if (Peek("listen-client-urls") == "" && words.Exists(w => w.StartsWith("--env-file", StringComparison.Ordinal)))
            throw new FormatException("its container has --env-file; join that file to the unit with cat");
        Warnings.Add("etcd runs in a container, and the node works only if its machine has the same paths and ports");
    }

    // A directory, a user or a container may be named etcd too.
    private static int ProgramIn(List<string> words) => Enumerable.Range(0, words.Count).FirstOrDefault(
        i => EtcdProgram.IsMatch(words[i]) && (i == 0 || !FlagBeforeValue.IsMatch(words[i - 1])), -1);

    /// <summary>Takes the flags of a command line, which Go writes with one dash or two.</summary>
    /// <exception cref="FormatException">An argument is a variable, which may stand for further flags.</exception>
    public void SetArguments(IReadOnlyList<string> arguments)
    {
        if (arguments.FirstOrDefault(argument => argument.StartsWith('$')) is { } variable)
            throw new FormatException($"etcd's command has {variable}; write it out in a copy of the file");
        for (var i = 0; i < arguments.Count; i++)
        {
            if (arguments[i] is "gateway" or "grpc-proxy")
                throw new FormatException($"it runs etcd's {arguments[i]}, which is not a member");
            if (arguments[i] is not ['-', ..] || arguments[i].TrimStart('-').Split('=', 2) is not [not "", ..] parts)
                continue;
            var hasNext = i + 1 < arguments.Count && arguments[i + 1] is not ['-', not (>= '0' and <= '9'), ..];
            SetFlag(parts[0], parts is [_, var value] ? value : hasNext ? arguments[++i] : "true");
        }
    }

    /// <summary>The value as it is written, or an empty one. This does not count as reading it.</summary>
    public string Peek(string name) => _values.GetValueOrDefault(name, "");

    /// <summary>Null if it is not set, or is empty.</summary>
    /// <exception cref="FormatException">It refers to a variable.</exception>
    public string? Text(string name)
    {
        _read.Add(name);
        if (_values.GetValueOrDefault(name) is not { Length: > 0 } value) return null;
        // Units name a member after its machine, which is unknown here.
        if (name == "name" && value is "%H" or "%l" or "%m") return null;
        return Placeholder.IsMatch(value)
            ? throw Invalid(name, "a value without variables; write it out in a copy of the file")
            : value;
    }

    public string[] List(string name, string fallback = "") =>
        (Text(name) ?? fallback).Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    public bool IsOn(string name) => Switch(Text(name)) ?? throw Invalid(name, "true or false");

    /// <summary>Null unless the value is a boolean.</summary>
    public static bool? Switch(string? value) => value?.ToLowerInvariant() switch
    {
        null or "false" or "f" or "0" or "no" or "n" or "off" => false,
        "true" or "t" or "1" or "yes" or "y" or "on" => true,
        _ => null,
    };

    /// <summary>0 if it is not set. As in Go, a leading zero makes it octal.</summary>
    public long Number(string name) => Text(name) is not { } text ? 0
        : text is ['0', ..] and { Length: <= 20 } && text.All(c => c is >= '0' and <= '7') ? Convert.ToInt64(text, 8)
        : double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            && double.IsInteger(number) && Math.Abs(number) < 1e18
            ? (long)number
        : throw Invalid(name, "an integer");

    /// <summary>A path on the member's machine.</summary>
    public string? File(string name)
    {
        if (Text(name) is not { } path) return null;
        if (!path.StartsWith('/') || path.Any(char.IsControl)) throw Invalid(name, "an absolute path");
        if (Mounts is null) return path;
        foreach (var (inside, outside) in Mounts.OrderByDescending(mount => mount.Inside.Length))
            if ($"{path}/".StartsWith($"{inside}/", StringComparison.Ordinal)) return outside + path[inside.Length..];
        throw Invalid(name, "a path in a hostPath volume of the pod");
    }

    public FormatException Invalid(string name, string expected) =>
        new($"{name} is \"{_values.GetValueOrDefault(name)}\": expected {expected}");

    // A variable, or a specifier of systemd.
    [GeneratedRegex(@"\$|%[A-Za-z]")]
    private static partial Regex Placeholder { get; }

    // The program or its image, perhaps with a version, or with one of systemd's prefixes.
    [GeneratedRegex(@"^([^=]*/|[-+!@:]*)etcd(-?v?[0-9.]+|[:@][^/]+)?$")]
    private static partial Regex EtcdProgram { get; }

    [GeneratedRegex("^(--(?!rm$)[^=]+|-[gpuv]|cd)$")]
    private static partial Regex FlagBeforeValue { get; }
}
