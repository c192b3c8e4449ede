using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport.DotNetty;
using RecoverKV.Client.Network;

namespace RecoverKV.Client.Akka;

/// <summary>Gives Akka's TCP transport the certificates and the trust rules of the native client.</summary>
internal static class RemoteTls
{
    /// <exception cref="ArgumentException">A file is missing or cannot be used.</exception>
    internal static DotNettySslSetup SetupFor(TlsOptions tls)
    {
        new RecoverKvClientOptions { Tls = tls }.Validate();
        var credentials = Credentials.Load(tls.Authority, tls.Certificate, tls.Key);
        var own = credentials.Certificate
            ?? throw new ArgumentException("The actor API uses mutual TLS: set Certificate and Key.", nameof(tls));
        return new DotNettySslSetup(
            own, suppressValidation: false, requireMutualAuthentication: true, (certificate, chain, peer, _, log) =>
            {
                var objection = Objection(credentials, certificate, chain, peer);
                if (objection is not null) log.Error("Rejected {0}: {1}", peer, objection);
                return objection is null;
            });
    }

    // Akka names the peer by its Akka address if this side connects, and by its socket address otherwise.
    private static string? Objection(
        Credentials credentials, X509Certificate2? certificate, X509Chain? chain, string peer) =>
        certificate is null ? "it presented no certificate"
        : peer.Contains("://", StringComparison.Ordinal)
            ? credentials.WhyNotServer(certificate, chain, Hosts.Bare(Address.Parse(peer).Host ?? ""))
            : credentials.WhyNotClient(certificate, chain);
}
