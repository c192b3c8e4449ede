using RecoverKV.Actors.Pool;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Specs;

namespace RecoverKV.MultiNode.Specs.Pool;

/// <summary>The pool heals by itself, and its faults never reach a replica.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class PoolSpec : MultiNodeSpec
{
    private const string Settings = """
        recoverkv.auto-replace-after = 1s
        akka.cluster {
          gossip-interval = 200ms
          leader-actions-interval = 200ms
          unreachable-nodes-reaper-interval = 200ms
          failure-detector { heartbeat-interval = 200ms, acceptable-heartbeat-pause = 2s }
        }
        """;

    private static PoolSystem PoolOf(TestNode node) => node.Run!.Pool!.Membership.System!;

    private static Task<Statuses> OnePoolAsync(TestCluster cluster, params TestNode[] nodes) => cluster.WaitUntilAsync(
        "one pool has exactly these nodes, all reachable",
        statuses => nodes.All(node => statuses[node]?.Figures?.Pool is { } pool && pool.All(m => m.IsReachable)
            && pool.Select(m => m.Node).SequenceEqual(nodes.Select(n => n.Name).Order(StringComparer.Ordinal))));

    [Fact]
    public async Task Downed_nodes_keep_serving_and_come_back_and_nobody_is_replaced()
    {
        var cluster = await StartClusterAsync(3, Settings);
        var spare = await cluster.StartJoinerAsync("spare", "recoverkv.spare = on");
        TestNode[] all = [.. cluster.Nodes];
        await OnePoolAsync(cluster, all);
        var statuses = await cluster.WaitUntilAsync("one node leads", s => s.Values.Any(node => node.IsSequencer));
        var runs = all.Select(node => node.Run).ToList();
        var pools = all.ToDictionary(node => node, PoolOf);
        var sequencer = all.First(node => statuses[node] is { IsSequencer: true });
        var follower = all.First(node => node != sequencer);
        await using var client = await RecoverKvClient.ConnectAsync(cluster.Endpoints[..3]);

        // The gossip of the spare says that two in-sync members are gone, the sequencer among them.
        foreach (var node in new[] { sequencer, follower }) pools[spare].Cluster.Down(pools[node].Cluster.SelfAddress);
        await cluster.WaitUntilAsync("both are downed", _ => pools[sequencer].HasEnded && pools[follower].HasEnded);
        await client.PutAsync("k", "written while downed");

        Assert.NotNull((await cluster.ReadAsync(follower, "k"))[0]);
        await OnePoolAsync(cluster, all);
        Assert.Equal(runs, all.Select(node => node.Run));
        Assert.All(all, node => Assert.Null(node.EndedBy));
        Assert.Equal(0, sequencer.Run!.View!.MembershipVersion);
    }

    [Fact]
    public async Task A_spare_at_the_address_of_a_lost_member_replaces_it()
    {
        var cluster = await StartClusterAsync(3, Settings, tls: false);
        var lost = cluster["n3"];
        await OnePoolAsync(cluster, [.. cluster.Nodes]);
        await lost.CrashAsync();

        await cluster.StartJoinerAsync("n4", $"recoverkv {{ spare = on, address = \"{lost.Endpoint}\" }}");

        string[] members = ["n1", "n2", "n4"];
        await cluster.WaitUntilAsync("the spare has taken its place", _ => cluster["n1"].Run!.View!.Nodes
            .Where(node => node.InSync).Select(node => node.Node).Order().SequenceEqual(members));
        await using var client = await RecoverKvClient.ConnectAsync(lost.Endpoint);
        var view = await client.ReadViewAsync(ReadConsistency.Linearizable, default);
        Assert.Equal(cluster.Endpoints[..3].Order(), view.AllNodes.Select(node => node.Endpoint).Order());
    }

    [Fact]
    public async Task A_spare_of_its_zone_replaces_a_killed_member_and_a_restarted_spare_returns_to_the_pool()
    {
        var cluster = await StartClusterAsync(3, Settings + "\nrecoverkv.zone = east", tls: true);
        var far = await cluster.StartJoinerAsync("far", "recoverkv { spare = on, zone = west }");
        var near = await cluster.StartJoinerAsync("near", "recoverkv.spare = on");
        var before = await OnePoolAsync(cluster, [.. cluster.Nodes]);
        var listed = before[near]!.Figures!.Pool[0];
        Assert.Equal(new PoolMember("far", far.Endpoint, "west", listed.Version, true, IsSpare: true), listed);
        Assert.Matches(@"^\d+\.\d+\.\d+", listed.Version);

        // It is the first of the configured members.
        await cluster["n1"].CrashAsync();

        string[] members = ["n2", "n3", "near"];
        await cluster.WaitUntilAsync("the spare has taken its place", statuses => statuses.IsAlive(near)
            && statuses[near]!.Figures!.Members.Select(m => m.Node).Order().SequenceEqual(members));
        await far.CrashAsync();
        await far.StartAsync();
        await cluster.WaitUntilAsync("the spare has rejoined", statuses => statuses[far]?.Figures?.Pool.Count > 0);
        var after = await OnePoolAsync(cluster, cluster["n2"], cluster["n3"], near, far);
        Assert.Equal(["far"], after[near]!.Figures!.Pool.Where(m => m.IsSpare).Select(m => m.Node));
    }
}
