using System.Diagnostics;
using Akka.Actor;
using RecoverKV.Actors.Replica;
using RecoverKV.Client;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Server.Spaces.Hosting;

namespace RecoverKV.Specs.Spaces;

/// <summary>R18: the end of a node's connections reaches every key space.</summary>
public sealed class SpaceFailOverSpec
{
    // No spec waits this long, so only events can cause a view change.
    private const string NoTimeouts = "lease = 30m, silence-limit = 30m, drop-after = 30m, read-lease = 100ms";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_resting_space_replaces_a_dead_sequencer_and_drops_a_dead_follower(bool usesTls)
    {
        using var folder = new TemporaryFolder();
        var tls = usesTls ? new TestTls(folder.File("tls"), ["node1", "node2", "node3"]) : null;
        await using var pool = await TestPool.StartAsync(
            3, 0, node => $"{NoTimeouts}\n{tls?.Hocon(node)["recoverkv {".Length..^1]}", tls?.Client);
        await (await pool.CreateAsync("a")).DisposeAsync();
        var nodes = await UntilRestingAsync(pool);

        await pool[nodes[0]].KillAsync();

        await Poll.UntilAsync(() => Task.FromResult(InSyncAt(pool, nodes[1])), count => count == 2);
        await pool[nodes[0]].StartAsync();
        await Poll.UntilAsync(() => Task.FromResult(InSyncAt(pool, nodes[1])), count => count == 3);
        nodes = await UntilRestingAsync(pool);

        await pool[nodes[2]].KillAsync();

        await (await pool.ConnectAsync("a")).PutAsync("k", "v");
        Assert.Equal(2, InSyncAt(pool, nodes[0]));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public async Task A_space_with_a_call_does_not_queue_for_its_campaign(int victim)
    {
        await using var pool = await TestPool.StartAsync(3, 0, NoTimeouts);
        var client = await pool.CreateAsync("a");
        var nodes = await pool.NodesOfAsync("a");
        var later = Stopwatch.GetElapsedTime(0) + TimeSpan.FromHours(1);
        foreach (var node in nodes)
            for (var run = 0; run < CampaignLimit.Places; run++) HostOf(pool, node).Campaigns.Begin(later, run);

        await pool[nodes[victim]].KillAsync();

        await client.PutAsync("k", "v");
        Assert.Equal(2, InSyncAt(pool, nodes[1]));
    }

    [Fact]
    public async Task A_space_rests_with_a_watch_and_a_lease_and_still_reports_an_expiry()
    {
        await using var pool = await TestPool.StartAsync(3, 0, "");
        var client = await pool.CreateAsync("a");
        await using var lease = await client.GrantLeaseAsync(TimeSpan.FromMinutes(10));
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        await using var events = client.WatchAsync(KeyRange.All, new() { Progress = true }, limit.Token)
            .GetAsyncEnumerator(limit.Token);
        Assert.True(await events.MoveNextAsync());
        await UntilRestingAsync(pool);

        await client.PutAsync("k", "v", new PutOptions { TimeToLive = TimeSpan.FromSeconds(5) });

        while (events.Current.Kind != WatchEventKind.Delete) Assert.True(await events.MoveNextAsync());
    }

    private static SpaceHost HostOf(TestPool pool, string node) => pool[node].Server.Spaces.Host;

    private static int InSyncAt(TestPool pool, string node) =>
        HostOf(pool, node).Runners.Single().Replica!.Node.View!.Nodes.Count(member => member.InSync);

    // Also waits until all nodes are connected to each other. Returns them, the sequencer first.
    private static async Task<string[]> UntilRestingAsync(TestPool pool)
    {
        foreach (var host in pool.Nodes.Select(node => node.Server.Spaces.Host))
        {
            var replica = host.Runners.Single().Replica!.Node.System.ActorSelection(ReplicaActor.Path);
            await Poll.UntilAsync(
                () => replica.Ask<ReplicaActor.Inspection>(ReplicaActor.Inspect.Instance),
                state => state.IsResting && pool.Nodes.All(
                    peer => peer.Name == host.Self || host.Links.IsConnectedTo(host.Catalogue.Find(peer.Name)!)));
        }

        return await pool.NodesOfAsync("a");
    }
}
