using System.Text.Json;
using System.Text.RegularExpressions;
using RecoverKV.Actors.Logs;

namespace RecoverKV.Host.LocalCluster;

/// <summary>Finds the lines of a node's standard error that explain why it is not running or lacks a port, in
/// either log format.</summary>
internal static partial class NodeErrors
{
    private static readonly string[] Events =
    [
        LogEvents.NodeFailed.Name, LogEvents.DataDirectoryUnavailable.Name, LogEvents.DataDirectoryQuarantined.Name,
    ];

    /// <summary>The explanation in a line, or null if it has none. A line that is not a log event counts as one,
    /// because it comes from the command line or from the runtime.</summary>
    public static string? In(string? line)
    {
        // A stack trace is indented, and its first line says more.
        if (string.IsNullOrWhiteSpace(line) || char.IsWhiteSpace(line[0])) return null;
        if (Event(line) is var (name, message))
            return Events.Contains(name) ? message : null;
        return (line.StartsWith(Failures.Prefix, StringComparison.Ordinal) ? line[Failures.Prefix.Length..] : line)
            .Trim();
    }

    /// <summary>The warning in a line that reports a port that could not be opened; otherwise null.</summary>
    public static string? UnavailablePortIn(string? line) =>
        line is [_, ..] && Event(line) is (nameof(LogEvents.EndpointUnavailable), var message) ? message : null;

    private static (string Name, string Message)? Event(string line) =>
        line[0] == '{' ? JsonEvent(line) : TextEvent(line);

    private static (string Name, string Message)? TextEvent(string line) =>
        TextLine().Match(line) is { Success: true, Groups: var parts }
            ? (parts["name"].Value, parts["message"].Value)
            : null;

    private static (string Name, string Message)? JsonEvent(string line)
    {
        try
        {
            using var json = JsonDocument.Parse(line);
            return json.RootElement.TryGetProperty("eventName", out var name)
                && json.RootElement.TryGetProperty("message", out var message)
                    ? (name.ToString(), message.ToString())
                    : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    [GeneratedRegex(@"^\S+ (DEBUG|INFO|WARNING|ERROR) (.*?: )?(?<message>.*?)( \[\d+ (?<name>\w+)\])?$")]
    private static partial Regex TextLine();
}
