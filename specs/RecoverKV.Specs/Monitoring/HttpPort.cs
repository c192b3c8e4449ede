using System.Net;
using System.Net.NetworkInformation;
using System.Security.Cryptography.X509Certificates;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Monitoring;

/// <summary>A client of a node's HTTP port on loopback.</summary>
/// <param name="port">The port.</param>
/// <param name="authority">The file of the CA that signed the node's certificate; null without TLS.</param>
/// <param name="certificate">The client's certificate, if it has one.</param>
internal sealed class HttpPort(int port, string? authority = null, X509Certificate2? certificate = null) : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler
    {
        UseProxy = false,
        SslOptions =
        {
            LocalCertificateSelectionCallback = (_, _, _, _, _) => certificate!,
            CertificateChainPolicy = authority is null ? null : new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
                CustomTrustStore = { X509CertificateLoader.LoadCertificateFromFile(authority) },
            },
        },
    });

    public int Number => port;

    /// <summary>Requests a path exactly as it is written.</summary>
    public async Task<(HttpStatusCode Status, string Body)> GetAsync(string path)
    {
        var url = new Uri(
            $"{(authority is null ? "http" : "https")}://127.0.0.1:{port}{path}",
            new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true });
        using var response = await _http.GetAsync(url);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    public async Task<Scrape> ScrapeAsync()
    {
        var (status, body) = await GetAsync("/metrics");
        Assert.Equal(HttpStatusCode.OK, status);
        return new Scrape(body);
    }

    public Task<Scrape> ScrapeUntilAsync(Func<Scrape, bool> condition) => Poll.UntilAsync(ScrapeAsync, condition);

    public Task UntilReadyAsync() => Poll.UntilAsync(() => GetAsync("/readyz"), r => r.Status == HttpStatusCode.OK);

    public void Dispose() => _http.Dispose();
}
