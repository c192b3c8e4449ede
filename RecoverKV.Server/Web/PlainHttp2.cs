using System.Buffers;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace RecoverKV.Server.Web;

/// <summary>
/// Lets gRPC and HTTP/1.1 share a port without TLS, as they do in etcd. Kestrel chooses between the two only by the
/// protocol that TLS has negotiated. A connection that begins with HTTP/2's preface is therefore presented to it as one
/// that has negotiated HTTP/2.
/// </summary>
internal sealed class PlainHttp2 : ITlsConnectionFeature, ITlsApplicationProtocolFeature
{
    private static readonly PlainHttp2 Features = new();

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> ApplicationProtocol { get; } = "h2"u8.ToArray();

    /// <inheritdoc/>
    public X509Certificate2? ClientCertificate
    {
        get => null;
        set => throw new NotSupportedException();
    }

    // No method of HTTP/1.1 has this name.
    private static ReadOnlySpan<byte> Preface => "PRI "u8;

    /// <summary>Looks at the first bytes of a connection without consuming them, and then serves it.</summary>
    public static async Task RunAsync(ConnectionContext connection, ConnectionDelegate next, CancellationToken stopping)
    {
        var input = connection.Transport.Input;
        var read = await input.ReadAtLeastAsync(Preface.Length, stopping);
        var isHttp2 = new SequenceReader<byte>(read.Buffer).IsNext(Preface);
        input.AdvanceTo(read.Buffer.Start);
        if (isHttp2)
        {
            connection.Features.Set<ITlsConnectionFeature>(Features);
            connection.Features.Set<ITlsApplicationProtocolFeature>(Features);
        }

        await next(connection);
    }

    /// <inheritdoc/>
    public Task<X509Certificate2?> GetClientCertificateAsync(CancellationToken cancellationToken) =>
        Task.FromResult<X509Certificate2?>(null);
}
