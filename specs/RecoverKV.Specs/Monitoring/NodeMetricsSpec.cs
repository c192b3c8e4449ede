using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Specs.Etcd;

namespace RecoverKV.Specs.Monitoring;

/// <summary>The metrics of replication and storage.</summary>
[Collection(nameof(MonitoredCluster))]
public sealed partial class NodeMetricsSpec(MonitoredCluster cluster)
{
    [Fact]
    public async Task The_manual_lists_exactly_the_exported_metrics()
    {
        var (sequencer, _) = await cluster.RolesAsync();
        await using var client = await cluster.ConnectAsync();
        await client.PutAsync("manual", "v");
        await client.CheckpointAsync(cluster.Nodes[sequencer].Name);
        var scrape = await cluster.Http[sequencer].ScrapeUntilAsync(
            s => s.Names.Contains("member_lag_writes") && s.Names.Contains("pool_reachable"));

        var page = await File.ReadAllLinesAsync(Path.Combine(Repository.Root, "docs/operate/monitoring.md"));
        var documented = page.Index().Where(line => line.Item.StartsWith("| Metric |", StringComparison.Ordinal))
            .SelectMany(header => page.Skip(header.Index + 2).TakeWhile(line => line.StartsWith('|')))
            .SelectMany(row => Code().Matches(row.Split('|')[1])).Select(name => name.Groups[1].Value)
            // SpaceOperationsSpec covers those that need another space.
            .Where(name => !name.StartsWith("space_", StringComparison.Ordinal) || scrape.Names.Contains(name));

        // HttpTlsSpec, StandingSpec and PrometheusSpec cover the metrics that need TLS, a learner or an archive.
        string[] others = ["certificate_expiry_timestamp_seconds", "learner_lag_writes", "archive_age_seconds"];
        Assert.Equal(scrape.Names.Concat(others).Concat(Spaces.ShortNodeSpec.Metrics).Order(), documented.Order());
    }

    [Fact]
    public async Task The_gauges_and_the_status_follow_the_data()
    {
        var (_, follower) = await cluster.RolesAsync();
        var http = cluster.Http[follower];
        await using var client = await cluster.ConnectAsync();
        var written = await client.PutAsync("gauges", "v");
        var before = await http.ScrapeUntilAsync(scrape => scrape["uid_applied"] >= written.Uid);

        await client.PutAsync("gauges/large", new string('v', 100_000));
        await using var lease = await client.GrantLeaseAsync(TimeSpan.FromMinutes(10));

        var after = await http.ScrapeUntilAsync(scrape => scrape["leases"] == 1 && scrape["disk_used_bytes"] > 100_000);
        Assert.Equal((1, 0), (after["keys"] - before["keys"], after["full"]));
        Assert.InRange(after["memory_used_bytes"]!.Value - before["memory_used_bytes"]!.Value, 100_000, 101_000);
        Assert.True(after["disk_quota_bytes"] > after["disk_used_bytes"]);
        var status = JsonNode.Parse((await http.GetAsync("/status")).Body)!;
        Assert.Equal(after["memory_used_bytes"], (double?)status["memoryBytes"]);
        Assert.Equal(after["memory_quota_bytes"], (double?)status["memoryQuota"]);
    }

    [Fact]
    public async Task A_checkpoint_resets_its_age()
    {
        var (sequencer, _) = await cluster.RolesAsync();
        var (http, name) = (cluster.Http[sequencer], cluster.Nodes[sequencer].Name);
        await using var client = await cluster.ConnectAsync();
        await client.CheckpointAsync(name);
        var old = await http.ScrapeUntilAsync(scrape => scrape["checkpoint_age_seconds"] > 0);
        await client.PutAsync("checkpoint", "v");
        var asked = DateTime.UtcNow;

        await client.CheckpointAsync(name);

        var scrape = await http.ScrapeAsync();
        Assert.InRange(scrape["checkpoint_age_seconds"]!.Value, 0, (DateTime.UtcNow - asked).TotalSeconds);
        Assert.True(scrape["checkpoint_uid"] > old["checkpoint_uid"]);
    }

    [Fact]
    public async Task A_handover_is_one_election_and_one_change_and_moves_the_lag_series()
    {
        var (former, next) = await cluster.RolesAsync();
        await cluster.Http[former].ScrapeUntilAsync(scrape => scrape.Series("member_lag_writes").Count == 3);
        var before = await cluster.ScrapeAsync();

        using var etcd = new EtcdClient(cluster.EtcdPorts[former]);
        await etcd.CallAsync<MoveLeaderResponse>(
            "etcdserverpb.Maintenance/MoveLeader",
            new MoveLeaderRequest { TargetID = Backend.MemberId(cluster.Nodes[next].Name) });

        await cluster.Http[next].ScrapeUntilAsync(scrape => scrape.Series("member_lag_writes").Count == 3);
        await cluster.UntilReadyAsync();
        foreach (var (node, after) in (await cluster.ScrapeAsync()).Index())
        {
            var isNext = node == next ? 1 : 0;
            Assert.Equal(isNext, after["is_sequencer"]);
            Assert.Equal(isNext, after["elections_total"] - before[node]["elections_total"]);
            Assert.Equal(1, after["sequencer_changes_total"] - before[node]["sequencer_changes_total"]);
            Assert.Equal(isNext * 3, after.Series("member_lag_writes").Count);
            Assert.True(after["epoch"] > before[node]["epoch"]);
        }
    }

    [Fact]
    public async Task The_lag_of_a_stopped_member_grows_until_it_is_back_which_takes_no_election()
    {
        var (sequencer, follower) = await cluster.RolesAsync();
        var (http, node) = (cluster.Http[sequencer], cluster.Nodes[follower]);
        var before = await http.ScrapeUntilAsync(scrape => scrape["member_lag_writes", node.Name] == 0);
        await using var client = await cluster.ConnectAsync();
        await node.StopAsync();
        try
        {
            foreach (var lag in (int[])[20, 40])
            {
                await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => client.PutAsync("lag", "v")));
                var scrape = await http.ScrapeUntilAsync(s => s["member_lag_writes", node.Name] >= lag);
                Assert.InRange(scrape["member_lag_writes", node.Name]!.Value, lag, lag + 10);
                Assert.Equal((3, 2), (scrape["members"], scrape["members_in_sync"]));
            }
        }
        finally
        {
            node.Start();
        }

        var after = await http.ScrapeUntilAsync(
            s => s["member_lag_writes", node.Name] == 0 && s["members_in_sync"] == 3);
        Assert.Equal(before["elections_total"], after["elections_total"]);
        Assert.Equal(before["sequencer_changes_total"], after["sequencer_changes_total"]);
        var restarted = await cluster.Http[follower].ScrapeUntilAsync(scrape => scrape["mode", "alive"] == 1);
        Assert.Equal(0, restarted["sequencer_changes_total"]);
    }

    [GeneratedRegex("`([^`]+)`")]
    private static partial Regex Code();
}
