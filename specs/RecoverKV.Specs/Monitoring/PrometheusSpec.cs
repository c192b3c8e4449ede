using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Monitoring;

/// <summary>The dashboard and the alert rules in docker/monitoring, against a real Prometheus.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed partial class PrometheusSpec
{
    private const string Remedy = "apt-get install prometheus";

    private static readonly string Files = Path.Combine(Repository.Root, "docker", "monitoring");
    private static readonly string Rules = File.ReadAllText(Path.Combine(Files, "alerts.yaml"));

    [ProgramFact("promtool", Remedy)]
    public async Task The_configuration_and_the_rules_pass_their_checks_and_unit_tests()
    {
        await PromtoolAsync(["check", "config", "prometheus.yaml"]);
        await PromtoolAsync(["check", "rules", "--lint-fatal", "alerts.yaml"]);
        await PromtoolAsync(["test", "rules", "alerts.test.yaml"]);
    }

    [Fact]
    public void Every_alert_has_an_action_a_unit_test_and_a_row_in_the_manual_with_its_runbook()
    {
        var tests = File.ReadAllText(Path.Combine(Files, "alerts.test.yaml"));
        var rows = File.ReadLines(Path.Combine(Repository.Root, "docs/operate/monitoring.md"))
            .Where(line => line.StartsWith("| `RecoverKV", StringComparison.Ordinal))
            .ToDictionary(row => row.Split('`')[1]);
        var alerts = Rules.Split("- alert: ")[1..].ToDictionary(rule => rule.Split('\n')[0]);
        Assert.Equal(alerts.Keys, rows.Keys);
        Assert.All(alerts, alert =>
        {
            Assert.Contains("action: ", alert.Value, StringComparison.Ordinal);
            Assert.Contains($"alertname=\"{alert.Key}\"", tests, StringComparison.Ordinal);
            // ManualSpec checks the link's target.
            var runbook = alert.Value.Split("runbook: docs/")[1].Split('\n')[0];
            var link = Path.GetRelativePath("operate", runbook).Replace('\\', '/');
            Assert.Contains($"]({link})", rows[alert.Key], StringComparison.Ordinal);
        });
    }

    [ProgramFact("prometheus", Remedy)]
    public async Task Prometheus_finds_every_series_of_a_cluster_and_alerts_when_nodes_are_killed_or_missing()
    {
        using var certificates = new TestCertificates("a", "b", "c");
        using var archive = new TemporaryFolder();
        var cluster = new MonitoredCluster
        {
            Certificates = certificates,
            Settings = $"archive {{ url = \"{archive.Path}\", encryption = off }}",
        };
        try
        {
            await cluster.InitializeAsync();
            var ports = Array.ConvertAll(cluster.Http, http => http.Number);
            // Four of the shipped rules fire sooner.
            await using var prometheus =
                new Prometheus(ports, certificates, AvailabilityDelay().Replace(Rules, "${1}2s"));
            await UseAsync(cluster);
            foreach (var scrape in await cluster.ScrapeAsync()) await PromtoolAsync(["check", "metrics"], scrape.Text);
            foreach (var query in DashboardQueries().Concat(MetricName().Matches(Rules).Select(name => name.Value)))
            {
                // These exist only while a member cannot catch up. slow-links.py looks for them then.
                var isAbsent = query.StartsWith("recoverkv_space_slow_member_", StringComparison.Ordinal);
                await prometheus.UntilAsync(isAbsent ? $"absent({query})" : query);
            }

            // Every group has been evaluated by now. No alert is even pending, unless this machine is slow.
            await prometheus.UntilAsync("count(count_over_time(up[1m]) > 4) == 3");
            await prometheus.UntilAsync("""absent(ALERTS{alertname!~".*Slow"})""");
            await prometheus.UntilAsync("""absent(ALERTS{alertstate="firing"})""");

            await cluster.Nodes[2].KillAsync();
            await prometheus.UntilAsync($$"""
                ALERTS{alertname="RecoverKVNodeDown", alertstate="firing", instance=~".*:{{cluster.Http[2].Number}}"}
                """);
            Assert.Equal(1, await prometheus.CountAsync("""ALERTS{alertname="RecoverKVNodeDown"}"""));

            await cluster.Nodes[1].KillAsync();
            await prometheus.UntilAsync("""ALERTS{alertname="RecoverKVNoQuorum", alertstate="firing"}""");

            // Service discovery has no target for a pod without an address.
            Assert.Equal(0, await prometheus.CountAsync("""ALERTS{alertname=~".*(NodeMissing|NoTargets)"}"""));
            prometheus.Discover(ports[..2]);
            await prometheus.UntilAsync("""ALERTS{alertname="RecoverKVNodeMissing", alertstate="firing"}""");
            prometheus.Discover([]);
            await prometheus.UntilAsync("""ALERTS{alertname="RecoverKVNoTargets", alertstate="firing"}""");
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    private static async Task UseAsync(MonitoredCluster cluster)
    {
        await using var client = await cluster.ConnectAsync();
        await client.PutAsync("key", "value");
        await client.GetAsync("key");
        await client.CheckpointAsync("a");
        await client.CreateSpaceAsync("shop", new() { QuotaBytes = 16 * 1024 * 1024 });
    }

    // With the values that Grafana gives the variables.
    private static List<string> DashboardQueries()
    {
        var dashboard = JsonNode.Parse(File.ReadAllText(Path.Combine(Files, "dashboard.json")))!;
        var panels = dashboard["panels"]!.AsArray().Where(panel => (string?)panel!["type"] != "row")
            .SelectMany(panel => panel!["targets"]!.AsArray()).Select(target => (string)target!["expr"]!);
        var variables = dashboard["templating"]!["list"]!.AsArray().Where(v => (string?)v!["type"] == "query")
            .Select(variable => LabelValues().Replace((string)variable!["query"]!, "count by ($2) ($1)"));
        List<string> queries =
        [
            .. panels.Concat(variables).Select(query => query
                .Replace("$job", "recoverkv", StringComparison.Ordinal)
                .Replace("$instance", ".*", StringComparison.Ordinal)
                .Replace("$__rate_interval", "1m", StringComparison.Ordinal)),
        ];
        Assert.NotEmpty(queries);
        return queries;
    }

    private static async Task PromtoolAsync(string[] arguments, string input = "")
    {
        var (code, output) = await Programs.RunAsync(new("promtool", arguments) { WorkingDirectory = Files }, input);
        Assert.True(code == 0, output);
    }

    [GeneratedRegex(@"recoverkv_\w+")]
    private static partial Regex MetricName();

    [GeneratedRegex(@"^label_values\((.*), (\w+)\)$")]
    private static partial Regex LabelValues();

    [GeneratedRegex(
        @"(alert: RecoverKV(?:NodeDown|NodeMissing|NoTargets|NoQuorum)\n.*?for: )\w+", RegexOptions.Singleline)]
    private static partial Regex AvailabilityDelay();
}
