using System.Globalization;

namespace RecoverKV.Host.Deployment.FromEtcd;

/// <summary>The settings of one member of etcd, by the names of their flags. It remembers which have been read.
/// </summary>
internal sealed class EtcdFlags
{
    private const string Prefix = "ETCD_";

    private readonly SortedDictionary<string, string> _values = new(StringComparer.Ordinal);
    private readonly HashSet<string> _flags = [], _read = [];

    public bool IsEmpty => _values.Count == 0;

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

    /// <summary>Takes the flags of a command line, which Go writes with one dash or two.</summary>
    /// <exception cref="FormatException">An argument is a variable, which may stand for further flags.</exception>
    public void SetArguments(IReadOnlyList<string> arguments)
    {
        if (arguments.FirstOrDefault(argument => argument.StartsWith('$')) is { } variable)
            throw new FormatException($"etcd's command has {variable}; write it out in a copy of the file");
        for (var i = 0; i < arguments.Count; i++)
        {
            if (arguments[i] is not ['-', ..] || arguments[i].TrimStart('-').Split('=', 2) is not [not "", ..] parts)
                continue;
            var hasNext = i + 1 < arguments.Count && arguments[i + 1] is not ['-', not (>= '0' and <= '9'), ..];
            SetFlag(parts[0], parts is [_, var value] ? value : hasNext ? arguments[++i] : "true");
        }
    }

    /// <summary>Null if it is not set, or is empty.</summary>
    /// <exception cref="FormatException">It refers to a variable.</exception>
    public string? Text(string name)
    {
        _read.Add(name);
        if (_values.GetValueOrDefault(name) is not { Length: > 0 } value) return null;
        return value.Contains('$', StringComparison.Ordinal) || value.Contains("%H", StringComparison.Ordinal)
            ? throw Invalid(name, "a value without variables; write it out in a copy of the file")
            : value;
    }

    public string[] List(string name, string fallback = "") =>
        (Text(name) ?? fallback).Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    public bool IsOn(string name) => Text(name)?.ToLowerInvariant() switch
    {
        null or "false" or "f" or "0" or "no" or "off" => false,
        "true" or "t" or "1" or "yes" or "on" => true,
        _ => throw Invalid(name, "true or false"),
    };

    /// <summary>0 if it is not set.</summary>
    public long Number(string name) => Text(name) is not { } text ? 0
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
}
