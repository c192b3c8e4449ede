using Akka.Remote;
using RecoverKV.MultiNode.Specs.Harness;

namespace RecoverKV.MultiNode.Specs.Partitions;

/// <summary>A cut that swallows packets until both sides have given their connections up.</summary>
public sealed class LongCutSpec : MultiNodeSpec
{
    private TestCluster _cluster = null!;

    public override async Task InitializeAsync() => _cluster = await StartClusterAsync(3);

    [Fact]
    public async Task Nodes_whose_connections_ended_find_each_other_again()
    {
        var sequencer = await _cluster.SequencerAsync();
        var runs = _cluster.Nodes.Select(n => n.Run).ToArray();
        await using var load = Load.Start(_cluster);
        var ended = _cluster.Nodes.Select(ConnectionsEndedAsync).ToArray();
        await _cluster.IsolateAsync(sequencer);
        await Task.WhenAll(ended);
        await load.ProceedAsync(100);

        await _cluster.HealAsync();
        await _cluster.WaitUntilAsync("all nodes are ALIVE", s => _cluster.Nodes.All(s.IsAlive));
        await load.StopAsync();
        await _cluster.AssertAllEqualAsync();
        Assert.Equal(runs, _cluster.Nodes.Select(n => n.Run));
    }

    private async Task ConnectionsEndedAsync(TestNode node)
    {
        var probe = CreateTestProbe();
        node.System.EventStream.Subscribe(probe, typeof(DisassociatedEvent));
        await probe.FishForMessageAsync<DisassociatedEvent>(e => e.RemoteAddress.System == node.System.Name);
    }
}
