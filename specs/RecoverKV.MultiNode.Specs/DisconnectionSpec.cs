using RecoverKV.Client;
using RecoverKV.MultiNode.Specs.Harness;

namespace RecoverKV.MultiNode.Specs;

/// <summary>R1, R8: the end of connections, with real sockets.</summary>
public sealed class DisconnectionSpec : MultiNodeSpec
{
    // No spec waits this long, so only events can cause a view change.
    private const string NoTimeouts = """
        recoverkv { lease = 30m, silence-limit = 30m, drop-after = 30m, election-rank-delay = 30m, read-lease = 100ms }
        akka.remote.transport-failure-detector.acceptable-heartbeat-pause = 30m
        # The throttler would hide the end of a connection from Akka.Remote.
        akka.remote.dot-netty.tcp.applied-adapters = []
        """;

    [Theory]
    [InlineData(true, false, "lease")]
    [InlineData(true, true, "majority")]
    [InlineData(false, true, "lease")]
    [InlineData(false, false, "majority")]
    public async Task Calls_outlast_a_crash_without_any_timeout(bool ofSequencer, bool tls, string mode)
    {
        var cluster = await StartClusterAsync(3, $"{NoTimeouts}\nrecoverkv.read-mode = {mode}", tls);
        await using var client = await RecoverKvClient.ConnectAsync(
            cluster.Endpoints, new() { Tls = cluster.Tls?.Client, Deadline = TestCluster.Timeout });
        for (var round = 0; round < 2; round++)
        {
            await UntilConnectedAsync(cluster);
            var sequencer = await cluster.SequencerAsync();
            var victim = ofSequencer ? sequencer : cluster.Nodes.First(node => node != sequencer);
            await cluster.ReadAsync(victim, "k");

            await victim.CrashAsync();

            await client.PutAsync("k", $"{round}");
            Assert.Equal($"{round}", (await client.GetAsync("k")).Text);
            await cluster.StartAsync(victim);
            await cluster.WaitUntilHealedAsync();
        }
    }

    [Fact]
    public async Task A_node_announces_the_next_view_to_a_client_that_it_has_just_heard()
    {
        var cluster = await StartClusterAsync(3, NoTimeouts);
        var sequencer = await cluster.SequencerAsync();
        var follower = cluster.Nodes.First(node => node != sequencer);
        var (connected, resumed) = (new TaskCompletionSource(), follower.Run!.Network.Membership.Resumption);
        var announced = cluster.Client.AnnouncementAsync(follower, connected);
        await connected.Task.WaitAsync(TestCluster.Timeout);

        await sequencer.CrashAsync();

        Assert.Equal((await cluster.SequencerAsync()).Name, (await announced)?.Sequencer);
        Assert.True(resumed.IsCompleted);
    }

    [Fact]
    public async Task The_bad_link_of_one_member_deposes_nobody()
    {
        // R8: a member that fails repeatedly returns only after ten times silence-limit.
        var (cluster, relays) = await StartBehindRelaysAsync("recoverkv { silence-limit = 2s, drop-after = 2s }");
        var sequencer = await cluster.SequencerAsync();
        var member = cluster.Nodes.First(node => node != sequencer);
        await using var load = Load.Start(cluster, writers: 1);

        for (var round = 0; round < 3; round++)
        {
            Assert.True(relays[sequencer].Reset(member.Name) & relays[member].Reset(sequencer.Name));
            await load.ProceedAsync(20);
            await UntilConnectedAsync(cluster);
            Assert.Equal(sequencer, await cluster.SequencerAsync());
        }

        await load.StopAsync();
        await cluster.AssertAllEqualAsync();
        Assert.Contains(MemoryLogger.Lines(member.Log), line => line.Contains("is disconnected from its sequencer"));
    }

    [Fact]
    public async Task Connections_that_are_reset_every_second_cause_no_stream_of_elections()
    {
        var (cluster, relays) = await StartBehindRelaysAsync();
        await using var load = Load.Start(cluster, writers: 1);
        var epochs = new List<long>();

        for (var round = 0; round < 8; round++)
        {
            Assert.All(relays.Values, relay => Assert.True(relay.Reset()));
            await Task.WhenAll(Task.Delay(TimeSpan.FromSeconds(1)), load.ProceedAsync(20));
            await UntilConnectedAsync(cluster);
            epochs.Add((await cluster.StatusesAsync()).Values.Max(status => status.Epoch));
        }

        // The first reset cannot be told from a crash.
        if (epochs[^1] != epochs[2]) throw await cluster.FailureAsync($"The epochs were {string.Join(' ', epochs)}");
        await load.StopAsync();
        await cluster.AssertAllEqualAsync();
    }

    private static Task UntilConnectedAsync(TestCluster cluster) => cluster.ExpectAsync(
        "all members are connected to each other",
        () => Task.FromResult(cluster.Nodes.All(node => cluster.Nodes.All(
            peer => peer == node || node.Run!.Network.LinksWith(peer.Name) == (true, true)))));

    private async Task<(TestCluster, Dictionary<TestNode, Relay>)> StartBehindRelaysAsync(string settings = "")
    {
        var cluster = StopAfterwards(TestCluster.Of(["first", "second", "third"], $"{NoTimeouts}\n{settings}"));
        var relays = cluster.Nodes.ToDictionary(node => node, node => StopAfterwards(new Relay(node.Port)));
        var members = string.Join(", ", cluster.Nodes.Select(node => $"\"{node.Name}@{relays[node].Endpoint}\""));
        foreach (var node in cluster.Nodes)
            await node.StartAsync($"recoverkv {{ members = [{members}], bind.port = {node.Port} }}");
        await cluster.WaitUntilHealedAsync();
        await UntilConnectedAsync(cluster);
        return (cluster, relays);
    }
}
