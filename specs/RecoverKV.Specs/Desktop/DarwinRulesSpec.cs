using System.Diagnostics;
using System.Net.Sockets;
using RecoverKV.Chaos;
using RecoverKV.Client;
using RecoverKV.Specs.EndToEnd;

namespace RecoverKV.Specs.Desktop;

/// <summary>Nodes and commands as processes, under the rules of <c>specs/macos/darwin.c</c>.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class DarwinRulesSpec : IAsyncLifetime
{
    private readonly Machine _machine = new();

    // The native ports of three nodes, then those of etcd's API, then those of the actor API.
    private readonly int _port = Ports.Next(9);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _machine.DisposeAsync();

    [ProgramFact("etcdctl", "apt-get install etcd-client gcc")]
    public async Task A_cluster_saves_transfers_and_restores_its_data()
    {
        await PrepareAsync();
        Process[] nodes = [Start(0), Start(1), Start(2)];
        await WaitForAllAsync();
        Assert.Contains("darwin.so", await File.ReadAllTextAsync($"/proc/{nodes[0].Id}/maps"));

        Assert.Contains($"is in use by pid {nodes[0].Id}", await _machine.RunAsync($$"""
            echo 'recoverkv { node = n0, members = ["n0@127.0.0.1:{{Ports.Next()}}"], data = "data/n0" }' > second.conf
            recoverkv node --config second.conf --check
            ! recoverkv node --config second.conf
            """));

        ResetConnections();
        await _machine.RunAsync($"""
            seq 200 | sed 's/.*/early-&\t&/' > early.tsv
            recoverkv load early.tsv
            recoverkv checkpoint
            recoverkv put late 1
            recoverkv dump expected.tsv
            recoverkv backup backup.rkv
            recoverkv verify backup.rkv
            etcdctl --endpoints 127.0.0.1:{_port + 3} snapshot save snapshot.db
            recoverkv verify snapshot.db
            """);
        Assert.Equal(201, File.ReadLines(_machine.Folder.File("expected.tsv")).Count());

        await KillAsync(nodes);
        nodes = [Start(0), Start(1), Start(2)];
        await AssertDataAsync();

        // A restored journal has no earlier entries, so a node without data needs a state transfer.
        await KillAsync(nodes);
        await _machine.RunAsync("""
            recoverkv rescue rescued data/n2 --nodes n0
            rm -r data
            recoverkv restore backup.rkv data --nodes n0,n1,n2
            rm -r data/n2
            """);
        nodes = [Start(0), Start(1), Start(2)];
        await WaitForAllAsync();
        await AssertDataAsync();
        Assert.Contains("StateTransferStarted", _machine.Log);
        Assert.DoesNotMatch("CheckpointFailed|StateTransferFailed|AcceptFailed|ERROR", _machine.Log);
    }

    private async Task PrepareAsync()
    {
        var library = _machine.Folder.File("darwin.so");
        await Commands.RunAsync(
            "cc", "-shared", "-fPIC", "-o", library, Path.Combine(Repository.Root, "specs", "macos", "darwin.c"));
        _machine.Variables["LD_PRELOAD"] = library;
        _machine.Variables["RECOVERKV_CONTACT"] = $"127.0.0.1:{_port}";
        for (var node = 0; node < 3; node++)
        {
            await File.WriteAllTextAsync(_machine.Folder.File($"{node}.conf"), $$"""
                recoverkv {
                  node = n{{node}}
                  members = ["n0@127.0.0.1:{{_port}}", "n1@127.0.0.1:{{_port + 1}}", "n2@127.0.0.1:{{_port + 2}}"]
                  data = "data/n{{node}}"
                  etcd { enabled = on, port = {{_port + 3 + node}} }
                  actors { enabled = on, port = {{_port + 6 + node}} }
                  log-level = INFO
                }
                """);
        }
    }

    private Process Start(int node) => _machine.Start($"node --config {node}.conf", _machine.Variables["LD_PRELOAD"]);

    private async Task WaitForAllAsync()
    {
        await using var client = await RecoverKvClient.ConnectAsync(
            $"127.0.0.1:{_port}", new() { Deadline = Poll.Limit });
        await Poll.UntilAsync(() => client.GetStatusAsync(), status => status.Nodes.Count(n => n.IsServing) == 3);
    }

    private static async Task KillAsync(Process[] nodes)
    {
        foreach (var node in nodes) node.Kill();
        await Task.WhenAll(nodes.Select(node => node.WaitForExitAsync()));
    }

    // The node cannot set options on those that are reset before it has accepted them.
    private void ResetConnections()
    {
        for (var i = 0; i < 30; i++)
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { LingerState = new(true, 0) };
            socket.Connect("127.0.0.1", _port + i % 3 * 3);
        }
    }

    private async Task AssertDataAsync() =>
        await _machine.RunAsync("rm -f found.tsv; recoverkv dump found.tsv --timeout 60; cmp expected.tsv found.tsv");
}
