using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Extensions;

namespace RecoverKV.MultiNode.Specs.Recipes;

public sealed class KeepRegisteredSpec : OutageStory
{
    [Fact]
    public async Task The_key_is_put_back_whatever_happens_to_it_and_deleted_at_the_end()
    {
        var running = RunAsync("mine", Hour, Stop.Token);
        var key = await ExpectAsync("mine");
        Func<Task>[] mishaps =
        [
            () => Client.DeleteAsync("k"), () => Client.RevokeLeaseAsync(key.Lease), () => Client.PutAsync("k", "x"),
            () => Client.PutAsync("k", "x", new PutOptions { KeepLease = true }), DeleteUnseenAsync,
        ];
        foreach (var mishap in mishaps)
        {
            await mishap();
            key = await ExpectAsync("mine", after: key);
        }

        await Stop.CancelAsync();
        await running;
        Assert.Empty(await KeysAsync());
        Assert.Empty(await Client.ListLeasesAsync());

        async Task DeleteUnseenAsync()
        {
            Cluster.Intercept = (_, message, _) => message is WatchRequest;
            Cluster.Nodes[0].Disconnect();
            await Client.DeleteAsync("k");
            await Client.PutAsync("other", "v");
            await Client.CompactAsync((await Client.DeleteAsync("other")).Revision);
            EndOutage();
        }
    }

    [Fact]
    public async Task After_an_outage_the_key_moves_to_a_new_lease_without_being_deleted()
    {
        _ = RunAsync("mine", Brief, Stop.Token);
        var before = await ExpectAsync("mine");
        await Log.ExpectAsync("Information Registered");

        BeginOutage();
        await Log.ExpectAsync("Warning RegistrationLost", "renewed");
        EndOutage();

        Assert.Equal(before.CreateRevision, (await ExpectAsync("mine", after: before)).CreateRevision);
        await Poll.UntilAsync(async () => await Client.GetLeaseAsync(before.Lease) is null);
    }

    [Fact]
    public async Task Of_two_processes_with_one_key_the_earlier_waits_for_the_later_to_end()
    {
        using var stopLater = new CancellationTokenSource();
        _ = RunAsync("earlier", Hour, Stop.Token);
        await ExpectAsync("earlier");
        var later = RunAsync("later", Hour, stopLater.Token);
        await Log.ExpectAsync("Warning RegistrationLost", "another process");
        // Longer than the pause between two puts.
        await Task.Delay(1200);
        Assert.Equal(2, (await ExpectAsync("later")).Version);

        await stopLater.CancelAsync();
        await later;
        await ExpectAsync("earlier");
    }

    [Fact]
    public async Task Bad_input_is_thrown_and_a_refusal_is_logged()
    {
        Assert.Throws<ArgumentOutOfRangeException>(() => new RegistrationOptions { TimeToLive = TimeSpan.Zero });
        await Assert.ThrowsAsync<ArgumentException>(() => Client.KeepRegisteredAsync("", "v"));

        var running = RunAsync(new string('v', Cluster.MaxValueBytes + 1), Hour, Stop.Token);
        await Log.ExpectAsync("Error RecipeInterrupted", "bytes");
        await Stop.CancelAsync();
        await running;
        Assert.Empty(await Client.ListLeasesAsync());
    }

    private Task RunAsync(string value, TimeSpan timeToLive, CancellationToken stop) =>
        Client.KeepRegisteredAsync("k", value, new() { TimeToLive = timeToLive }, Log, cancellationToken: stop);

    private async Task<KeyValue> ExpectAsync(string value, KeyValue? after = null) => (await Poll.UntilAsync(
        KeysAsync, keys => keys is [var key] && key.Text == value && key.Lease > (after?.Lease ?? 0)))[0];
}
