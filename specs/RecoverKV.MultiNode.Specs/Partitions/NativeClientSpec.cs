using RecoverKV.Client;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Specs;

namespace RecoverKV.MultiNode.Specs.Partitions;

/// <summary>A node that has lost its peers, and that clients still reach, releases its native clients in time.
/// </summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class NativeClientSpec : MultiNodeSpec
{
    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(8);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_lease_a_lock_and_a_watch_outlive_the_isolation_of_their_node(bool sequencer)
    {
        var cluster = await StartClusterAsync(3);
        var leads = await cluster.SequencerAsync();
        var isolated = sequencer ? leads : cluster.Nodes.First(node => node != leads);
        var (client, rival) = (await ConnectAsync(cluster), await ConnectAsync(cluster));
        using var timeout = new CancellationTokenSource(2 * TestCluster.Timeout);
        var from = new WatchOptions { FromRevision = (await rival.PutAsync("k", "before")).Revision };
        // A client opens its watches at the nodes in turn.
        var watches = new List<IAsyncEnumerator<WatchEvent>>();
        do
        {
            var watch = client.WatchAsync(KeyRange.Only("k"), from, timeout.Token).GetAsyncEnumerator();
            watches.Add(StopAfterwards(watch));
            Assert.Equal("before", await NextAsync(watch));
        }
        while ((await cluster.StatusesAsync())[isolated]?.Figures?.Watches is not > 0);

        var lease = await client.GrantLeaseAsync(TimeToLive);
        await client.PutAsync("leased", "v", new PutOptions { Lease = lease.Id });
        var held = await client.LockAsync("lock", new() { TimeToLive = TimeToLive });
        var waiting = rival.LockAsync("lock", cancellationToken: timeout.Token);

        await cluster.IsolateAsync(isolated);
        await rival.PutAsync("k", "after");
        foreach (var watch in watches) Assert.Equal("after", await NextAsync(watch));
        // When a lease expires that is younger than the partition, the others have had to be renewed since.
        var abandoned = await rival.GrantLeaseAsync(TimeToLive, keepAlive: false);
        await rival.PutAsync("abandoned", "v", new PutOptions { Lease = abandoned.Id });
        await rival.WaitForAbsenceAsync("abandoned", timeout.Token);

        Assert.False(lease.Lost.IsCancellationRequested, "the lease was lost");
        Assert.False(held.Lost.IsCancellationRequested, "the lock was lost");
        Assert.Equal("v", (await client.GetAsync("leased")).Text);
        Assert.False(waiting.IsCompleted, $"the rival has stopped waiting: {waiting.Exception}");
        await held.DisposeAsync();
        await using var next = await waiting;
        Assert.True(next.Token > held.Token);
        Assert.False((await cluster.StatusesAsync()).IsAlive(isolated));
    }

    private static async Task<string?> NextAsync(IAsyncEnumerator<WatchEvent> watch) =>
        await watch.MoveNextAsync() ? watch.Current.Text : null;

    private async Task<RecoverKvClient> ConnectAsync(TestCluster cluster) => StopAfterwards(
        await RecoverKvClient.ConnectAsync(
            cluster.Endpoints,
            new() { Deadline = TestCluster.Timeout, ConnectTimeout = TestCluster.Timeout, Tls = cluster.Tls?.Client }));
}
