using System.Diagnostics;
using Microsoft.Extensions.Logging.Abstractions;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Certificates;
using RecoverKV.Server;
using RecoverKV.Specs;

namespace RecoverKV.MultiNode.Specs.Applications;

/// <summary>A node in an application whose thread pool runs nothing, beside two healthy nodes.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class StarvedNodeSpec
{
    [Fact]
    public async Task The_sequencer_keeps_its_role_its_leases_and_its_key_space_and_takes_new_connections()
    {
        using var folder = new TemporaryFolder();
        var files = CertificateFolder.Open(folder.File("tls"));
        foreach (var node in "abc") files.MakeNode($"{node}", [], days: 1);
        files.MakeClient("app", days: 1);
        var tls = new TlsOptions
        {
            Authority = files.Authority,
            Certificate = files.Certificate("app"),
            Key = files.Key("app"),
        };
        var options = new RecoverKvClientOptions { Tls = tls, ConnectTimeout = Poll.Limit, Deadline = Poll.Limit };
        var port = Ports.Next(3);
        using var a = new Application("starved", Hocon("a"), tls.Authority, tls.Certificate, tls.Key);
        await a.LineAsync("started");
        await using RecoverKvServer b = await StartAsync("b"), c = await StartAsync("c");
        await using var client = await RecoverKvClient.ConnectAsync(b.Endpoint, options);
        await Poll.UntilAsync(async () => (await client.ListPoolNodesAsync()).Count == 3);
        await client.CreateSpaceAsync("team");
        await using var team = await RecoverKvClient.ConnectAsync(b.Endpoint, options with { Space = "team" });
        await InSyncAsync(team);
        await client.MoveSequencerAsync("a");

        a.Send("starve");
        await a.LineAsync("starved");
        // Large values make the space open further connections, and both spaces write checkpoints.
        for (var clock = Stopwatch.StartNew(); clock.Elapsed.TotalSeconds < 15; await Task.Delay(200))
            await Task.WhenAll(client.PutAsync("large", new byte[500_000]), team.PutAsync("large", new byte[100_000]));
        await c.StopAsync();
        await using var again = await StartAsync("c");

        await InSyncAsync(team);
        Assert.Equal("a", (await InSyncAsync(client)).Single(node => node.IsSequencer).Node);
        Assert.Single((await client.RangeAsync(KeyRange.Prefix("locks/job/"))).Items);
        await Task.WhenAll(Enumerable.Range(0, 60).Select(_ => client.GetAsync("large")));
        a.Send("cached");
        Assert.Equal("lost=False", await a.LineAsync("cached"));

        Task<RecoverKvServer> StartAsync(string node) =>
            RecoverKvServer.StartAsync(Hocon(node), NullLoggerFactory.Instance);

        // The long times keep a busy machine from moving the sequencer. The pool is exhausted for much longer.
        string Hocon(string node) => $$"""
            recoverkv {
              node = {{node}}, data = "{{folder.File(node)}}", tolerated-delay = 3s, lease = 3s
              members = ["a@localhost:{{port}}", "b@localhost:{{port + 1}}", "c@localhost:{{port + 2}}"]
              tls { mode = on, authority = "{{files.Authority}}" }
              tls { certificate = "{{files.Certificate(node)}}", key = "{{files.Key(node)}}" }
            }
            """.Replace('\\', '/');
    }

    private static Task<IReadOnlyList<NodeStatus>> InSyncAsync(RecoverKvClient client) => Poll.UntilAsync(
        async () => (await client.GetStatusAsync()).Nodes,
        nodes => nodes.Count == 3 && nodes.All(node => node.Mode == NodeMode.Alive));
}
