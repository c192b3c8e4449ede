using System.Text.Json.Nodes;
using RecoverKV.Client;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Native;

namespace RecoverKV.Specs.Fronts;

/// <summary>Three processes that change from <c>read-mode = lease</c> to the default one at a time.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class ReadModeSpec : IAsyncLifetime
{
    private readonly SelfTestNode[] _nodes = [.. "abc".Select(n => new SelfTestNode(TestedProgram.Command, $"{n}"))];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_nodes.Select(node => node.DisposeAsync().AsTask()));

    [Fact]
    public async Task Status_shows_which_nodes_use_leases_and_when_the_cluster_takes_no_writes()
    {
        var settings = SelfTestNode.Members(_nodes) + ", tolerated-delay = 1s";
        await Task.WhenAll(_nodes.Select(node => node.StartAsync(settings + ", read-mode = lease")));
        Assert.Contains("read-mode = lease on a, b, c:", await HealthyStatusAsync());
        await _nodes[0].CreateSpaceAsync();
        await using var client = await _nodes[0].ConnectAsync();
        await using var team = await _nodes[0].ConnectAsync("team");

        foreach (var node in _nodes)
        {
            await node.StartAsync(settings);
            var status = await HealthyStatusAsync();
            if (node.Name == "c") Assert.DoesNotContain("read-mode", status);
            else Assert.Contains($"read-mode = lease on {(node.Name == "a" ? "b, c" : "c")}:", status);
            foreach (var space in new[] { client, team })
            {
                await space.PutAsync("k", node.Name);
                Assert.Equal(node.Name, (await space.GetAsync("k")).Text);
            }

            using var etcd = new EtcdClient(node.EtcdPort);
            await etcd.WaitUntilReadyAsync();
            var range = await etcd.RangeAsync(new() { Key = EtcdClient.B("k") });
            Assert.Equal(node.Name, Assert.Single(range.Kvs).Value.ToStringUtf8());
        }

        Assert.DoesNotContain("read-mode", await HealthyStatusAsync("--space", "team"));
        Assert.True((bool)JsonNode.Parse((await StatusAsync("--json")).Output)!["readsByMajority"]!);
        Assert.Equal(3, (await client.ListMembersAsync()).Members.Count);

        await Task.WhenAll(_nodes[1..].Select(node => node.KillAsync()));
        await Poll.UntilAsync(() => Task.FromResult(_nodes[0].Log), log => log.Contains("takes no writes: no quorum"));
        var (code, json, error) = await StatusAsync("--json");
        Assert.Equal((1, false), (code, (bool)JsonNode.Parse(json)!["takesWrites"]!));
        Assert.Contains("the cluster takes no writes", error);
    }

    private Task<CommandRun> StatusAsync(params string[] options) =>
        CommandRun.OfAsync(["status", "--contact", _nodes[0].Endpoint, .. options]);

    private async Task<string> HealthyStatusAsync(params string[] options) => (await Poll.UntilAsync(
        () => StatusAsync(options), run => run.Code == 0 && run.Output.Split("ALIVE").Length == 4)).Output;
}
