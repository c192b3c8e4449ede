using System.Net;
using System.Text.Json.Nodes;
using RecoverKV.Client;

namespace RecoverKV.Specs.Spaces;

/// <summary>The procedures of members.md, and those of recovery.md and deploy.md for single nodes.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class NodeProceduresSpec
{
    private static readonly string[] Layout = ["a:node1,node2,node3", "b:node2,node3,node4"];

    [Fact]
    [Trait(Tier.Name, Tier.Full)]
    public async Task Disks_are_replaced_in_turn_and_a_damaged_replica_is_rebuilt()
    {
        await using var pool = await TestPool.StartAsync(3, 1, "http.enabled = on");
        var tenants = await Tenants.CreateAsync(pool, Layout);

        foreach (var node in pool.Nodes)
        {
            await Poll.UntilAsync(() => pool.RunAsync($"pool ok-to-stop {node.Name}"), run => run.Code == 0);
            await tenants.WipeAsync(node.Name);
            await node.StartAsync();
            // The replicas cannot start, as behind many large ones.
            var starts = node.Server.Spaces.Host.Starts;
            await Task.WhenAll(starts.WaitAsync(), starts.WaitAsync());
            var isHeld = node.Server.Spaces.Host.All.Count() == 1;
            if (isHeld) await Poll.UntilAsync(() => ReadyzAsync(pool, node.Name), text => text.Contains("rebuilding"));
            if (isHeld) Assert.NotEqual(0, (await pool.RunAsync($"status {node.Name}")).Code);
            starts.Release(2);
            await tenants.UntilReadyAsync(node.Name);
            var replicas = await Task.WhenAll(node.Server.Spaces.Host.All.Skip(1).Select(space => space.ReportAsync()));
            Assert.Equal(Layout.Count(space => space.Contains(node.Name)), replicas.Count(r => r.Keys == 1));
        }

        await tenants.CheckAsync();
        await pool["node4"].StopAsync();
        await File.WriteAllTextAsync(Path.Combine(pool.DirectoriesOn("node4").Single(), "journal.db"), "damage");
        await pool["node4"].StartAsync();
        await tenants.UntilReadyAsync("node4");
        await pool["node2"].KillAsync();
        await tenants.CheckAsync();
    }

    [Fact]
    public async Task A_disk_is_replaced_after_all_other_members_have_moved()
    {
        await using var pool = await TestPool.StartAsync(3);
        var tenants = await Tenants.CreateAsync(pool, Layout[0]);
        foreach (var node in new[] { "node2", "node3" })
        {
            await Poll.UntilAsync(() => pool.RunAsync($"pool ok-to-stop {node}"), run => run.Code == 0);
            await pool[node].StopAsync();
            await pool.Admin.UpdateMemberAsync(node, pool.Move(node));
            await pool.RestartAsync(node);
        }

        await Poll.UntilAsync(() => pool.RunAsync("pool ok-to-stop node1"), run => run.Code == 0);
        await tenants.WipeAsync("node1");
        // Its settings still have the first addresses.
        await pool["node1"].StartAsync();

        await tenants.UntilReadyAsync("node1");
        await tenants.CheckAsync();
    }

    [Fact]
    public async Task A_space_without_a_quorum_leaves_nodes_ready_and_is_rescued_from_its_last_replica()
    {
        await using var pool = await TestPool.StartAsync(1, 2, "http.enabled = on");
        var tenants = await Tenants.CreateAsync(pool, "a:node1,node2,node3", "b:node1");
        await tenants.RunAsync("space set a --rate-limit 900");
        await tenants.RunAsync("pool ok-to-stop node2");
        Assert.Contains("a would lose its quorum", await tenants.RunAsync("pool ok-to-stop node2 node3", 1));
        var risks = JsonNode.Parse(await tenants.RunAsync("pool ok-to-stop node1 --json", 1))!["spaces"]!.AsArray();
        Assert.Equal(["default true", "b true"], risks.Select(risk => $"{risk!["space"]} {risk["losesLastCopy"]}"));
        Assert.Contains("needs no rescue", await tenants.RunAsync("space rescue a --confirm a", 2));

        await Task.WhenAll(tenants.WipeAsync("node2"), tenants.WipeAsync("node3"));
        await pool.RestartAsync("node1", "node2", "node3");

        foreach (var node in pool.Nodes) await Poll.UntilAsync(() => ReadyzAsync(pool, node.Name), text => text == "");
        await tenants.UntilReadyAsync("node2");
        await tenants.UntilReadyAsync("node3");
        Assert.Contains("a would lose its last copy", await tenants.RunAsync("pool ok-to-stop node1", 1));
        Assert.Contains("only 1 of the 3", await tenants.RunAsync("space rescue a --confirm a"));
        await tenants.CheckAsync();
        var rescued = await pool.Admin.GetSpaceAsync("a");
        Assert.Equal((3, 900, true), (rescued.Replicas.Count, rescued.Options.RateLimit, rescued.Revision > 1e9));
    }

    [Fact]
    public async Task Members_are_replaced_removed_and_added_and_their_replicas_move_or_the_change_is_refused()
    {
        await using var pool = await TestPool.StartAsync(3, 1, node => node is "node5" or "node6" ? "spare = off" : "");
        var tenants = await Tenants.CreateAsync(pool, [.. Layout, "c:node3"]);
        await tenants.RunAsync("sequencer move node1");

        var refusal = await Assert.ThrowsAsync<MembershipException>(() => pool.Admin.RemoveMemberAsync("node3"));
        Assert.Contains("c would lose its last copy", refusal.Message);
        await tenants.RunAsync($"member replace node2 node5 {pool.AddressOf("node5")}");
        await pool.RestartAsync("node5");
        await tenants.RunAsync($"member replace node2 node5 {pool.AddressOf("node5")} --wait");
        await tenants.WipeAsync("node2");
        Assert.Contains("the key space c from node3", await tenants.RunAsync("member remove node3 --dry-run"));
        Assert.Contains("moved the key space c from node3", await tenants.RunAsync("member remove node3"));
        await tenants.WipeAsync("node3");
        await tenants.UntilReadyAsync();
        await tenants.CheckAsync();

        // Three nodes are left for three replicas, and a removed one counts as gone while it still runs.
        Assert.Contains("short of replicas: a, b", await tenants.RunAsync("member remove node5 --dry-run"));
        Assert.Contains("short of replicas: a, b", await tenants.RunAsync("member remove node5"));
        Assert.Contains("a would lose its quorum", await tenants.RunAsync("pool vacate node4", 3));
        await tenants.WipeAsync("node5");
        await pool.RestartAsync("node6");
        await tenants.UntilReadyAsync();
        await tenants.CheckAsync();
    }

    [Fact]
    [Trait(Tier.Name, Tier.Full)]
    public async Task Spaces_and_an_observer_that_was_away_follow_new_addresses()
    {
        await using var pool = await TestPool.StartAsync(3, 2, n => n == "node6" ? "spare = off, observer = on" : "");
        var tenants = await Tenants.CreateAsync(pool, "a:node1,node2,node3", "b:node4,node5");
        await pool.RestartAsync("node6");
        await tenants.UntilReadyAsync("node6");
        await pool["node6"].StopAsync();

        foreach (var node in new[] { "node1", "node2", "node3" })
        {
            await pool[node].StopAsync();
            var update = $"member update {node} {pool.Move(node)}";
            await Poll.UntilAsync(() => pool.RunAsync(update), run => run.Code == 0);
            await pool.RestartAsync(node);
            await tenants.UntilReadyAsync(node);
        }

        // The spares exchange their addresses, so their space has no quorum to record that.
        pool.Move("node4", pool["node5"].Settings.Self.Port);
        pool.Move("node5", pool["node4"].Settings.Self.Port);
        await pool.RestartAsync("node4", "node5");
        await pool["node6"].StartAsync();

        await tenants.UntilReadyAsync("node6");
        await tenants.UntilReadyAsync();
        await tenants.CheckAsync();
        var client = await pool.ConnectAsync("b");
        await Poll.UntilAsync(
            () => client.ListMembersAsync(), all => all.Members.All(node => node.Address == pool.AddressOf(node.Name)));
    }

    [Fact]
    [Trait(Tier.Name, Tier.Full)]
    public async Task Limits_are_raised_an_observer_is_promoted_and_a_spare_replaces_a_dead_member()
    {
        await using var pool = await TestPool.StartAsync(
            2, 2, node => "auto-replace-after = 3s, limits.value = 1KiB"
                + (node == "node5" ? ", spare = off, observer = on" : ""));
        var tenants = await Tenants.CreateAsync(pool, Layout);
        await tenants.RunAsync("limits raise --max-value 2KiB --space b");
        await pool.RestartAsync("node5");
        await tenants.UntilReadyAsync("node5");
        await tenants.RunAsync("member promote node5 --wait");

        await pool["node2"].KillAsync();

        await Poll.UntilAsync(() => pool.Admin.ListMembersAsync(), all => all.Members.All(n => n.Name != "node2"));
        await tenants.UntilReadyAsync();
        await tenants.CheckAsync();
        Assert.True((await (await pool.ConnectAsync("b")).PutAsync("large", new byte[2048])).Applied);
    }

    // Empty if the node is ready.
    private static async Task<string> ReadyzAsync(TestPool pool, string node)
    {
        using var http = new HttpClient();
        using var response = await http.GetAsync(new Uri($"{pool[node].Server.HttpUrl}/readyz"));
        return response.StatusCode == HttpStatusCode.OK ? "" : await response.Content.ReadAsStringAsync();
    }
}
