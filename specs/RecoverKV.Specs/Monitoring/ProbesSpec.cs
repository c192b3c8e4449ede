using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Monitoring;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Monitoring;

public sealed class ProbesSpec
{
    private const HttpStatusCode Unavailable = HttpStatusCode.ServiceUnavailable;
    private static readonly (HttpStatusCode, string) Ok = (HttpStatusCode.OK, "ok\n");

    [Fact]
    public async Task A_node_is_always_live_but_ready_only_with_a_quorum_and_says_why_not()
    {
        await using var node = await ProbedNode.OpenAsync(hasPeer: true);
        using var http = new HttpPort(node.HttpPortNumber);
        await NotReadyAsync("^the node is starting\n$");
        Assert.Equal((Unavailable, "the node is starting\n"), await http.GetAsync("/status"));
        var starting = await http.ScrapeAsync();
        Assert.Equal((1, 0, null), (starting["mode", "zombie"], starting["has_sequencer"], starting["keys"]));

        await node.StartAsync();
        await NotReadyAsync("^STARTING: .*waiting for b");

        await using (await node.StartPeerAsync()) await http.UntilReadyAsync();

        await NotReadyAsync("^READY: no quorum: b is not responding");

        async Task NotReadyAsync(string reason)
        {
            var (status, _) = await Poll.UntilAsync(
                () => http.GetAsync("/readyz"), response => Regex.IsMatch(response.Body, reason));
            Assert.Equal(Unavailable, status);
            Assert.Equal(Ok, await http.GetAsync("/livez"));
        }
    }

    [Fact]
    public async Task The_status_is_that_of_the_command_and_a_stuck_replica_is_not_live()
    {
        await using var node = await ProbedNode.OpenAsync();
        using var http = new HttpPort(node.HttpPortNumber);
        await node.StartAsync();
        await http.UntilReadyAsync();
        using var terminal = new TestTerminal();
        await TestedCli.RunAsync(["status", "--json", "--contact", $"127.0.0.1:{node.Port}"], terminal.Terminal);
        var printed = JsonNode.Parse(terminal.Output)!["nodes"]![0]!.AsObject();

        var served = JsonNode.Parse((await http.GetAsync("/status")).Body)!.AsObject();

        Assert.Equal([.. printed.Select(field => field.Key), "learners", "pool"], served.Select(field => field.Key));
        Assert.All(["id", "pid", "store", "memoryQuota"], f => Assert.Equal($"{printed[f]}", $"{served[f]}"));
        Assert.Equal(1, (int?)printed["connections"]);
        var manual = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs/operate/monitoring.md"));
        Assert.All(printed, field => Assert.Contains($"`{field.Key}`", manual, StringComparison.Ordinal));

        var release = new TaskCompletionSource();
        await node.BlockAsync(release.Task);
        var stuck = await Task.WhenAll(http.GetAsync("/livez"), http.GetAsync("/readyz"), http.GetAsync("/status"));
        release.SetResult();
        Assert.All(stuck, response => Assert.Equal((Unavailable, "the replica does not respond\n"), response));
        Assert.Equal(Ok, await http.GetAsync("/livez"));
    }

    [Theory]
    [InlineData(NodeMode.Alive, "b", 0, "a peer is unreachable", null)]
    [InlineData(NodeMode.Ready, null, 0, null, "READY: the node knows no sequencer")]
    [InlineData(NodeMode.Ready, "b", 0, null, "READY: no majority has confirmed the node")]
    [InlineData(NodeMode.Zombie, "b", 7, null, "ZOMBIE: the node is catching up, and lacks 7 writes")]
    [InlineData(NodeMode.Zombie, "b", 0, null, "ZOMBIE: the node is waiting to join the in-sync set")]
    [InlineData(NodeMode.Zombie, "b", 7, "its disk is full", "ZOMBIE: its disk is full")]
    public void Every_mode_but_ALIVE_has_a_reason(
        NodeMode mode, string? sequencer, long gap, string? reason, string? expected) => Assert.Equal(
        expected,
        Readiness.WhyNotReady(new NodeStatus(1, "a", "host", 1, 1, mode, 1, false, sequencer, 0, 0, gap, 0, reason)));
}
