using RecoverKV.Client;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Monitoring;
using static RecoverKV.Specs.Spaces.TestPool;

namespace RecoverKV.Specs.Spaces;

/// <summary>A node whose key spaces want more memory or disk than it has.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class ShortNodeSpec
{
    /// <summary>Those that only a node with key spaces exports.</summary>
    internal static readonly string[] Metrics =
    [
        "node_memory_used_bytes", "node_memory_limit_bytes", "node_disk_used_bytes", "node_disk_limit_bytes",
        "node_disk_kept_bytes",
    ];

    private static readonly byte[] Value = new byte[MiB / 4];

    [Fact]
    public async Task A_node_that_is_short_of_memory_stops_only_the_growing_space_as_follower_and_as_sequencer()
    {
        // node2 has 51 MiB for keys and values.
        await using var pool = await StartAsync(2, 0, node =>
            "overbook.memory = 10" + (node == "node2" ? ", memory-limit = 256MiB, http.enabled = on" : ""));
        var (steady, old) = (await pool.CreateAsync("steady"), await pool.CreateAsync("old"));
        await pool.Admin.CreateSpaceAsync("growing", new() { QuotaBytes = 128 * MiB });
        await LeadAsync("node1", "node2");
        var growing = await pool.ConnectAsync("growing", "node1");
        await Task.WhenAll(FillAsync(steady, 4), FillAsync(old, 14));

        var refusal = await Assert.ThrowsAsync<StoreFullException>(() => FillAsync(growing, 100));

        Assert.Contains("node2 is short of memory", refusal.Message);
        using var http = new HttpPort(pool["node2"].Server.Store.Settings.Http.Port);
        var scrape = await http.ScrapeAsync();
        Assert.Empty(Metrics.Except(scrape.Names));
        Assert.True(scrape["node_memory_used_bytes"] >= scrape["node_memory_limit_bytes"]);
        await LeadAsync("node2", "node1");
        // A write that went to the previous sequencer first would have an unknown outcome.
        growing = await pool.ConnectAsync("growing", "node2");
        refusal = await Assert.ThrowsAsync<StoreFullException>(() => FillAsync(growing, 1));
        Assert.Contains("node2 is short of memory", refusal.Message);
        await AssertServesAndRecoversAsync(pool.Admin, steady, growing);

        Task LeadAsync(string node, string other) => Poll.UntilAsync(async () =>
        {
            if ((await pool.NodesOfAsync("growing"))[0] == node) return true;
            await pool[other].Server.Spaces.Host.All.Single(space => space.Record.Name == "growing").HandOverAsync();
            return false;
        });
    }

    [NamespaceFact("--mount")]
    public async Task A_node_that_is_short_of_disk_stops_only_the_growing_space_even_if_that_is_the_smaller_one()
    {
        await using var node = new SmallVolumeNode();
        var admin = await node.StartAsync();
        var (steady, growing) = (await node.CreateAsync("steady", 64), await node.CreateAsync("growing", 256));
        await FillAsync(steady, 40);
        var old = await node.CreateAsync("old", 32);
        await FillAsync(old, 20);
        await old.CheckpointAsync("node1");

        var refusal = await Assert.ThrowsAsync<StoreFullException>(() => FillAsync(growing, 40));

        Assert.Contains("the disk of node1 is full", refusal.Message);
        await AssertServesAndRecoversAsync(admin, steady, growing);
        Assert.Contains("NodeNearlyFull", node.Log);
        Assert.DoesNotMatch("JournalWrite|CheckpointFailed", node.Log);
        Assert.False(node.Log.Contains("space steady: The disk is full", StringComparison.Ordinal), node.Log);
    }

    [NamespaceFact("--mount")]
    public async Task Kept_data_gives_way_to_writes_and_to_a_start_on_a_full_disk()
    {
        await using var node = new SmallVolumeNode();
        var admin = await node.StartAsync();
        foreach (var (name, size) in new[] { ("older", 50), ("newer", 20) })
        {
            var client = await node.CreateAsync(name, 64);
            await FillAsync(client, size);
            await client.CheckpointAsync("node1");
            await admin.DeleteSpaceAsync(name, name);
            Assert.Contains("older", node.Directories);
        }

        await FillAsync(admin, 40);

        Assert.Equal("newer", node.Directories);
        await node.KillAsync();
        node.Fill();
        Assert.Equal(Value.Length, (await (await node.StartAsync()).GetAsync("0")).Value.Length);
        Assert.Equal("", node.Directories);
        Assert.Matches("(?s)older.*KeptDataEvicted.*newer.*KeptDataEvicted", node.Log);
        Assert.DoesNotContain("DiskFull", node.Log[..node.Log.LastIndexOf("KeptData", StringComparison.Ordinal)]);
        Assert.DoesNotMatch("JournalWrite|DataDirectoryUnavailable", node.Log);
    }

    private static async Task AssertServesAndRecoversAsync(
        RecoverKvClient admin, RecoverKvClient steady, RecoverKvClient growing)
    {
        await FillAsync(steady, 4);
        await admin.PutAsync("small", "value");
        Assert.Equal(Value.Length, (await growing.GetAsync("0")).Value.Length);
        await growing.DeleteAsync("0");
        await admin.DeleteSpaceAsync("old", "old");
        await Poll.UntilAsync(() => Record.ExceptionAsync(() => FillAsync(growing, 3, "more")), e => e is null);
    }

    // At most 25 MiB a second, because a follower reports a shortage only with its next heartbeat.
    private static async Task FillAsync(RecoverKvClient client, int mebibytes, string prefix = "")
    {
        for (var i = 0; i < 4 * mebibytes; i++)
            await Task.WhenAll(client.PutAsync($"{prefix}{i}", Value), Task.Delay(10));
    }
}
