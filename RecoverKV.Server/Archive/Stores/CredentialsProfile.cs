using System.Text.RegularExpressions;
using RecoverKV.Server.Archive.Format;

namespace RecoverKV.Server.Archive.Stores;

/// <summary>One profile of a file in the format of <c>~/.aws/credentials</c>. The SDK's own reader would follow a
/// profile to the metadata service, or run a program. No error repeats a value.</summary>
internal sealed partial class CredentialsProfile
{
    private static readonly string[] Indirect = ["role_arn", "credential_process", "sso_session", "sso_start_url"];

    private readonly Dictionary<string, string> _values = new(StringComparer.OrdinalIgnoreCase);
    private readonly List<string> _headings = [];
    private readonly string _path, _name;
    private readonly int? _badLine;

    /// <exception cref="ArchiveException">The file cannot be read.</exception>
    public CredentialsProfile(string path, string name)
    {
        (_path, _name) = (path, name);
        // Settings before the first heading belong to every profile.
        var (isWanted, blockIndent) = (true, int.MaxValue);
        foreach (var (number, indent, line) in SecretFile.Lines(path, "credentials file"))
        {
            if (Heading().Match(line) is { Success: true } heading)
            {
                _headings.Add(heading.Groups[1].Value.Trim());
                (isWanted, blockIndent) = (_headings[^1] == name, int.MaxValue);
            }
            else if (Setting().Match(line) is not { Success: true } setting)
            {
                // With a bracket, it may be the mistyped heading of another profile.
                (isWanted, _badLine) = (isWanted && !line.AsSpan().ContainsAny('[', ']'), _badLine ?? number);
            }
            else if (isWanted && indent <= blockIndent)
            {
                // An empty value opens a block of indented settings for one service.
                var value = _values[setting.Groups["key"].Value] = setting.Groups["value"].Value;
                blockIndent = value.Length == 0 ? indent : int.MaxValue;
            }
        }
    }

    /// <summary>A value; null if it is missing or empty.</summary>
    public string? Find(string key) => _values.GetValueOrDefault(key) is { Length: > 0 } value ? value : null;

    /// <exception cref="ArchiveException">The value is missing or empty.</exception>
    public string Get(string key) => Find(key)
        ?? throw new ArchiveException($"the credentials file {_path} has no {key} for the profile [{_name}]{Hint()}");

    [GeneratedRegex(@"^\[([^\]]*)\]")]
    private static partial Regex Heading();

    // A comment starts after white space, so # and ; can be part of a secret.
    [GeneratedRegex("""^(?<key>[^\[=:]*[^\[=:\s])\s*[=:]\s*("(?<value>[^"]*)"|'(?<value>[^']*)'|(?<value>.*?))(\s+[#;].*)?$""")]
    private static partial Regex Setting();

    private string Hint() => _badLine is { } line ? $"; line {line} is not a [heading], a setting or a comment"
        : Array.Find(Indirect, _values.ContainsKey) is { } key ? $"; its {key} is not supported"
        : _headings.Count == 0 || _headings.Contains(_name) ? ""
        : $"; it has [{string.Join("], [", _headings)}], and AWS_PROFILE selects one";
}
