using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.MultiNode.Specs.Harness;

namespace RecoverKV.MultiNode.Specs;

/// <summary>An observer never becomes in-sync, so that cannot be what ends its state transfer.</summary>
public sealed class ObserverTransferSpec : MultiNodeSpec
{
    [Fact]
    public async Task An_observer_copies_the_checkpoint_and_the_donor_writes_the_next_one()
    {
        var cluster = await StartClusterAsync(1, TransferSpec.Forgetful, tls: false);
        var donor = cluster["n1"];
        await using var client = await RecoverKvClient.ConnectAsync(donor.Endpoint);
        for (var i = 0; i < 600; i++) await client.PutAsync($"key{i % 20}", new byte[2000]);
        await CheckpointAsync();
        await donor.ForgetsAsync();

        var observer = await cluster.StartJoinerAsync("observer", "recoverkv.observer = on");
        await cluster.WaitUntilAsync("it serves", statuses => statuses[observer] is { IsServing: true, Keys: 20 });

        Assert.True(File.Exists(Path.Combine(observer.Data, "store.db")), "it has copied the checkpoint");
        await CheckpointAsync();

        async Task CheckpointAsync()
        {
            var reply = await cluster.Client.AskAsync<AdminReply>(donor, new CheckpointNode(cluster.Client.NextId()));
            Assert.True(reply is { Done: true }, reply?.Text);
        }
    }
}
