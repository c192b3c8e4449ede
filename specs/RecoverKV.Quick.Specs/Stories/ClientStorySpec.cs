using RecoverKV.Client;
using RecoverKV.Client.Coordination;
using RecoverKV.Server.Testing;

namespace RecoverKV.Specs.Stories;

/// <summary>The .NET client on three nodes of the test cluster, as an application's own tests would use it.</summary>
public sealed class ClientStorySpec : Story
{
    [Fact]
    public async Task A_watch_misses_nothing_while_the_nodes_restart_in_turn()
    {
        var cluster = StopAfterwards(await RecoverKvTestCluster.StartAsync(3));
        using var limit = new CancellationTokenSource(Poll.Limit);
        await using var watch = cluster.Client
            .WatchAsync(KeyRange.Only("stopped"), new() { FromRevision = 1 }, limit.Token).GetAsyncEnumerator();
        await WriteAndSeeAsync("none");

        foreach (var node in cluster.Nodes)
        {
            await node.StopAsync();
            await WriteAndSeeAsync(node.Name);
            await node.StartAsync();
            await cluster.WaitUntilReadyAsync();
        }

        async Task WriteAndSeeAsync(string value)
        {
            await cluster.Client.PutAsync("stopped", value);
            Assert.True(await watch.MoveNextAsync());
            Assert.Equal(value, watch.Current.Text);
        }
    }

    [Fact]
    public async Task A_lock_passes_to_the_next_client_and_its_former_holder_cannot_write()
    {
        var cluster = StopAfterwards(await RecoverKvTestCluster.StartAsync(3));
        var other = StopAfterwards(await RecoverKvClient.ConnectAsync(cluster.Endpoints));
        var first = await cluster.Client.LockAsync("nightly");
        var waiting = other.LockAsync("nightly");
        await ReportAsync(first, "first");
        Assert.False(waiting.IsCompleted);

        await first.DisposeAsync();
        await using var second = await waiting.WaitAsync(Poll.Limit);
        await ReportAsync(second, "second");
        await ReportAsync(first, "too late");

        Assert.Equal("second", (await other.GetAsync("report")).Text);

        async Task ReportAsync(HeldLock held, string text) =>
            await cluster.Client.Transaction().If(held.IsOwner).Then(Operation.Put("report", text)).CommitAsync();
    }
}
