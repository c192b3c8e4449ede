using System.Globalization;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client;

namespace RecoverKV.Host;

/// <summary>How an endpoint in a node's process reaches the cluster: as a client of its own node.</summary>
internal static class OwnNode
{
    /// <summary>The contact points. The node tells its clients where the other nodes are.</summary>
    public static string[] Contact(NodeSettings settings) =>
        [string.Create(CultureInfo.InvariantCulture, $"{settings.Self.Host}:{settings.Self.Port}")];

    /// <summary>The node's certificate as a client certificate, or null without TLS.</summary>
    public static TlsOptions? Tls(NodeSettings settings) => settings.Tls is { On: true } tls
        ? new TlsOptions { Authority = tls.Authority, Certificate = tls.Certificate, Key = tls.Key }
        : null;
}
