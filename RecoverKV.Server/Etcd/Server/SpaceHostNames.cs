using System.Net;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using RecoverKV.Server.Spaces.Hosting;

namespace RecoverKV.Server.Etcd;

/// <summary>Tells from the host name of a call which key space it is for.</summary>
internal static class SpaceHostNames
{
    /// <summary>The space that NAME.DOMAIN selects; null for any other host name.</summary>
    /// <param name="http">The call. Its authority comes first, because a proxy may use one connection for several
    /// names.</param>
    /// <param name="domain">The domain, with a leading dot.</param>
    public static string? SpaceOf(HttpContext http, string domain) =>
        LabelBefore(http.Request.Headers.Host, domain) ?? LabelBefore(ServerNameOf(http), domain);

    /// <summary>Why a node without a domain must not serve a call from the default space: its host name begins with
    /// the name of another space, and is not known as a node's. Otherwise null.</summary>
    public static string? Objection(HttpContext http, SpaceHost node) =>
        node.Catalogue.Current.Spaces.IsEmpty ? null
        : Objection(http.Request.Headers.Host, node) ?? Objection(ServerNameOf(http), node);

    private static string? Objection(string? authority, SpaceHost node)
    {
        var host = authority.AsSpan();
        if (host.IndexOfAny(':', ',') is >= 0 and var end) host = host[..end];
        if (host.IndexOf('.') is not (> 0 and var dot) || IPAddress.TryParse(host, out _)) return null;
        var (label, name) = (host[..dot].ToString().ToLowerInvariant(), host.TrimEnd('.').ToString());
        return node.Catalogue.Current.Spaces.ContainsKey(label) && name.Length > dot && !IsOfNode(name, node)
            ? $"the host name may mean the key space {label}, but {node.Self} has no recoverkv.etcd.space-domain; set "
                + "it, or add the name to recoverkv.etcd.advertise if it means the default space"
            : null;
    }

    private static bool IsOfNode(string name, SpaceHost node)
    {
        var (etcd, credentials) = (node.Settings.Etcd, node.Default.EtcdCredentials ?? node.Default.Credentials);
        return etcd.Advertised.Concat(node.Catalogue.Current.Addresses.Values).Select(member => member?.Host)
                .Concat(etcd.Listen.Select(url => url.Host)).Contains(name, StringComparer.OrdinalIgnoreCase)
            || Uri.CheckHostName(name) == UriHostNameType.Dns
            && credentials?.Current.Certificate?.MatchesHostname(name, allowWildcards: false) == true;
    }

    private static string? ServerNameOf(HttpContext http) => http.Features.Get<ITlsHandshakeFeature>()?.HostName;

    // An authority may have a port, or be a list of endpoints.
    private static string? LabelBefore(string? host, string domain) =>
        $"{host}.".IndexOf($"{domain}.", StringComparison.OrdinalIgnoreCase) is var end && end > 0
        || (end = $"{host}".IndexOf($"{domain}:", StringComparison.OrdinalIgnoreCase)) > 0
            ? host![(host!.LastIndexOf('.', end - 1) + 1)..end].ToLowerInvariant()
            : null;
}
