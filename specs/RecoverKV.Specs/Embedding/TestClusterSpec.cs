using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Server.Testing;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Monitoring;

namespace RecoverKV.Specs.Embedding;

/// <summary>The cluster that an application's tests start.</summary>
public sealed class TestClusterSpec
{
    [Fact]
    public async Task A_node_serves_both_APIs_keeps_its_ports_and_data_when_killed_and_leaves_nothing()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync();
        var (node, urls) = (Assert.Single(cluster.Nodes), cluster.EtcdUrls);
        using (var etcd = new EtcdClient(new Uri(Assert.Single(urls)).Port)) await etcd.PutAsync("key", "value");

        await node.KillAsync();
        Assert.False(node.IsRunning);
        await node.StartAsync();
        Assert.Same(node, await cluster.WaitUntilReadyAsync());

        Assert.Equal(urls, cluster.EtcdUrls);
        Assert.Equal("value", (await cluster.Client.GetAsync("key")).Text);
        await cluster.DisposeAsync();
        Assert.False(Directory.Exists(Path.GetDirectoryName(node.Server.Settings.Data)));
        await Assert.ThrowsAsync<ObjectDisposedException>(() => node.StartAsync());
    }

    [Fact]
    public async Task Three_nodes_go_on_when_the_sequencer_stops_and_it_catches_up()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(3);
        var first = await cluster.WaitUntilReadyAsync();

        await first.StopAsync();
        Assert.NotSame(first, await cluster.WaitUntilReadyAsync());
        await cluster.Client.PutAsync("key", "value");
        await first.StartAsync();
        await cluster.WaitUntilReadyAsync();

        using var etcd = new EtcdClient(new Uri(first.Server.EtcdUrl!).Port);
        Assert.Single((await etcd.RangeAsync(new() { Key = EtcdClient.B("key") })).Kvs);
    }

    [Fact]
    public async Task Clusters_in_one_process_have_their_own_keys_and_metrics()
    {
        await using var busy = await RecoverKvTestCluster.StartAsync(settings: "recoverkv.http.enabled = on");
        await using var idle = await RecoverKvTestCluster.StartAsync(settings: "recoverkv.http.enabled = on");

        await busy.Client.PutAsync("key", "value");

        Assert.False((await idle.Client.GetAsync("key")).Exists);
        Assert.Equal((1d, 0d), (await KeysAsync(busy), await KeysAsync(idle)));

        static async Task<double> KeysAsync(RecoverKvTestCluster cluster)
        {
            using var http = new HttpPort(new Uri(cluster.Nodes[0].Server.HttpUrl!).Port);
            return (await http.ScrapeUntilAsync(scrape => scrape["keys"] is not null))["keys"]!.Value;
        }
    }

    [Fact]
    public async Task An_injected_crash_ends_the_server_and_not_this_process()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(settings: "recoverkv.chaos = on");

        await cluster.Client.StopNodeAsync("node1", clean: false);

        var failure = await Assert.ThrowsAsync<NodeFailedException>(
            () => cluster.Nodes[0].Server.Completion.WaitAsync(Poll.Limit));
        Assert.Equal("node1 was crashed by fault injection", failure.Message);
    }

    [Fact]
    public async Task An_invalid_setting_fails_the_start()
    {
        var failure = await Assert.ThrowsAsync<InvalidSettingsException>(
            () => RecoverKvTestCluster.StartAsync(settings: "recoverkv.chaos = maybe"));
        Assert.Contains("recoverkv.chaos", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_caller_may_block_its_synchronization_context() => await Task.Factory.StartNew(
        () =>
        {
            SynchronizationContext.SetSynchronizationContext(new BlockedContext());
            var cluster = Wait(RecoverKvTestCluster.StartAsync());
            Assert.True(Wait(cluster.Client.PutAsync("key", "value")).Revision > 0);
            Assert.True(cluster.Nodes[0].StopAsync().Wait(Poll.Limit));
            Assert.True(cluster.DisposeAsync().AsTask().Wait(Poll.Limit));
        },
        CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    [Fact]
    public void Reservations_never_share_a_port()
    {
        var reservations = Enumerable.Range(0, 40).AsParallel().Select(_ => new PortReservation(10)).ToList();
        var ports = reservations.SelectMany(reservation => Enumerable.Range(reservation.First, 10)).ToHashSet();
        reservations.ForEach(reservation => reservation.Dispose());

        Assert.Equal(400, ports.Count);
    }

    private static T Wait<T>(Task<T> task) => task.WaitAsync(Poll.Limit).GetAwaiter().GetResult();

    /// <summary>The context of a thread that waits: it runs nothing.</summary>
    private sealed class BlockedContext : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) { }
    }
}
