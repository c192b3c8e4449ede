using System.Diagnostics;

namespace RecoverKV.Specs.Client;

/// <summary>R9: what a disposed client leaves in the cluster.</summary>
public sealed class DisposalSpec
{
    [Fact]
    public async Task A_disposed_client_leaves_no_stored_result()
    {
        await using var cluster = new FakeCluster();
        var client = await cluster.ConnectAsync();
        await Task.WhenAll(Enumerable.Range(0, 120).Select(i => client.PutAsync("k", $"{i}")));
        Assert.NotEqual(0, cluster.ResultBytes);

        await client.DisposeAsync();

        await Poll.UntilAsync(() => cluster.ResultBytes == 0);
    }

    [Fact]
    public async Task A_client_that_has_only_read_writes_nothing()
    {
        await using var cluster = new FakeCluster();
        await using (var client = await cluster.ConnectAsync()) await client.GetAsync("k");

        Assert.Empty(cluster.Requests);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Disposal_does_not_wait_for_a_cluster_that_is_down(bool hangs)
    {
        await using var cluster = new FakeCluster();
        var client = await cluster.ConnectAsync(deadlineSeconds: 60);
        await client.PutAsync("k", "v");
        if (hangs) cluster.Nodes[0].IsSilent = true;
        else cluster.Nodes[0].Stop();

        var watch = Stopwatch.StartNew();
        await client.DisposeAsync();

        Assert.InRange(watch.Elapsed, TimeSpan.Zero, TimeSpan.FromSeconds(5));
    }
}
