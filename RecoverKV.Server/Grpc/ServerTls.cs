using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;

namespace RecoverKV.Server.Grpc;

/// <summary>TLS for a Kestrel port, with the certificates and the client check of the node's own port.</summary>
internal static class ServerTls
{
    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The options. A client that is rejected only sees a failed handshake, so the reason is logged.</summary>
    public static TlsHandshakeCallbackOptions Of(
        NodeCredentials credentials, RateLimitedLog warnings, params SslApplicationProtocol[] protocols) =>
        Of(credentials, warnings, credentials.ClientsNeedCertificates, protocols);

    /// <summary>The options for a port that decides by itself whether a client needs a certificate. One that is
    /// presented must be valid in any case.</summary>
    public static TlsHandshakeCallbackOptions Of(
        NodeCredentials credentials, RateLimitedLog warnings, bool needsCertificate,
        params SslApplicationProtocol[] protocols) => new()
        {
            HandshakeTimeout = HandshakeTimeout,
            OnConnection = connection =>
            {
                var current = credentials.Current;
                var options = current.ServerOptions((_, certificate, chain, _) =>
                {
                    var objection = certificate is X509Certificate2 shown ? current.WhyNotClient(shown, chain)
                        : needsCertificate
                            ? "it presented no certificate, but recoverkv.tls.client-certificates requires one"
                        : null;
                    var from = connection.Connection.RemoteEndPoint;
                    if (objection is not null)
                        warnings.Add(LogEvents.ConnectionRejected, $"rejected a client at {from}: {objection}");
                    return objection is null;
                });
                options.ApplicationProtocols = [.. protocols];
                return ValueTask.FromResult(options);
            },
        };
}
