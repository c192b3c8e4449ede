using System.Globalization;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Configuration;

/// <summary>An address of an HTTP server, in the notation of etcd's <c>--listen-client-urls</c>.</summary>
internal sealed record ListenUrl(string Host, int Port, bool Tls)
{
    public const string Expected = "http://HOST:PORT or https://HOST:PORT";

    public string Endpoint => $"{Host}:{Port.ToString(CultureInfo.InvariantCulture)}";

    /// <summary>Returns null unless the text is as <see cref="Expected"/>.</summary>
    public static ListenUrl? Parse(string text) =>
        text.TrimEnd('/').Split("://") is [("http" or "https") and var scheme, var endpoint]
        && Member.Parse($"any@{endpoint}") is { } address
            ? new ListenUrl(address.Host, address.Port, scheme == "https")
            : null;

    /// <summary>The one that stands for a port in messages, and gives the member list its scheme.</summary>
    public static ListenUrl Primary(IReadOnlyList<ListenUrl> urls) =>
        urls.FirstOrDefault(url => !Hosts.IsLoopback(url.Host)) ?? urls[0];

    public override string ToString() => $"{(Tls ? "https" : "http")}://{Endpoint}";
}
