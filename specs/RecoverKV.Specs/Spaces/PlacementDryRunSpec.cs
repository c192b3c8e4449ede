using RecoverKV.Client;

namespace RecoverKV.Specs.Spaces;

public sealed class PlacementDryRunSpec
{
    [Fact]
    public async Task A_dry_run_changes_nothing_and_names_the_moves_of_its_command()
    {
        await using var pool = await TestPool.StartAsync(1, spares: 1);
        await pool.CreateAsync("a", replicas: 1);
        var from = (await pool.NodesOfAsync("a"))[0];
        var to = from == "node1" ? "node2" : "node1";
        var (move, catalogue) = ($"a: {from} -> {to}\n", pool.Nodes[0].Server.Spaces.Host.Catalogue);
        (string Line, string Output)[] plans =
        [
            ($"space move a {from}", move), ($"pool drain {from} --yes", move), ($"pool vacate {from}", move),
            ("pool rebalance --yes", "No replica"), ("space set a --replicas 2", $"{from} -> {from}, {to}"),
        ];

        foreach (var (line, output) in plans)
        {
            var run = await pool.RunAsync($"{line} --dry-run");
            Assert.Equal(0, run.Code);
            Assert.Contains(output, run.Output);
        }

        await pool.Admin.PlanAsync(new PoolCommand.Create("b", new(new() { QuotaBytes = 16 * TestPool.MiB })), default);
        Assert.Equal(2, (await pool.RunAsync("pool vacate node9 --dry-run")).Code);
        Assert.Equal([from], Assert.Single(catalogue.Current.Spaces.Values).Hosts);
        Assert.DoesNotContain(catalogue.Current.Nodes.Values, node => node.IsCleared);
        Assert.Equal(move, (await pool.RunAsync($"pool vacate {from}")).Output);
    }
}
