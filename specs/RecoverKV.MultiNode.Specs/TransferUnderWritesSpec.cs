using RecoverKV.Client;
using RecoverKV.MultiNode.Specs.Harness;

namespace RecoverKV.MultiNode.Specs;

/// <summary>R10: a node joins although clients write faster than it copies the state.</summary>
public sealed class TransferUnderWritesSpec : MultiNodeSpec
{
    private const string Small = """
        recoverkv { log-memory = 256KiB, log.keep = 0B, checkpoint.bytes = 1MiB, history.keep-bytes = 1MiB }
        recoverkv.fetch.bytes = 16KiB
        """;

    [Theory]
    [InlineData("off")]
    [InlineData("on")]
    public async Task A_node_joins_while_large_values_are_overwritten(string observer)
    {
        var cluster = await StartClusterAsync(1, Small, tls: false);
        await using var client = await RecoverKvClient.ConnectAsync(cluster["n1"].Endpoint);
        await Task.WhenAll(Enumerable.Range(0, 4000).Select(i => client.PutAsync($"key{i}", new byte[1000])));
        await client.CheckpointAsync("n1");
        await cluster["n1"].ForgetsAsync();
        using var joined = new CancellationTokenSource();
        var writers = Task.WhenAll(Enumerable.Range(0, 4).Select(async i =>
        {
            while (!joined.IsCancellationRequested) await client.PutAsync($"large{i}", new byte[50_000]);
        }));

        var node = await cluster.StartJoinerAsync("n2", $"recoverkv.observer = {observer}");
        await cluster.WaitUntilAsync("it serves", statuses => statuses[node] is { IsServing: true, Keys: 4004 });

        await joined.CancelAsync();
        await writers;
    }
}
