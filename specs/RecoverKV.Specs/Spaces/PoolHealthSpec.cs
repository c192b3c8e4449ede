using RecoverKV.Client;
using RecoverKV.Specs.Fronts;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Spaces;

/// <summary>What a command says is true of the whole pool, or names what it could not check.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class PoolHealthSpec
{
    [Fact]
    public async Task A_full_space_and_a_short_node_show_everywhere_but_not_to_another_tenant()
    {
        await using var pool = await TestPool.StartAsync(
            1, 0,
            "memory-limit = 256MiB, overbook { memory = 4, disk = 10 }\nhttp { enabled = on, console = read-only }");
        var port = pool["node1"].Settings.Http.Port;
        await pool.CreateAsync("idle");
        await UntilAsync(pool, "status", "health: healthy");

        Assert.Contains("space set shop --quota", await FillAsync(await pool.CreateAsync("shop")));
        await UntilAsync(pool, "status", "health: full - key space shop is full");
        await UntilAsync(pool, "space list", "shop full");
        await UntilAsync(pool, "status --space idle", "health: healthy");

        await pool.Admin.CreateSpaceAsync("mill", new() { QuotaBytes = 40 * TestPool.MiB });
        Assert.Contains("space move mill", await FillAsync(await pool.ConnectAsync("mill")));
        await UntilAsync(pool, "pool list", "health: full - node1 is short of memory");

        await NodeWithUsers.EnableAsync(pool.Admin);
        Assert.DoesNotMatch("shop|mill", await UntilAsync(pool, "status", "node1 is short of memory"));
        Assert.DoesNotMatch("shop|mill", await Poll.UntilAsync(
            () => SpaceOperationsSpec.CallAsync(port, "default", "cluster"),
            json => json.Contains("\"verdict\":\"full\"", StringComparison.Ordinal)));
        await UntilAsync(pool, "auth status", "covers only the default key space");
    }

    [Fact]
    public async Task An_erasure_names_the_copies_on_an_absent_spare_and_in_the_archive()
    {
        using var folder = new TemporaryFolder();
        var archive = $"archive {{ url = \"{folder.Path.Replace('\\', '/')}\", encryption = off }}";
        await using var pool = await TestPool.StartAsync(1, 2, archive);
        await (await pool.CreateAsync("shop")).PutAsync("k", "v");
        await UntilAsync(pool, "status --space shop", "restorable to");
        var store = (await pool.Admin.GetSpaceAsync("shop")).Cluster;
        await pool["node3"].StopAsync();
        await UntilAsync(pool, "pool list", "health: degraded - node3 is down");

        foreach (var option in "--dry-run,--confirm shop".Split(','))
        {
            var (code, _, error) = await pool.RunAsync($"space delete shop --erase --timeout 30 {option}");
            Assert.Equal(0, code);
            Assert.Contains("a copy of shop remains on node3,", error);
            Assert.Contains(
                $"archive purge {folder.Path} --space shop --confirm shop --cluster {store}", error.Replace("'", ""));
        }

        await UntilAsync(pool, "space list --deleted", "not checked for deleted or erased data: node3");
        Assert.Single(pool.DirectoriesOn("node3"));
        await pool.RestartAsync("node3");
        await pool.UntilEmptyAsync("node3");
    }

    [Fact]
    public async Task Majority_reads_are_not_in_force_while_a_spare_uses_leases()
    {
        await using var pool = await TestPool.StartAsync(1, 1, node => node == "node2" ? "read-mode = lease" : "");
        await UntilAsync(pool, "status", "read-mode = lease on node2: linearizable reads rely on clocks");
        await UntilAsync(pool, "status --json", "\"readsByMajority\": false");
    }

    private static async Task<string> FillAsync(RecoverKvClient client) =>
        (await Assert.ThrowsAsync<StoreFullException>(async () =>
        {
            for (var i = 0; i < 500; i++) await client.PutAsync($"k{i}", new byte[100_000]);
        })).Message;

    // Waits until a command succeeds with a text, whatever its line breaks.
    private static Task<string> UntilAsync(TestPool pool, string line, string expected) => Poll.UntilAsync(
        async () =>
        {
            var run = await CommandRun.OfAsync([.. line.Split(' '), "--contact", pool["node1"].Server.Endpoint]);
            var text = $"{run.Code} {run.Output} {run.Error}".ReplaceLineEndings(" ");
            return string.Join(' ', text.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        },
        text => text.StartsWith('0') && text.Contains(expected, StringComparison.Ordinal));
}
