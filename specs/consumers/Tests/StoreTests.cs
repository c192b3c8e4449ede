using RecoverKV.Server.Testing;
using Xunit;

namespace Tests;

public sealed class StoreTests
{
    [Fact]
    public async Task A_key_survives_the_sequencer()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(nodes: 3);
        await cluster.Client.PutAsync("greeting", "hello");

        await (await cluster.WaitUntilReadyAsync()).KillAsync();

        Assert.Single(await cluster.Client.ScanAsync().Where(item => item.Text == "hello").ToListAsync());
    }
}
