using Microsoft.AspNetCore.Http;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Monitoring;

namespace RecoverKV.Specs.Native;

/// <summary>Two native nodes and a managed one, through the rare paths of remoting, the pool and storage.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class MixedClusterSpec : IAsyncLifetime
{
    private readonly SelfTestNode _a = new(TestedProgram.Command, "a"), _b = new(TestedProgram.Command, "b");
    private readonly SelfTestNode _managed = new(TestedProgram.Managed, "c");
    private long _count;

    private SelfTestNode[] Nodes => [_a, _b, _managed];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(Nodes.Select(node => node.DisposeAsync().AsTask()));

    [NativeFact]
    public async Task They_form_a_cluster_that_outlasts_quarantine_downing_and_a_damaged_directory()
    {
        var members = SelfTestNode.Members(Nodes) + ", tolerated-delay = 1s";
        await Task.WhenAll(Nodes.Select(node => node.StartAsync(members)));
        await AssertWholeAsync();
        await _a.CreateSpaceAsync();
        await using var client = await _a.ConnectAsync();

        // Only the sequencer's node downs others, and only it is always connected to them.
        await client.MoveSequencerAsync(_a.Name);
        var uid = await _b.AskAsync("pool", "uid");
        await _a.AskAsync("pool", "down", $"akka.tcp://recoverkv-pool@{_b.Endpoint}");
        await UntilReplacedAsync(_b, "pool", uid);

        uid = await _b.AskAsync("node", "uid");
        await _a.AskAsync("node", "quarantine", $"akka.tcp://recoverkv@{_b.Endpoint}", uid);
        await UntilReplacedAsync(_b, "node", uid);

        await _a.KillAsync();
        foreach (var file in Directory.GetFiles(_a.Data, "journal.db*"))
            await File.WriteAllTextAsync(file, new string('x', 8192));
        await _a.StartAsync(members);
        await AssertWholeAsync();
        Assert.Contains("DataDirectoryQuarantined", _a.Log);
    }

    [NativeFact]
    public async Task A_native_node_finds_its_cluster_through_the_API_of_Kubernetes()
    {
        var port = Ports.Next();
        await using var api = OtlpSpec.Collector(port, isGrpc: false, http => http.Response.WriteAsync(
            """{"items": [{"metadata": {}, "status": {"phase": "Running", "podIP": "127.0.0.1"}}]}"""));
        await api.StartAsync();
        await _a.StartAsync();
        await using var client = await _a.ConnectAsync();

        await _b.StartAsync($$"""
            address = "{{_b.Endpoint}}"
            discovery { method = kubernetes-api, service = "app=kv", port = {{_a.Port}} }
            discovery.kubernetes { url = "http://127.0.0.1:{{port}}", namespace = test }
            """);

        await UntilAliveAsync(client, 2);
    }

    private async Task UntilReplacedAsync(SelfTestNode node, string system, string uid)
    {
        await Poll.UntilAsync(() => node.AskAsync(system, "uid"), now => now != uid && now != "no system");
        await AssertWholeAsync();
    }

    private async Task AssertWholeAsync()
    {
        await using var client = await _managed.ConnectAsync();
        Assert.Equal(++_count, await client.IncrementAsync("count"));
        await UntilAliveAsync(client, 3);
        foreach (var node in Nodes)
        {
            using var http = new HttpPort(node.HttpPort);
            await Poll.UntilAsync(
                () => http.GetAsync("/status"), r => r.Body.Split("\"isReachable\": true").Length == 4);
        }
    }

    private static async Task UntilAliveAsync(RecoverKvClient client, int count) => await Poll.UntilAsync(
        async () => (await client.GetStatusAsync()).Nodes,
        nodes => nodes.Count(node => node.Mode == NodeMode.Alive && node.Digest == nodes[0].Digest) == count);
}
