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
        var texts = endpoints.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Select(text => text.Contains(':') && !text.EndsWith(']') ? text : text + DefaultPort);
        return [.. ContactPoint.ParseAll(texts).Select(point => point.ToString())];
    }
}
