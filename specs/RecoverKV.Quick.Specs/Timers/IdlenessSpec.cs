using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Client;
using RecoverKV.Specs.Protocol;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Timers;

/// <summary>A client or a replica must not slow its timer down while something depends on it.</summary>
public sealed class IdlenessSpec
{
    [Fact]
    public void An_idle_client_sends_a_read_at_once_after_earlier_reads_were_cancelled()
    {
        var client = new PipelineHarness();
        using var cancellation = new CancellationTokenSource();
        for (var i = 0; i < 8; i++) _ = client.Get($"k{i}", cancellation.Token);
        cancellation.Cancel();
        for (var sweeps = 0; sweeps < 10 && !client.Reads.IsIdle; sweeps++) client.Pass(Timing.Sweep);
        Assert.True(client.Reads.IsIdle);
        client.Sent.Clear();

        _ = client.Get("next");

        Assert.Single(client.SentReads);
    }

    [Fact]
    public async Task An_idle_client_sends_a_write_at_once_after_earlier_writes_were_rerouted()
    {
        var client = new PipelineHarness();
        await client.OpenSessionAsync();
        client.FillTheAir();
        Task[] rerouted = [client.Put("x"), client.Put("y")];
        for (var number = 2; number <= 4; number++) client.Answer(7, number, WriteStatus.Done);
        client.Map.Offer(PipelineHarness.View(2, "b"), null);
        for (var number = 5; number <= 6; number++) client.Answer(7, number, WriteStatus.Done);
        await Task.WhenAll(rerouted);
        for (var sweeps = 0; sweeps < 10 && !client.Writes.IsIdle; sweeps++) client.Pass(Timing.Sweep);
        Assert.True(client.Writes.IsIdle);
        client.Sent.Clear();

        _ = client.Put("next");

        Assert.Single(client.Requests);
    }

    [Theory]
    [InlineData(500, true)]
    [InlineData(1000, true)]
    [InlineData(10_000, false)]
    public void A_replica_is_settled_only_if_the_lease_of_its_view_is_as_long_as_its_own(int own, bool isSettled)
    {
        var kit = Roles.Follower(
            view: View1() with { Lease = TimeSpan.FromSeconds(1) },
            options: options => options with { Lease = TimeSpan.FromMilliseconds(own) });

        kit.Receive(1, Beat(1, kit.Now));

        Assert.Equal(isSettled, kit.Core.IsSettled(kit.Now));
    }
}
