using System.Runtime.CompilerServices;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;
using RecoverKV.Actors.Access;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Etcd;

/// <summary>What a call presents to say who makes it, and where it comes from.</summary>
internal readonly struct CallerCredentials
{
    private const string Bearer = "Bearer ";

    // All calls of a connection have the same certificate object, so its name is parsed once.
    private static readonly ConditionalWeakTable<X509Certificate2, Principal> Subjects = [];

    private readonly X509Certificate2? _certificate;

    public CallerCredentials(HttpContext http)
    {
        var (headers, tls) = (http.Request.Headers, http.Features.Get<ITlsConnectionFeature>());
        var token = First(headers["token"]) ?? First(headers.Authorization) ?? First(headers["Grpc-Metadata-token"]);
        Token = token?.StartsWith(Bearer, StringComparison.OrdinalIgnoreCase) == true ? token[Bearer.Length..] : token;
        (_certificate, Origin) = (tls?.ClientCertificate, new(http.Connection.RemoteIpAddress, tls is not null));
    }

    /// <summary>The token of a login; null if there is none.</summary>
    public string? Token { get; }

    /// <summary>The user of the certificate, which the TLS handshake has verified.</summary>
    public Principal Subject =>
        _certificate is null ? Principal.Anonymous : Subjects.GetValue(_certificate, Principal.Of);

    /// <summary>Whether there is a token or a certificate with a name.</summary>
    public bool NamesUser => Token is not null || Subject != Principal.Anonymous;

    /// <summary>Where the call comes from.</summary>
    public Origin Origin { get; }

    // python3-etcd3 sends its token twice.
    private static string? First(StringValues values) => values is [{ Length: > 0 } first, ..] ? first : null;
}
