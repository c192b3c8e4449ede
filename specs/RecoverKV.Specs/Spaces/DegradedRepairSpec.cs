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
        await pool.Admin.SendAsync(new(PoolAction.Undo, Guid.NewGuid(), "a") { SpaceId = Guid.NewGuid() }, default);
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
