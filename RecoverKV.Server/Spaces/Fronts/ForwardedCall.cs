using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace RecoverKV.Server.Spaces.Fronts;

/// <summary>The header with which a node tells another about the client of a forwarded call. It is read only on a
/// connection from an authenticated node, which replaces any that the client has sent.</summary>
internal static class ForwardedCall
{
    public const string Header = "recoverkv-forwarded";

    private const int MaxCertificates = 1024;

    // Parsing a certificate takes longer than a call.
    private static readonly ConcurrentDictionary<string, X509Certificate2> Certificates = [];

    /// <summary>The space, the API, the client's address, the scheme, the client's verified certificate, and the id of
    /// its connection.</summary>
    public static string Describe(Guid space, SpaceApi api, HttpContext http)
    {
        var tls = http.Features.Get<ITlsConnectionFeature>();
        var certificate = tls?.ClientCertificate is { } shown ? Convert.ToBase64String(shown.RawDataMemory.Span) : "-";
        return $"{space:N} {api} {http.Connection.RemoteIpAddress} {(tls is null ? "http" : "https")} {certificate}"
            + $" {http.Connection.Id}";
    }

    /// <summary>The same for an anonymous call that the node itself makes to etcd's API.</summary>
    public static string DescribeOwn(Guid space) => $"{space:N} {SpaceApi.Etcd} {IPAddress.None} http -";

    /// <summary>Makes a forwarded call look like the client's own.</summary>
    public static (Guid Space, SpaceApi Api) Apply(HttpContext http)
    {
        var fields = http.Request.Headers[Header].ToString().Split(' ');
        (http.Connection.RemoteIpAddress, http.Request.Scheme) = (IPAddress.Parse(fields[2]), fields[3]);
        // The clients of a tunnel each have their own share. A node's own call names no connection.
        http.Connection.Id = fields.Length > 5 ? $"{fields[2]} {fields[5]}" : fields[2];
        if (http.Request.IsHttps)
        {
            if (Certificates.Count > MaxCertificates) Certificates.Clear();
            var certificate = fields[4] == "-" ? null : Certificates.GetOrAdd(
                fields[4], static text => X509CertificateLoader.LoadCertificate(Convert.FromBase64String(text)));
            http.Features.Set<ITlsConnectionFeature>(new TlsConnectionFeature { ClientCertificate = certificate });
        }

        return (Guid.Parse(fields[0]), Enum.Parse<SpaceApi>(fields[1]));
    }
}
