using RecoverKV.Client.Network;

namespace RecoverKV.Client.Connection;

/// <summary>Contact points written as one string, such as <c>kv1:4051, kv2, [::1]:4052</c>.</summary>
internal static class EndpointList
{
    private const string DefaultPort = ":4051";

    /// <summary>Returns each endpoint as <c>host:port</c>.</summary>
    /// <exception cref="ArgumentException">The list is empty or an endpoint is invalid.</exception>
    internal static string[] Parse(string endpoints)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        // A number alone is a port without its host.
        var texts = Split(endpoints).Select(text =>
            text.Contains(':') && !text.EndsWith(']') || text.All(char.IsAsciiDigit) ? text : text + DefaultPort);
        return [.. ContactPoint.ParseAll(texts).Select(point => point.ToString())];
    }

    /// <summary>The entries of a list. Commas, semicolons, spaces and line breaks separate them.</summary>
    internal static string[] Split(string list) =>
    [
        .. string.Concat(list.Select(c => c == ';' || char.IsWhiteSpace(c) ? ',' : c)).Split(',')
            .Select(StrayCharacters.Trim).Where(entry => entry.Length > 0),
    ];
}
