using System.Net;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Monitoring;

public sealed class HttpTlsSpec : IDisposable
{
    private readonly TestCertificates _certificates = new("a");

    public void Dispose() => _certificates.Dispose();

    [Fact]
    public async Task Only_the_probes_are_served_without_a_client_certificate()
    {
        await using var node = await OpenAsync("required");
        using var anonymous = Client(node, null);
        using var known = Client(node, "client");
        await node.StartAsync();
        await anonymous.UntilReadyAsync();

        Assert.Equal(HttpStatusCode.OK, (await anonymous.GetAsync("/livez?verbose")).Status);
        foreach (var path in (string[])["/", "/status", "/metrics"])
            Assert.Equal(HttpStatusCode.OK, (await known.GetAsync(path)).Status);
        string[] paths =
        [
            "/", "/status", "/metrics", "/STATUS", "/Metrics", "/status/", "/metrics/", "//metrics", "/%6detrics",
            "/livez/../metrics", "/livez/%2e%2e/status", "/readyz%2f..%2fstatus", "/metrics?/livez", "/status/livez",
            "/livez/", "/LIVEZ", "/console/api/range",
        ];
        foreach (var path in paths)
        {
            var (status, body) = await anonymous.GetAsync(path);
            Assert.Equal((path, HttpStatusCode.Forbidden), (path, status));
            Assert.Contains("requires a client certificate", body, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("required", HttpStatusCode.Forbidden)]
    [InlineData("optional", HttpStatusCode.OK)]
    public async Task Invalid_certificates_and_plain_HTTP_are_refused(string rule, HttpStatusCode withoutCertificate)
    {
        await using var node = await OpenAsync(rule);
        foreach (var certificate in (string[])["foreign", "self-signed", "expired"])
        {
            using var client = Client(node, certificate);
            await Assert.ThrowsAsync<HttpRequestException>(() => client.GetAsync("/metrics"));
        }

        using var plain = new HttpPort(node.HttpPortNumber);
        await Assert.ThrowsAsync<HttpRequestException>(() => plain.GetAsync("/livez"));
        using var anonymous = Client(node, null);
        Assert.Equal(withoutCertificate, (await anonymous.GetAsync("/metrics")).Status);
    }

    [Fact]
    public async Task The_expiry_metric_follows_a_rotated_certificate()
    {
        const string expiry = "certificate_expiry_timestamp_seconds";
        await using var node = await OpenAsync("required");
        using var http = Client(node, "client");
        await node.StartAsync();
        Assert.Equal(ExpiryOfFile(), (await http.ScrapeAsync())[expiry]);

        _certificates.Own.MakeNode("a", [], days: 90);

        var rotated = ExpiryOfFile();
        await http.ScrapeUntilAsync(scrape => scrape[expiry] == rotated);
    }

    private long ExpiryOfFile()
    {
        using var certificate = _certificates["a"];
        return new DateTimeOffset(certificate.NotAfter).ToUnixTimeSeconds();
    }

    private Task<ProbedNode> OpenAsync(string rule) =>
        ProbedNode.OpenAsync(settings: $"http.console = read-only\n{_certificates.Settings("a", rule)}");

    private HttpPort Client(ProbedNode node, string? certificate) =>
        new(node.HttpPortNumber, _certificates.Own.Authority, certificate is null ? null : _certificates[certificate]);
}
