using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;

namespace RecoverKV.Server.Web;

/// <summary>TLS for a Kestrel port.</summary>
internal static class ServerTls
{
    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(5);

    // Kestrel's TLS needs internal services, which only a host builder registers.
    private static readonly Lazy<IServiceProvider> Services = new(() =>
    {
        var builder = WebApplication.CreateEmptyBuilder(new() { ContentRootPath = AppContext.BaseDirectory });
        builder.WebHost.UseKestrelCore();
        return builder.Services.BuildServiceProvider();
    });

    /// <summary>Adds TLS. A client that is rejected only sees a failed handshake, so the reason is logged.</summary>
    public static void Use(ListenOptions listen, WebPort port, NodeCredentials credentials)
    {
        var needsCertificate = credentials.ClientsNeedCertificates && !port.ChecksCertificates;
        var (warnings, block) = (new RateLimitedLog(port.Log), credentials.Settings.Path);
        listen.KestrelServerOptions.ApplicationServices = Services.Value;
        // Kestrel adds the port's protocols to the options.
        listen.UseHttps(
            new TlsHandshakeCallbackOptions { HandshakeTimeout = HandshakeTimeout, OnConnection = Options });
        if (!port.HasCertificateUsers)
        {
            listen.Use(next => connection =>
            {
                connection.Features.Set<ITlsConnectionFeature>(new TlsConnectionFeature());
                return next(connection);
            });
        }

        async ValueTask<SslServerAuthenticationOptions> Options(TlsHandshakeCallbackContext handshake)
        {
            await HandshakeQueue.WaitForPoolAsync(handshake.CancellationToken);
            var options = credentials.Current.ServerOptions((_, certificate, chain, _) =>
            {
                var objection = certificate is X509Certificate2 shown ? WhyNotClient(credentials, shown, chain)
                    : needsCertificate
                        ? $"it presented no certificate, but {block}.client-certificates requires one"
                    : null;
                var from = handshake.Connection.RemoteEndPoint;
                if (objection is not null)
                    warnings.Add(LogEvents.ConnectionRejected, $"rejected a client at {from}: {objection}");
                return objection is null;
            });
            if (!credentials.Settings.ChecksClients)
                (options.ClientCertificateRequired, options.RemoteCertificateValidationCallback) = (false, null);
            return options;
        }
    }

    /// <summary>Why a port rejects a client's certificate; null if it accepts it. The node's own CA has the same rules
    /// on every port.</summary>
    public static string? WhyNotClient(NodeCredentials port, X509Certificate2 certificate, X509Chain? chain) =>
        port.Settings.IsForEtcd
            ? EtcdClientTrust.WhyNot(port.Current.Trusted, certificate, chain?.ChainPolicy.ExtraStore ?? [])
            : port.Current.WhyNotClient(certificate, chain);
}
