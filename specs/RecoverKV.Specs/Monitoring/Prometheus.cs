using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Monitoring;

/// <summary>A Prometheus that scrapes a cluster over TLS every second.</summary>
internal sealed class Prometheus : IAsyncDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly HttpPort _api = new(Ports.Next());
    private readonly Process _process;

    public Prometheus(IEnumerable<int> ports, TestCertificates certificates, string rules = "")
    {
        Discover(ports);
        File.WriteAllText(_folder.File("alerts.yaml"), rules);
        File.WriteAllText(_folder.File("prometheus.yaml"), $$"""
            global: { scrape_interval: 1s, evaluation_interval: 1s }
            rule_files: [alerts.yaml]
            scrape_configs:
              - job_name: recoverkv
                scheme: https
                tls_config:
                  ca_file: {{certificates.Own.Authority}}
                  cert_file: {{certificates.Own.Certificate("client")}}
                  key_file: {{certificates.Own.Key("client")}}
                file_sd_configs: [{ files: [targets.yaml], refresh_interval: 1s }]
            """);
        _process = Process.Start(
            "prometheus",
            [
                $"--config.file={_folder.File("prometheus.yaml")}", $"--storage.tsdb.path={_folder.File("data")}",
                $"--web.listen-address=127.0.0.1:{_api.Number}", "--log.level=error",
            ]);
    }

    /// <summary>Replaces the targets.</summary>
    public void Discover(IEnumerable<int> ports)
    {
        var targets = string.Join(", ", ports.Select(port => $"'127.0.0.1:{port}'"));
        File.WriteAllText(_folder.File("targets.new"), $"- targets: [{targets}]");
        File.Move(_folder.File("targets.new"), _folder.File("targets.yaml"), overwrite: true);
    }

    /// <summary>How many series a query finds; 0 while Prometheus is starting.</summary>
    public async Task<int> CountAsync(string query)
    {
        var (status, body) = await _api.GetAsync($"/api/v1/query?query={Uri.EscapeDataString(query)}");
        if (status == HttpStatusCode.ServiceUnavailable) return 0;
        Assert.True(status == HttpStatusCode.OK, $"{query}: {body}");
        return JsonNode.Parse(body)!["data"]!["result"]!.AsArray().Count;
    }

    /// <summary>Waits until a query finds a series.</summary>
    public async Task UntilAsync(string query) =>
        await Poll.UntilAsync(async () => (query, Found: await CountAsync(query)), result => result.Found > 0);

    public async ValueTask DisposeAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
        _api.Dispose();
        _folder.Dispose();
    }
}
