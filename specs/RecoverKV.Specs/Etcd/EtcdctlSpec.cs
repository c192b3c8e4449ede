using System.Diagnostics;

namespace RecoverKV.Specs.Etcd;

/// <summary>etcd's command-line client on three node processes.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class EtcdctlSpec
{
    // `expect TEXT FILE` waits for a background job's output. `stop` ends the jobs, as the end of a script does.
    // Most commands start their 5 s timeout before they read ETCDCTL_COMMAND_TIMEOUT, so it has to be an option.
    private const string Prelude = """
        exec 2>&1
        shopt -s expand_aliases; alias etcdctl='etcdctl --dial-timeout 30s --command-timeout 30s'
        expect() { until grep -qs "$1" "$2"; do sleep 0.05; done; }
        stop() { for job in $(jobs -p); do kill $job && wait $job || true; done 2> /dev/null; }
        trap stop EXIT
        """;

    // Each script comes with a pattern for its output. They run in this order on one cluster.
    private static readonly (string Script, string Expected)[] Keys =
    [
        ("etcdctl put a 1; etcdctl put b 2; etcdctl put a 3 --prev-kv", "^OK\nOK\nOK\na\n1\n$"),
        ("etcdctl get '' --prefix --order DESCEND", "^b\n2\na\n3\n$"),
        ("etcdctl get a --from-key --sort-by MODIFY --limit 1 --keys-only", "^b\n\n$"),
        ("etcdctl get a --rev 2 --consistency s --print-value-only", "^1\n$"),
        (@"printf 'value(""a"") = ""3""\n\nput c 4\nget c\n\n\n' | etcdctl txn", "^SUCCESS\n\nOK\n\nc\n4\n$"),
        (@"printf 'mod(""a"") < ""4""\n\ndel a\n\nget b\n\n' | etcdctl txn", "^FAILURE\n\nb\n2\n$"),
        ("etcdctl del b c --prev-kv", "^1\nb\n2\n$"),
    ];

    private static readonly (string Script, string Expected)[] History =
    [
        ("etcdctl watch a --rev 2 -- sh -c 'kill $PPID' || true", "^PUT\na\n1\n"),
        ("etcdctl watch b --prefix --rev 6 --prev-kv > out & expect '^$' out; cat out", "^DELETE\nb\n2\nb\n\n$"),
        ("""
            mkfifo in; etcdctl watch -i < in > out & exec 3> in
            echo 'watch c --rev 5' >&3; expect 4 out
            echo 'watch d --rev 7' >&3; etcdctl put d 5; expect 5 out
            until grep -q progress out; do echo progress >&3; sleep 0.1; done; cat out
            """, "^OK\nPUT\nc\n4\nPUT\nd\n5\n(progress notify: 7\n)+$"),
        ("etcdctl compaction 4; ! etcdctl get a --rev 2", "(?s)^compacted revision 4\n.*has been compacted\n$"),
        ("! etcdctl watch a --rev 2", "^watch was canceled .*required revision has been compacted"),
        ("""
            etcdctl put from/old 1; etcdctl watch to/ --prefix --rev 8 > out &
            etcdctl make-mirror --prefix from/ --dest-prefix to/ "${ETCDCTL_ENDPOINTS##*,}" > /dev/null &
            expect to/old out; etcdctl put from/new 2; etcdctl del from/old; expect DELETE out; etcdctl get to/ --prefix
            """, "^OK\nOK\n1\nto/new\n2\n$"),
    ];

    private static readonly (string Script, string Expected)[] Leases =
    [
        ("""
            id=$(etcdctl lease grant 60 | cut -d' ' -f2); etcdctl put l v --lease $id; etcdctl lease list
            etcdctl put l w --ignore-lease; etcdctl lease keep-alive --once $id; etcdctl lease timetolive --keys $id
            etcdctl lease revoke $id; etcdctl lease timetolive $id; etcdctl get l
            """, @"(?s)found 1 leases.*TTL\(60\).*remaining\(\d+s\), attached keys\(\[l\]\).*revoked.*expired\n$"),
        ("""
            id=$(etcdctl lease grant 6 | cut -d' ' -f2); etcdctl lease keep-alive $id > out & expect TTL out
            etcdctl lease revoke $id; wait; cat out
            """, @"^lease \w+ revoked\n(lease \w+ keepalived with TTL\(6\)\n)+lease \w+ expired or revoked.\n$"),
    ];

    private static readonly (string Script, string Expected)[] Concurrency =
    [
        ("etcdctl lock mutex printenv ETCD_LOCK_KEY; etcdctl get mutex --prefix", "^mutex/[0-9a-f]+\n$"),
        ("""
            etcdctl lock mutex > out & holder=$!; expect mutex/ out; etcdctl lock mutex echo second &
            until [ $(etcdctl get mutex/ --prefix | grep -c mutex/) = 2 ]; do sleep 0.05; done
            echo first; kill $holder; wait
            """, "^first\nsecond\n$"),
        ("""
            etcdctl elect vote one > first & leader=$!; expect one first; etcdctl elect -l vote > out & expect one out
            etcdctl elect vote two > second & kill $leader; expect two second; expect two out; cat out
            """, "^vote/.*\none\nvote/.*\ntwo\n$"),
    ];

    private static readonly (string Script, string Expected)[] Maintenance =
    [
        ("etcdctl member list", "^([0-9a-f]+, started, node\\d, http://.*, http://.*, false\n){3}$"),
        ("etcdctl endpoint health --cluster", "^(.* is healthy.*\n){3}$"),
        ("etcdctl endpoint status | grep -c ', 3.7.0, .*B, true, '", "^1\n$"),
        ("etcdctl endpoint hashkv --cluster --rev 4", @"^\S+, (\d+)\n\S+, \1\n\S+, \1\n$"),
        ("etcdctl alarm list; etcdctl alarm disarm", "^$"),
        ("etcdctl defrag --cluster", "^(Finished defragmenting .*\n){3}$"),
        ("""
            to=$(etcdctl endpoint status | grep -m1 'B, false, ' | cut -d' ' -f2); to=${to%,}
            etcdctl move-leader $to; etcdctl endpoint status | grep -c "$to, .*B, true, "
            """, "^Leadership transferred from .*\n1\n$"),
    ];

    [ProgramFact("etcdctl", "apt-get install etcd-client")]
    public async Task Etcdctl_works()
    {
        await using var cluster = await EtcdCluster.StartAsync();
        foreach (var (script, expected) in new[] { Keys, History, Leases, Concurrency, Maintenance }.SelectMany(s => s))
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

    internal static async Task<string> RunAsync(string endpoints, string script)
    {
        using var folder = new TemporaryFolder();
        var start = new ProcessStartInfo("timeout", ["120", "bash", "-ec", $"{Prelude}\n{script}"])
        {
            RedirectStandardOutput = true,
            WorkingDirectory = folder.Path,
            Environment = { ["ETCDCTL_API"] = "3", ["ETCDCTL_ENDPOINTS"] = endpoints },
        };
        using var shell = Process.Start(start)!;
        var output = await shell.StandardOutput.ReadToEndAsync();
        await shell.WaitForExitAsync();
        Assert.True(shell.ExitCode == 0, $"{script}: {output}");
        return output;
    }
}
