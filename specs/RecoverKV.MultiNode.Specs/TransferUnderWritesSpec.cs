using RecoverKV.Client;
using RecoverKV.MultiNode.Specs.Harness;

namespace RecoverKV.MultiNode.Specs;

/// <summary>R10: a node joins while clients write as fast as they can, and the journal has little room.</summary>
public sealed class TransferUnderWritesSpec : MultiNodeSpec
{
    private const string Small = """
        recoverkv { log-memory = 256KiB, log.keep = 0B, checkpoint.bytes = 1MiB, history.keep-bytes = 1MiB }
        """;

    [Theory]
    [InlineData("off")]
    [InlineData("on")]
    public async Task A_node_joins_while_large_values_are_overwritten(string observer)
    {
        var cluster = await StartClusterAsync(1, Small, tls: false);
        await using var client = await FillAsync(cluster);
        using var stop = new CancellationTokenSource();
        var writers = OverwriteAsync(client, stop.Token);

        var node = await cluster.StartJoinerAsync("n2", $"recoverkv.observer = {observer}");
        await cluster.WaitUntilAsync("it serves", statuses => statuses[node] is { IsServing: true, Keys: 4004 });

        await stop.CancelAsync();
        await writers;
    }

    // Small responses stand in for a slow link. Whether it keeps up with the writers depends on the machine.
    [Fact]
    public async Task A_node_that_cannot_keep_up_is_named_and_joins_when_the_writes_end()
    {
        var cluster = await StartClusterAsync(1, $"{Small}\nrecoverkv.fetch.bytes = 16KiB", tls: false);
        await using var client = await FillAsync(cluster);
        using var stop = new CancellationTokenSource();
        var writers = OverwriteAsync(client, stop.Token);

        var node = await cluster.StartJoinerAsync("n2", "");
        await cluster.WaitUntilAsync("it serves, or is named", statuses => statuses[node] is { IsServing: true }
            || statuses[cluster["n1"]]?.Reason?.Contains("n2 cannot catch up", StringComparison.Ordinal) == true);
        await stop.CancelAsync();
        await writers;

        await cluster.WaitUntilAsync("it serves", statuses => statuses[node] is { IsServing: true, Keys: 4004 });
    }

    private static async Task<RecoverKvClient> FillAsync(TestCluster cluster)
    {
        var client = await RecoverKvClient.ConnectAsync(cluster["n1"].Endpoint);
        await Task.WhenAll(Enumerable.Range(0, 4000).Select(i => client.PutAsync($"key{i}", new byte[1000])));
        await client.CheckpointAsync("n1");
        await cluster["n1"].ForgetsAsync();
        return client;
    }

    private static Task OverwriteAsync(RecoverKvClient client, CancellationToken stop) =>
        Task.WhenAll(Enumerable.Range(0, 4).Select(async i =>
        {
            while (!stop.IsCancellationRequested) await client.PutAsync($"large{i}", new byte[50_000]);
        }));
}
