using System.Globalization;
using RecoverKV.Client.Network;

namespace RecoverKV.Client.Connection;

/// <summary>A node's address as a user gives it.</summary>
internal sealed record ContactPoint(string Host, int Port)
{
    public override string ToString() => $"{Host}:{Port.ToString(CultureInfo.InvariantCulture)}";

    internal static ContactPoint[] ParseAll(IEnumerable<string> texts)
    {
        ArgumentNullException.ThrowIfNull(texts);
        string[] all = [.. texts];
        var bad = Array.FindIndex(all, text => TryParse(StrayCharacters.Trim(text ?? "")) is null);
        if (bad >= 0 && ConnectionStrings.MayHavePassword(string.Join(' ', all)))
            throw new ArgumentException(
                $"Contact point {bad + 1} is not valid; expected host:port, such as 127.0.0.1:4053, without a user or "
                + "settings. It is not shown, because it may have a password.");
        ContactPoint[] points = [.. all.Select(Parse).Distinct()];
        return points.Length > 0
            ? points
            : throw new ArgumentException("At least one contact point (host:port) is required.");
    }

    /// <summary>The valid addresses of a <see cref="HandshakeResponse.Redirect"/>.</summary>
    internal static ContactPoint[] ParseRedirect(string list) =>
        [.. list.Split(',').Select(TryParse).OfType<ContactPoint>()];

    /// <summary>Reads "host:port"; null if the text has another form.</summary>
    internal static ContactPoint? TryParse(string? text)
    {
        var colon = text?.LastIndexOf(':') ?? -1;
        return colon > 0
            && int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            && port is > 0 and < 65536
            && Hosts.Normalize(text![..colon]) is { } host
            ? new ContactPoint(host, port)
            : null;
    }

    private static ContactPoint Parse(string? text) =>
        TryParse(StrayCharacters.Trim(text ??= "")) ?? throw new ArgumentException(
            $"'{Printable.Excerpt(text, 300)}' is not a valid contact point{Cause(text)}; expected host:port, such as "
            + "127.0.0.1:4053 or [::1]:4053.");

    private static string Cause(string text) =>
        text.Contains("://", StringComparison.Ordinal) ? ": it is a URL"
        : text.AsSpan().ContainsAny(',', ';') ? ": it is a list"
        : StrayCharacters.Trim(text).FirstOrDefault(c => c is <= ' ' or > '~' or '"' or '\'') is not '\0' and var c
            ? $": it contains {StrayCharacters.Name(c)}"
        : "";
}
