using System.Net;

namespace RecoverKV.Specs.Monitoring;

[Trait(Tier.Name, Tier.Slow)]
public sealed class TransferMetricsSpec : IAsyncLifetime
{
    // Journals keep nothing for peers, and a state is copied in one part for each key.
    private readonly MonitoredCluster _cluster = new()
    {
        Settings = "log-memory = 0B, log.keep = 0B, fetch { bytes = 1KiB, in-flight = 1 }",
    };

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task A_node_that_copies_the_state_shows_its_progress_and_is_live_but_not_ready()
    {
        var (_, follower) = await _cluster.RolesAsync();
        var (node, http) = (_cluster.Nodes[follower], _cluster.Http[follower]);
        await using var client = await _cluster.ConnectAsync();
        await node.StopAsync();
        foreach (var keys in Enumerable.Range(0, 1500).Chunk(500))
            await Task.WhenAll(keys.Select(i => client.PutAsync($"key{i}", new string('v', 1000))));
        foreach (var peer in _cluster.Nodes.Except([node])) await client.CheckpointAsync(peer.Name);

        node.Start();

        var first = await http.ScrapeUntilAsync(scrape => scrape["transfer_progress_ratio"] > 0);
        Assert.Equal((1, 1), (first["transfer_active"], first["mode", "zombie"]));
        var (status, reason) = await http.GetAsync("/readyz");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, status);
        Assert.StartsWith("ZOMBIE: receiving the state", reason, StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync("/livez")).Status);
        var later = await http.ScrapeUntilAsync(s => s["transfer_progress_ratio"] > first["transfer_progress_ratio"]);
        Assert.InRange(later["transfer_progress_ratio"]!.Value, 0, 1);
        // The replica restarts with the copied state, which is not a failure.
        await Poll.UntilAsync(() => http.GetAsync("/readyz"), response =>
        {
            Assert.DoesNotMatch("stopped|failed|out of service", response.Body);
            return response.Status == HttpStatusCode.OK;
        });
        var done = await http.ScrapeUntilAsync(scrape => scrape["mode", "alive"] == 1);
        Assert.Equal((0, 0, 1500), (done["transfer_active"], done["transfer_progress_ratio"], done["keys"]));
    }
}
