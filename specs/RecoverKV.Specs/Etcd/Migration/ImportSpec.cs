using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Google.Protobuf;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Host;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Server.Importing;
using RecoverKV.Specs.Host;
using static RecoverKV.Specs.Etcd.EtcdClient;
using CommandRun = RecoverKV.Specs.Host.CommandRun;

namespace RecoverKV.Specs.Etcd.Migration;

/// <summary><c>recoverkv import</c> from a real etcd.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class ImportSpec : IDisposable
{
    private const string Copying = "recoverkv: copying", Comparing = "recoverkv: comparing";

    private readonly TemporaryFolder _folder = new();

    // Runs when the command prints a line with this start. The command waits for it.
    private (string Line, Func<Task> Action)? _meanwhile;

    private string Target => _folder.File("new");

    public void Dispose() => _folder.Dispose();

    [ProgramFact("etcd", SourceEtcd.Remedy)]
    public async Task Keys_keep_their_revisions_and_leases_and_the_cluster_continues_above_etcd()
    {
        using var etcd = await SourceEtcd.StartAsync();
        var lease = await etcd.Client.GrantAsync(600);
        var unused = await etcd.Client.GrantAsync(77);
        foreach (var keys in Enumerable.Range(0, 3000).Chunk(100))
            await etcd.Client.TxnAsync(keys.Select(i => PutOp($"k/{i}", $"{i}")));
        await etcd.Client.PutAsync("k/7", "second version");
        await etcd.Client.PutAsync("large", new string('v', 1536 * 1024 - 100));
        await etcd.Client.PutAsync(new string('l', 64 * 1024));
        await PutAsync(etcd, new() { Key = ByteString.CopyFrom(0) });
        await PutAsync(etcd, new() { Key = ByteString.CopyFrom(255, 255), Value = B("\0"), Lease = lease });
        await etcd.Client.TxnAsync(new RequestOp { RequestDeleteRange = new() { Key = B("k/8") } });
        var expected = await DirectoryNode.AllAsync(etcd.Client);
        var revision = expected.Header.Revision;

        var run = await ImportAsync(etcd.Url, "--json");

        Assert.True(run.Code == 0, run.Error);
        Assert.DoesNotContain("warning", run.Error, StringComparison.Ordinal);
        var json = JsonElement.Parse(run.Output);
        Assert.Equal(revision + 1, json.GetProperty("revision").GetInt64());
        Assert.Equal(
            $$"""{"endpoint":"{{etcd.Url}}","keys":3003,"leases":2,"revision":{{revision}},"changed":false}""",
            json.GetProperty("source").GetRawText());
        Assert.Equal(["a"], Directory.GetFileSystemEntries(Target).Select(Path.GetFileName));

        await using var node = await DirectoryNode.StartAsync(Target);
        Assert.Equal(expected.Kvs, (await DirectoryNode.AllAsync(node.Client)).Kvs);
        Assert.Equal((600, 77), (await GrantedAsync(node, lease), await GrantedAsync(node, unused)));
        Assert.True(await IsCompactedAsync(node, revision));
        using var watch = node.Client.Stream<WatchResponse>("etcdserverpb.Watch/Watch");
        await watch.AskAsync(
            new WatchRequest { CreateRequest = new() { Key = B("k/7"), StartRevision = revision + 1 } });
        Assert.Equal(revision + 2, await node.Client.PutAsync("k/7"));
        Assert.Equal(3, Assert.Single((await watch.NextAsync()).Events).Kv.Version);
        await RevokeAsync(node.Client, lease);
        Assert.Equal(3002, (await DirectoryNode.AllAsync(node.Client)).Count);
    }

    [ProgramFact("etcd", SourceEtcd.Remedy)]
    public async Task Changes_during_the_copy_are_left_out_and_a_lease_that_ends_meanwhile_takes_its_keys_along()
    {
        using var etcd = await SourceEtcd.StartAsync();
        var ending = await etcd.Client.GrantAsync(600);
        await etcd.Client.CallAsync<LeaseGrantResponse>(
            "etcdserverpb.Lease/LeaseGrant", new LeaseGrantRequest { ID = -5, TTL = 500 });
        await PutAsync(etcd, new() { Key = B("ending"), Lease = ending });
        await PutAsync(etcd, new() { Key = B("negative"), Lease = -5 });
        long latest = 0;
        async Task ChangeAsync()
        {
            await RevokeAsync(etcd.Client, ending);
            latest = await etcd.Client.PutAsync("later");
        }

        _meanwhile = (Copying, ChangeAsync);

        var run = await ImportAsync(etcd.Url);

        Assert.Matches(": 2 keys and 2 leases of .* at revision 3, verified\n", run.Output);
        Assert.Matches("(?s)went on to revision 5.*1 of the leases expired.*cannot use the lease id -5", run.Error);
        await using var node = await DirectoryNode.StartAsync(Target);
        Assert.True(await IsCompactedAsync(node, latest + 1));
        await Poll.UntilAsync(() => GrantedAsync(node, ending), ttl => ttl <= 0, TimeSpan.FromSeconds(30));
        var left = Assert.Single((await DirectoryNode.AllAsync(node.Client)).Kvs);
        Assert.Equal((B("negative"), 500), (left.Key, await GrantedAsync(node, left.Lease)));
    }

    [ProgramFact("etcd", SourceEtcd.Remedy)]
    public async Task A_compaction_a_wrong_copy_or_an_impossible_key_fails_and_leaves_nothing()
    {
        using var etcd = await SourceEtcd.StartAsync();
        await etcd.Client.PutAsync("k");
        foreach (var phase in new[] { Copying, Comparing })
        {
            _meanwhile = (phase, CompactAsync);
            await AssertFailsAsync(3, "etcd compacted the revision that was being copied", etcd.Url);
        }

        _meanwhile = (Comparing, () => AlterAsync(record => [record with { Value = "w"u8.ToArray() }]));
        await AssertFailsAsync(3, "verification .* the key \"k\" differs", etcd.Url);
        _meanwhile = (Comparing, () => AlterAsync(r => [r with { Fields = r.Fields with { Version = 9 } }]));
        await AssertFailsAsync(3, "verification .* the key \"k\" differs", etcd.Url);
        _meanwhile = (Comparing, () => AlterAsync(record => [record, record with { Key = "z"u8.ToArray() }]));
        await AssertFailsAsync(3, "verification .* etcd does not have the key \"z\"", etcd.Url);

        _meanwhile = null;
        await etcd.Client.PutAsync(new string('l', 64 * 1024 + 1));
        await AssertFailsAsync(3, "has 65537 bytes, and no setting allows more than 65536", etcd.Url);
        await etcd.Client.PutAsync("\0grpc-\u001b[2J");
        await AssertFailsAsync(3, @"the key ""\\x00grpc-\\x1b\[2J"" has a prefix that .* reserves", etcd.Url);

        async Task CompactAsync() => await etcd.Client.CallAsync<CompactionResponse>(
            "etcdserverpb.KV/Compact", new CompactionRequest { Revision = await etcd.Client.PutAsync("k") });
    }

    [ProgramFact("etcd", SourceEtcd.Remedy)]
    public async Task A_value_above_the_limit_needs_the_settings_that_the_nodes_will_have()
    {
        using var etcd = await SourceEtcd.StartAsync("--max-request-bytes", "8000000");
        await etcd.Client.PutAsync("large", new string('v', 5_000_000));
        await AssertFailsAsync(3, "the value of \"large\" has 5000000 bytes.*--set recoverkv.limits.value=", etcd.Url);
        await AssertFailsAsync(3, "the key \"large\" has 5 bytes", etcd.Url, "--set", "recoverkv.limits.key=4B");

        var run = await ImportAsync(
            etcd.Url, "--set", "recoverkv.limits.value=5MiB", "--set", "recoverkv.frame-size=16MiB",
            "--bump-revision", "1000");

        Assert.EndsWith("continues from revision 1003\n", run.Output, StringComparison.Ordinal);
        await using var node = await DirectoryNode.StartAsync(Target, "limits.value = 5MiB, frame-size = 16MiB");
        Assert.Equal(5_000_000, Assert.Single((await DirectoryNode.AllAsync(node.Client)).Kvs).Value.Length);
    }

    [ProgramFact("etcd", SourceEtcd.Remedy)]
    public async Task An_empty_etcd_is_imported_but_never_over_existing_data()
    {
        using var etcd = await SourceEtcd.StartAsync();
        var second = (Code: 0, Output: "", Error: "");
        _meanwhile = (Copying, async () => second = await ImportAsync(etcd.Url));

        // etcd without users accepts any.
        Assert.Equal(0, (await ImportAsync(etcd.Url["http://".Length..], Login("nobody", "x"))).Code);

        Assert.Matches("another import is writing to", second.Error);
        var again = await ImportAsync(etcd.Url);
        Assert.Equal(3, again.Code);
        Assert.Matches("^recoverkv: the import failed: .* already contains data.*\n$", again.Error);
        await using var node = await DirectoryNode.StartAsync(Target);
        Assert.Equal(3, await node.Client.PutAsync("k"));
    }

    [ProgramFact("etcd", SourceEtcd.Remedy)]
    public async Task It_logs_in_and_does_so_again_when_its_token_is_no_longer_valid()
    {
        using var etcd = await SourceEtcd.StartAsync("--bcrypt-cost", "4");
        await etcd.Client.PutAsync("k");
        foreach (var command in new[] { "user add root:a:b", "user add guest:g", "auth enable" })
            await SourceEtcd.EtcdctlAsync(etcd.Url, command.Split(' '));
        await AssertFailsAsync(3, "user name is empty; give a user with --user", etcd.Url);
        await AssertFailsAsync(3, "authentication failed", etcd.Url, Login("root", "wrong"));
        await AssertFailsAsync(3, "permission denied; the user must", etcd.Url, Login("guest", "g"));

        async Task InvalidateTokensAsync()
        {
            await SourceEtcd.EtcdctlAsync(etcd.Url, "--user", "root:a:b", "auth", "disable");
            await SourceEtcd.EtcdctlAsync(etcd.Url, "auth", "enable");
        }

        _meanwhile = (Comparing, InvalidateTokensAsync);
        var run = await ImportAsync(etcd.Url, Login("root", "a:b"));

        Assert.True(run.Code == 0, run.Error);
    }

    [ProgramFact("etcd", SourceEtcd.Remedy)]
    public async Task Roles_and_users_keep_their_rights_and_need_new_passwords()
    {
        using var etcd = await SourceEtcd.StartAsync("--bcrypt-cost", "4");
        string[] commands =
        [
            "role add shop", "role grant-permission shop readwrite shop/ --prefix",
            "role grant-permission shop read a c", "role grant-permission shop write one",
            "role add all", "role grant-permission all read \u0001 --from-key", "user add root:r", "user add app:old",
            "user grant-role app shop", "user grant-role app all", "auth enable",
        ];
        foreach (var command in commands) await SourceEtcd.EtcdctlAsync(etcd.Url, command.Split(' '));

        var run = await ImportAsync(etcd.Url, Login("root", "r"));

        Assert.Matches("(?s)is enabled.* 3 roles and 2 users\n.*need a password.*:\n  app\n$", run.Output);
        await using var node = await DirectoryNode.StartAsync(Target);
        Assert.Equal(ExitCode.Denied, (await RunAsync("", "get shop/k")).Code);
        Assert.Equal(0, (await RunAsync("r", "auth disable --user root --password-file -")).Code);
        await SourceEtcd.EtcdctlAsync(etcd.Url, "--user", "root:r", "auth", "disable");
        foreach (var role in new[] { "shop", "all", "root" })
            Assert.Equal(await PermissionsAsync(etcd.Client, role), await PermissionsAsync(node.Client, role));

        Assert.Equal(0, (await RunAsync("new", "user passwd app")).Code);
        await SourceEtcd.EtcdctlAsync(node.Url, "auth", "enable");
        Assert.Equal(0, (await RunAsync("new", "put shop/k v --user app --password-file -")).Code);
        Assert.Equal(ExitCode.Denied, (await RunAsync("new", "put b v --user app --password-file -")).Code);
        Assert.Equal(ExitCode.Denied, (await RunAsync("old", "get shop/k --user app --password-file -")).Code);

        Task<CommandRun> RunAsync(string password, string line) =>
            CommandRun.OfAsync([.. line.Split(' '), "--contact", $"127.0.0.1:{node.Settings.Self.Port}"], password);

        static async Task<string> PermissionsAsync(EtcdClient client, string role) =>
            $"{(await client.CallAsync<AuthRoleGetResponse>(
                "etcdserverpb.Auth/RoleGet", new AuthRoleGetRequest { Role = role })).Perm}";
    }

    [ProgramFact("etcd", SourceEtcd.Remedy)]
    public async Task A_user_who_is_not_root_imports_the_keys_into_a_cluster_that_only_its_operator_can_open()
    {
        using var etcd = await SourceEtcd.StartAsync("--bcrypt-cost", "4");
        string[] commands =
        [
            "role add all", "role grant-permission all read  --prefix", "user add root:r", "user add reader:p",
            "user grant-role reader all", "auth enable",
        ];
        foreach (var command in commands) await SourceEtcd.EtcdctlAsync(etcd.Url, command.Split(' '));
        await AssertFailsAsync(3, "failed.*; the password ends with a space", etcd.Url, Login("reader", "p "));

        var run = await ImportAsync(etcd.Url, [.. Login("reader", "p"), "--json"]);

        Assert.True(run.Code == 0, run.Error);
        Assert.Contains("not copied: only a user with the role root", run.Error, StringComparison.Ordinal);
        Assert.Equal("""["root"]""", JsonElement.Parse(run.Output).GetProperty("usersWithoutPassword").GetRawText());
        var data = Path.Combine(Target, "a");
        Assert.Contains($"`recoverkv auth reset-root --data {data}`", run.Error, StringComparison.Ordinal);
        Assert.Equal(0, (await CommandRun.OfAsync(["auth", "reset-root", "--data", data], "new")).Code);
        await using var node = await DirectoryNode.StartAsync(Target);
        string[] put = ["put", "k", "v", "--contact", $"127.0.0.1:{node.Settings.Self.Port}"];
        Assert.Equal(ExitCode.Denied, (await CommandRun.OfAsync(put)).Code);
        await Poll.UntilAsync(() => CommandRun.OfAsync([.. put, .. Login("root", "new")]), done => done.Code == 0);
    }

    [ProgramFact("etcd", SourceEtcd.Remedy)]
    public async Task With_tls_both_sides_are_verified()
    {
        var (tls, other) = (_folder.File("tls"), _folder.File("other"));
        foreach (var folder in new[] { tls, other })
        {
            var made = await CommandRun.OfAsync(["certs", folder, "--node", "etcd@127.0.0.1", "--client", "me"]);
            Assert.True(made.Code == 0, made.Error);
        }

        using var etcd = await SourceEtcd.StartAsync(
            "--cert-file", $"{tls}/etcd.pem", "--key-file", $"{tls}/etcd.key", "--client-cert-auth",
            "--trusted-ca-file", $"{tls}/authority.pem");
        var address = etcd.Url["https://".Length..];
        string[] me = ["--cert", $"{tls}/me.pem", "--key", $"{tls}/me.key"];

        await AssertFailsAsync(3, "whether it requires --cacert", address);
        await AssertFailsAsync(3, "whether it requires --cacert", address, "--cacert", $"{tls}/authority.pem");
        await AssertFailsAsync(3, "is not trusted", address, ["--cacert", $"{other}/authority.pem", .. me]);
        await AssertFailsAsync(3, "cannot read from .* certificate", etcd.Url);
        me = ["--cacert", $"{tls}/authority.pem", .. me];
        Assert.Equal(0, (await ImportAsync(address, me)).Code);

        // An import without a password keeps authentication too.
        Directory.Delete(Target, recursive: true);
        foreach (var command in new[] { "user add root:r", "user add me:m", "user grant-role me root", "auth enable" })
            await SourceEtcd.EtcdctlAsync(etcd.Url, [.. me, .. command.Split(' ')]);
        Assert.Matches("authentication is enabled", (await ImportAsync(address, me)).Output);
    }

    [Fact]
    public async Task A_wrong_endpoint_or_option_is_named()
    {
        var closed = $"127.0.0.1:{Ports.Next()}";
        await AssertFailsAsync(3, $"cannot read from http://{closed}: .*check that etcd is running", closed);
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        await AssertFailsAsync(3, "did not respond within 0.2 s", $"{silent.LocalEndpoint}", "--timeout", "200ms");

        foreach (var endpoint in new[] { "", $"{closed},{closed}", $"unix://{closed}", $"http://{closed}/v3" })
            await AssertFailsAsync(2, "--etcd: expected one endpoint", endpoint);
        await AssertFailsAsync(2, "give the user with --user$", $"http://root:secret@{closed}");
        await AssertFailsAsync(2, "--password-file requires --user", closed, "--password-file", "x");
        await AssertFailsAsync(2, "must not be an argument.*ETCDCTL_PASSWORD", closed, "--user", "root:secret");
        await AssertFailsAsync(2, "--cacert .*expected a readable PEM file", closed, "--cacert", _folder.File("none"));
        await AssertFailsAsync(2, "recoverkv.limits.value", closed, "--set", "recoverkv.limits.value=large");
        await File.WriteAllTextAsync(Target, "");
        await AssertFailsAsync(3, "is a file, not a directory", closed);
    }

    private string[] Login(string user, string password)
    {
        File.WriteAllText(_folder.File("password"), password);
        return ["--user", user, "--password-file", _folder.File("password")];
    }

    private static Task<TxnResponse> PutAsync(SourceEtcd etcd, PutRequest put) =>
        etcd.Client.TxnAsync(new RequestOp { RequestPut = put });

    private static Task<LeaseRevokeResponse> RevokeAsync(EtcdClient client, long id) =>
        client.CallAsync<LeaseRevokeResponse>("etcdserverpb.Lease/LeaseRevoke", new LeaseRevokeRequest { ID = id });

    private static async Task<long> GrantedAsync(DirectoryNode node, long id) =>
        (await node.Client.CallAsync<LeaseTimeToLiveResponse>(
            "etcdserverpb.Lease/LeaseTimeToLive", new LeaseTimeToLiveRequest { ID = id })).GrantedTTL;

    private static async Task<bool> IsCompactedAsync(DirectoryNode node, long revision)
    {
        using var watch = node.Client.Stream<WatchResponse>("etcdserverpb.Watch/Watch");
        await watch.AskAsync(new WatchRequest { CreateRequest = new() { Key = B("k"), StartRevision = revision } });
        return (await watch.NextAsync()).CompactRevision > revision;
    }

    private Task AlterAsync(Func<KeyRecord, KeyRecord[]> change)
    {
        AlteredCheckpoint.Write(Path.Combine(Target, ImportRun.Partial), change);
        return Task.CompletedTask;
    }

    private async Task AssertFailsAsync(int code, string reason, string endpoint, params string[] options)
    {
        var run = await ImportAsync(endpoint, options);
        Assert.Matches($"^recoverkv: .*{reason}", run.Error.TrimEnd().Split('\n')[^1]);
        Assert.Equal((code, ""), (run.Code, run.Output));
        Assert.False(Directory.Exists(Target));
    }

    private async Task<(int Code, string Output, string Error)> ImportAsync(string endpoint, params string[] options)
    {
        using var output = new MemoryStream();
        await using var error = new HookedWriter(line =>
        {
            if (_meanwhile is (var start, var action) && line.StartsWith(start, StringComparison.Ordinal))
                Task.Run(action).GetAwaiter().GetResult();
        });
        // The action holds up the command only in this process.
        Func<string[], Terminal, Task<int>> run = _meanwhile is null ? TestedCli.RunAsync : Cli.RunAsync;
        var code = await Task.Run(() => run(
            ["import", "--etcd", endpoint, Target, "--nodes", "a", .. options],
            new Terminal(Stream.Null, output, error)));
        return (code, System.Text.Encoding.UTF8.GetString(output.ToArray()), error.ToString());
    }

    private sealed class HookedWriter(Action<string> written) : StringWriter
    {
        public override void WriteLine(string? value)
        {
            base.WriteLine(value);
            written(value ?? "");
        }
    }
}
