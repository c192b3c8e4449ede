using System.Net;
using Microsoft.AspNetCore.Http;
using RecoverKV.Actors.Configuration;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>Keeps other web sites from using the console through the browser of somebody who can reach it.</summary>
internal sealed class ConsoleGuard(NodeSettings settings)
{
    // With Trusted Types required and no policy allowed, the browser refuses to parse any string as markup or script.
    private const string ContentSecurityPolicy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
        + "require-trusted-types-for 'script'; trusted-types 'none'";

    private readonly HashSet<string> _names = new(
        ["localhost", settings.Http.Host, settings.Self.Host, .. settings.Http.AllowedHosts],
        StringComparer.OrdinalIgnoreCase);

    /// <summary>Sets the headers that every response of the console has.</summary>
    public static void SetHeaders(HttpResponse response)
    {
        var headers = response.Headers;
        headers.ContentSecurityPolicy = ContentSecurityPolicy;
        headers.XContentTypeOptions = "nosniff";
        headers.CacheControl = "no-store";
        headers["Referrer-Policy"] = "same-origin";
        headers["Cross-Origin-Resource-Policy"] = "same-origin";
    }

    /// <summary>
    /// Why the request's host name is refused; null if it is not. A site can point its own name at this node's address
    /// (DNS rebinding), and the browser then treats the console as part of that site. An IP address cannot be rebound.
    /// </summary>
    public string? WhyWrongHost(HttpRequest request)
    {
        // Not request.Host, which decodes international names and throws if one is malformed.
        var host = new HostString(request.Headers.Host.ToString()).Host;
        return _names.Contains(host) || IPAddress.TryParse(host, out _)
            ? null
            : $"the console is not served under the host name \"{host}\": add it to recoverkv.http.allowed-hosts";
    }

    /// <summary>Why the request is taken to come from another site's page; null if it is not. Programs other than
    /// browsers send neither header.</summary>
    public static string? WhyOtherSite(HttpRequest request)
    {
        var (origin, host) = (request.Headers.Origin.ToString(), request.Headers.Host.ToString());
        // A proxy in front of a plain port may add TLS.
        var isOwnOrigin = origin.Length == 0 || Is($"https://{host}") || !request.IsHttps && Is($"http://{host}");
        return isOwnOrigin && request.Headers["Sec-Fetch-Site"].ToString() is "" or "same-origin"
            ? null
            : "the console accepts requests only from its own page; a proxy must pass on the Host header";

        bool Is(string expected) => origin.Equals(expected, StringComparison.OrdinalIgnoreCase);
    }
}
