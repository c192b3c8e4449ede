using System.Diagnostics;
using RecoverKV.Host.Etcd.Api;
using static RecoverKV.Specs.Etcd.EtcdClient;

namespace RecoverKV.Specs.Etcd;

/// <summary>etcd's API on three node processes.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class EtcdClusterSpec
{
    [LinuxFact]
    public async Task Clients_of_another_node_see_no_error_and_no_repetition_when_the_sequencer_is_killed()
    {
        await using var cluster = await EtcdCluster.StartAsync();
        var sequencer = await cluster.SequencerAsync();
        using var etcd = new EtcdClient(cluster.Ports[(sequencer + 1) % 3]);
        using var watch = etcd.Stream<WatchResponse>("etcdserverpb.Watch/Watch");
        await watch.AskAsync(new WatchRequest { CreateRequest = new() { Key = B("k") } });

        var (puts, stopAt) = (0, int.MaxValue);
        var writers = Task.WhenAll(Enumerable.Range(0, 16).Select(async _ =>
        {
            while (Volatile.Read(ref puts) < Volatile.Read(ref stopAt))
            {
                var revision = await etcd.PutAsync("k");
                Interlocked.Increment(ref puts);
                Assert.True((await etcd.RangeAsync(new() { Key = B("k") })).Kvs[0].ModRevision >= revision);
            }
        }));
        List<long> versions = [.. (await watch.NextAsync()).Events.Select(e => e.Kv.Version)];
        await cluster.KillAsync(sequencer);
        Volatile.Write(ref stopAt, Volatile.Read(ref puts) + 500);
        await writers;

        Assert.Equal(puts, (await etcd.RangeAsync(new() { Key = B("k") })).Kvs[0].Version);
        while (versions.Count < puts) versions.AddRange((await watch.NextAsync()).Events.Select(e => e.Kv.Version));
        Assert.Equal(Enumerable.Range(1, puts).Select(version => (long)version), versions);
    }

    [ProgramFact("etcdctl", "apt-get install etcd-client")]
    public async Task Etcdctl_works()
    {
        await using var cluster = await EtcdCluster.StartAsync();
        foreach (var (script, expected) in new[]
        {
            ("etcdctl put a 1; etcdctl put b 2; etcdctl put a 3 --prev-kv", "^OK\nOK\nOK\na\n1\n$"),
            ("etcdctl get '' --prefix --order DESCEND", "^b\n2\na\n3\n$"),
            ("etcdctl get a --rev 2 --consistency s --print-value-only", "^1\n$"),
            (@"printf 'value(""a"") = ""3""\n\nput c 4\nget c\n\n\n' | etcdctl txn", "^SUCCESS\n\nOK\n\nc\n4\n$"),
            ("etcdctl del b c --prev-kv", "^1\nb\n2\n$"),
            ("etcdctl watch a --rev 2 -- sh -c 'kill $PPID' || true", "^PUT\na\n1\n"),
            ("etcdctl compaction 4; etcdctl get a --rev 2 || true", "required revision has been compacted\n$"),
            ("id=$(etcdctl lease grant 60 | cut -d' ' -f2); etcdctl put l v --lease $id; etcdctl lease list; "
                + "etcdctl lease keep-alive --once $id; etcdctl lease timetolive --keys $id; etcdctl lease revoke $id; "
                + "etcdctl lease timetolive $id; etcdctl get l",
                @"(?s)found 1 leases.*TTL\(60\).*remaining\(\d+s\), attached keys\(\[l\]\).*revoked.*expired\n$"),
            ("etcdctl lock mutex echo held", "^held\n$"),
            ("etcdctl elect vote me > /dev/null & p=$!; timeout 3 etcdctl elect -l vote || kill $p", "^vote/.*\nme\n"),
            ("etcdctl member list", "^([0-9a-f]+, started, node\\d, http://.*, http://.*, false\n){3}$"),
            ("etcdctl endpoint health --cluster", "^(.* is healthy.*\n){3}$"),
            ("etcdctl endpoint status | grep -c ', 3.6.0, .*B, true, '", "^1\n$"),
            ("etcdctl endpoint hashkv --rev 4 | cut -d' ' -f2 | uniq | wc -l", "^1\n$"),
            ("etcdctl alarm list; etcdctl alarm disarm; etcdctl defrag", "^(Finished defragmenting .*\n){3}$"),
        })
            Assert.Matches(expected, await RunAsync(cluster.Endpoints, script));
    }

    [ProgramFact("etcdctl", "apt-get install etcd-client")]
    public async Task With_tls_only_clients_with_a_certificate_are_served()
    {
        await using var cluster = await EtcdCluster.StartAsync("--tls");
        var endpoint = $"https://127.0.0.1:{cluster.Ports[0]}";
        var tls = Path.Combine(cluster.Folder, "data", "tls");
        var anonymous = $"etcdctl --cacert '{tls}/authority.pem'";
        var certified = $"{anonymous} --cert '{tls}/client.pem' --key '{tls}/client.key'";

        await RunAsync(endpoint, $"{certified} put k certified");
        await RunAsync(endpoint, $"! {anonymous} --command-timeout 1s put k anonymous");
        await RunAsync($"http://127.0.0.1:{cluster.Ports[0]}", "! etcdctl --command-timeout 1s put k plain");

        Assert.Equal("k\ncertified\n", await RunAsync(endpoint, $"{certified} get k"));
        Assert.Matches("^(https://.*\n){3}$", await RunAsync(endpoint, $"{certified} endpoint status --cluster"));
    }

    private static async Task<string> RunAsync(string endpoints, string script)
    {
        var start = new ProcessStartInfo("timeout", ["60", "bash", "-ec", $"exec 2>&1; {script}"])
        {
            RedirectStandardOutput = true,
            Environment = { ["ETCDCTL_API"] = "3", ["ETCDCTL_ENDPOINTS"] = endpoints },
        };
        using var shell = Process.Start(start)!;
        var output = await shell.StandardOutput.ReadToEndAsync();
        await shell.WaitForExitAsync();
        Assert.True(shell.ExitCode == 0, $"{script}: {output}");
        return output;
    }
}
