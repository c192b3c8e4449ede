using RecoverKV.Client;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Etcd.Migration;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.EndToEnd;

/// <summary>What an operator does with a cluster of processes that has the default settings.</summary>
[Collection(nameof(DefaultCluster))]
[Trait(Tier.Name, Tier.Slow)]
public sealed class OperationsSpec(DefaultCluster cluster)
{
    private readonly RecoverKvClient _client = cluster.Client;

    [LinuxFact]
    public async Task Each_write_takes_effect_once_although_the_sequencer_is_killed()
    {
        var status = await Poll.UntilAsync(() => _client.GetStatusAsync(), s => s.Nodes.Any(n => n.IsSequencer));
        var victim = status.Nodes.First(node => node.IsSequencer).ProcessId;
        Assert.True(victim > 0);
        var count = await _client.IncrementAsync("counter");

        var failOver = KillAsync();
        while (!failOver.IsCompleted) Assert.Equal(++count, await _client.IncrementAsync("counter"));

        await failOver;
        Assert.Equal($"{count}\n", await cluster.Machine.RunAsync("recoverkv get counter"));

        async Task KillAsync()
        {
            await StartedProgram.SignalAsync("KILL", victim);
            await Poll.UntilAsync(
                () => _client.GetStatusAsync(), s => s.Nodes.All(n => n.IsServing && n.ProcessId != victim));
        }
    }

    [ProgramFact("curl", "apt-get install curl")]
    public async Task A_key_space_is_isolated_moves_and_is_served_by_every_node()
    {
        var port = Ports.Next(3);
        await cluster.Machine.RunAsync($"""
            recoverkv space create team --quota 16MiB --replicas 1 --etcd-port {port}
            recoverkv put tenant kept --space team
            """);
        var from = Assert.Single((await _client.GetSpaceAsync("team")).Replicas).Node;

        await cluster.Machine.RunAsync($"recoverkv space move team {from}");

        Assert.NotEqual(from, Assert.Single((await _client.GetSpaceAsync("team")).Replicas).Node);
        Assert.False((await _client.GetAsync("tenant")).Exists);
        for (var i = 0; i < 3; i++)
        {
            using var etcd = new EtcdClient(port + i);
            await etcd.WaitUntilReadyAsync();
            var found = await etcd.RangeAsync(new() { Key = EtcdClient.B("tenant") });
            Assert.Equal("kept", Assert.Single(found.Kvs).Value.ToStringUtf8());
            Assert.Contains("\"key\"", await cluster.Machine.RunAsync(
                $$"""curl -sS --noproxy '*' 127.0.0.1:{{port + i}}/v3/lock/lock -d '{"name": "AAA{{i}}"}'"""));
        }
    }

    [LinuxFact]
    public async Task A_backup_becomes_a_cluster_with_the_same_keys()
    {
        await Task.WhenAll(Enumerable.Range(0, 500).Select(i => _client.PutAsync($"saved/{i}", $"{i}")));
        var dump = await cluster.Machine.RunAsync(
            "(recoverkv backup saved.rkv --space default; recoverkv dump saved.tsv --prefix saved/) > /dev/null 2>&1; "
            + "cat saved.tsv");

        Assert.Equal(500, dump.Count('\n'));
        Assert.Equal(dump, await DumpOfNewClusterAsync($"restore '{cluster.Machine.Folder.File("saved.rkv")}'"));
    }

    [ProgramFact("etcd", SourceEtcd.Remedy)]
    public async Task An_import_from_etcd_becomes_a_cluster_with_its_keys()
    {
        using var etcd = await SourceEtcd.StartAsync();
        await etcd.Client.TxnAsync(EtcdClient.PutOp("saved/a", "1"), EtcdClient.PutOp("saved/b", "2"));

        Assert.Equal("saved/a\t1\nsaved/b\t2\n", await DumpOfNewClusterAsync($"import --etcd {etcd.Url}"));
    }

    private static async Task<string> DumpOfNewClusterAsync(string command)
    {
        await using var machine = new Machine();
        var port = Ports.Next();
        await machine.RunAsync($"recoverkv {command} data --nodes node1");
        machine.Start($"up --nodes 1 --port {port}");
        await machine.RunAsync($"recoverkv dump new.tsv --prefix saved/ --contact 127.0.0.1:{port} --timeout 60");
        return await File.ReadAllTextAsync(machine.Folder.File("new.tsv"));
    }
}
