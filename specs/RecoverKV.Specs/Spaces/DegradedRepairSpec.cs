using RecoverKV.Client;

namespace RecoverKV.Specs.Spaces;

[Trait(Tier.Name, Tier.Slow)]
public sealed class DegradedRepairSpec
{
    [Fact]
    public async Task A_space_is_replaced_and_brought_back_on_two_of_its_nodes_and_the_third_joins_later()
    {
        await using var pool = await TestPool.StartAsync(3);
        using var folder = new TemporaryFolder();
        var client = await pool.CreateAsync("a");
        await client.PutAsync("k", "saved");
        await RunAsync($"backup {folder.File("a.rkv")} --space a");
        await client.PutAsync("k", "latest");
        var contact = pool.Endpoints;
        await pool["node2"].KillAsync();

        await RunAsync($"space restore a {folder.File("a.rkv")} --replace", contact);
        Assert.Contains("saved", await RunAsync("get k --space a", contact));
        await pool.Admin.SendAsync(new PoolCommand.Undo("a"), default);
        await pool["node2"].StartAsync();

        Assert.Equal(3, (await pool.NodesOfAsync("a")).Length);
        Assert.Contains("latest", await RunAsync("get k --space a"));

        async Task<string> RunAsync(string line, string? nodes = null)
        {
            var run = await Host.CommandRun.OfAsync([.. line.Split(' '), "--contact", nodes ?? pool.Endpoints]);
            Assert.True(run.Code == 0, $"{run}");
            return run.Output;
        }
    }

    [Fact]
    public async Task An_overbooked_node_refuses_a_backup_that_it_cannot_hold_but_replaces_the_space_that_has_it()
    {
        // The node has 51 MiB for keys and values.
        await using var pool = await TestPool.StartAsync(1, 0, "overbook.memory = 10, memory-limit = 256MiB");
        using var folder = new TemporaryFolder();
        await pool.Admin.CreateSpaceAsync("a", new() { QuotaBytes = 64 * TestPool.MiB });
        var (client, file) = (await pool.ConnectAsync("a"), folder.File("a.rkv"));
        for (var i = 0; i < 60; i++) await client.PutAsync($"{i}", new byte[TestPool.MiB / 2]);
        var tenants = new Tenants(pool);
        await tenants.RunAsync($"backup {file} --space a");

        Assert.Contains("needs 31MiB of memory", await tenants.RunAsync($"space restore b {file} --quota 64MiB", 3));
        await tenants.RunAsync($"space restore a {file} --replace");
        await tenants.RunAsync("space undo a");
    }

    [Fact]
    public async Task A_vacated_node_gets_no_replica_until_it_is_undrained()
    {
        await using var pool = await TestPool.StartAsync(1, spares: 1);

        Assert.Equal(0, (await pool.RunAsync("pool vacate node2")).Code);
        await pool.CreateAsync("a");
        await pool.Admin.UndrainNodeAsync("node2");
        await pool.CreateAsync("b");

        Assert.Equal(["node1"], await pool.NodesOfAsync("a"));
        Assert.Contains("node2", await pool.NodesOfAsync("b"));
    }
}
