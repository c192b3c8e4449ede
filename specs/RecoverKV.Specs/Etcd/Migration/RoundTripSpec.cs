using System.Net;
using System.Text.Json.Nodes;
using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Monitoring;
using static RecoverKV.Specs.Etcd.EtcdClient;

namespace RecoverKV.Specs.Etcd.Migration;

/// <summary>Data moves between real etcds and RecoverKV through snapshots.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class RoundTripSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly Random _random = new(1);

    private string Saved => _folder.File("saved.db");

    private string Exported => _folder.File("exported.db");

    private string Data => _folder.File("data");

    public void Dispose() => _folder.Dispose();

    [ProgramFact("etcd", SourceEtcd.Remedy)]
    [Trait(Tier.Name, Tier.Full)]
    public Task History_leases_and_users_survive_both_ways_with_etcd_3_4() => RoundTripAsync(isNewer: false);

    [ProgramFact("etcdutl", SourceEtcd.NewerRemedy)]
    public Task History_leases_and_users_survive_both_ways_with_etcd_3_5() => RoundTripAsync(isNewer: true);

    [ProgramFact("etcd", SourceEtcd.Remedy)]
    public async Task A_members_file_is_read_once_etcd_has_stopped_with_large_values_and_the_newest_history()
    {
        using var etcd = await SourceEtcd.StartAsync("--max-request-bytes", "8000000");
        for (var i = 0; i < 6; i++) await etcd.Client.PutAsync("large", new string((char)('a' + i), 5_000_000));
        var expected = await DirectoryNode.AllAsync(etcd.Client);
        Assert.Matches("stop etcd", (await CommandRun.OfAsync(["verify", etcd.Database])).Error);
        await etcd.StopAsync();

        var run = await RunAsync("restore", etcd.Database, Data, "--nodes", "a");

        Assert.Matches("(?s)WAL.*revisions below 5 are compacted.*frame-size = 16MiB.*keep-time", run.Error);
        await using var node = await DirectoryNode.StartAsync(Data, "frame-size = 16MiB, limits.value = 5MB");
        Assert.Equal(expected.Kvs, (await DirectoryNode.AllAsync(node.Client)).Kvs);
        var oldest = await node.Client.RangeAsync(new() { Key = B("large"), Revision = 5 });
        Assert.Equal('d', (char)oldest.Kvs[0].Value[0]);
    }

    [ProgramFact("etcd", SourceEtcd.Remedy)]
    public async Task An_export_lists_what_it_loses_and_can_give_root_a_password()
    {
        await using var node = await DirectoryNode.StartAsync(Data);
        var (contact, password) = (node.Settings.Self.Endpoint, _folder.File("password"));
        await RunAsync("put", "expiring", "v", "--ttl", "600", "--contact", contact);
        await SecureAsync(node.Url);
        await SourceEtcd.EtcdctlAsync(node.Url, "--user", "root:secret", "snapshot", "save", Saved);
        await File.WriteAllTextAsync(password, "another\n");

        var run = await RunAsync(
            "export", "--etcd-snapshot", Exported, "--from", Saved, "--root-password-file", password);

        Assert.Matches("(?s)1 keys with a TTL.*\"app\" loses its password", run.Error);
        using var etcd = await SourceEtcd.RestoreAsync(Exported, isNewer: false);
        await Assert.ThrowsAsync<RpcException>(() => etcd.Client.LoginAsync("app", ""));
        var root = etcd.Client.With(await etcd.Client.LoginAsync("root", "another"));
        var lease = await LeaseAsync(root, (await DirectoryNode.AllAsync(root)).Kvs.Single().Lease);
        Assert.Equal((600, B("expiring")), (lease.GrantedTTL, lease.Keys.Single()));
        await SourceEtcd.EtcdctlAsync(etcd.Url, "--user", "root:another", "user", "get", "app");
        Assert.Equal(2, (await CommandRun.OfAsync(["export", "--etcd-snapshot", Exported, "--from", Saved])).Code);
    }

    [ProgramFact("etcd", SourceEtcd.Remedy)]
    public async Task A_key_space_comes_from_a_snapshot_and_is_exported_running_and_from_a_point_of_the_archive()
    {
        using var etcd = await SourceEtcd.StartAsync();
        var revision = await etcd.Client.PutAsync("k", "etcd");
        await SourceEtcd.EtcdctlAsync(etcd.Url, "snapshot", "save", Saved);
        var archive = _folder.File("archive");
        var cluster = new MonitoredCluster { Settings = $"archive {{ url = \"{archive}\", encryption = off }}" };
        try
        {
            await cluster.InitializeAsync();
            await using var client = await cluster.ConnectAsync();
            await Poll.UntilAsync(() => client.ListPoolNodesAsync(), nodes => nodes.Count(n => n.Problem is null) == 3);
            string[] pool = ["--contact", cluster.AddressOf(0)], space = [.. pool, "--space", "shop"];
            await RunAsync(["space", "restore", "shop", Saved, "--quota", "16MiB", .. pool]);
            string[] point = ["--from", archive, "--space", "shop", "--revision", $"{revision}"];
            await Poll.UntilAsync(() => CommandRun.OfAsync(["dump", .. point]), run => run.Code == 0);
            await RunAsync(["put", "k", "later", .. space]);

            foreach (var (options, value) in new[] { (space, "later"), (point, "etcd") })
            {
                await RunAsync(["export", "--etcd-snapshot", _folder.File(value), .. options]);
                using var back = await SourceEtcd.RestoreAsync(_folder.File(value), isNewer: false);
                Assert.Equal(B(value), (await DirectoryNode.AllAsync(back.Client)).Kvs.Single().Value);
            }

            // The client library sends a node's snapshot as it is.
            await client.PutAsync("k", "default");
            await SourceEtcd.EtcdctlAsync($"127.0.0.1:{cluster.EtcdPorts[0]}", "snapshot", "save", Saved);
            await using var file = File.OpenRead(Saved);
            await client.RestoreSpaceAsync("copy", file, options: new SpaceOptions { QuotaBytes = 16 << 20 });
            Assert.Matches("default", (await RunAsync(["get", "k", "--space", "copy", .. pool])).Output);
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    [ProgramFact("kube-apiserver", KubernetesSpec.Remedy)]
    [Trait(Tier.Name, Tier.Full)]
    public async Task Kubernetes_objects_keep_their_versions_from_etcd_to_RecoverKV_and_back()
    {
        using var etcd = await SourceEtcd.StartProgramAsync(SourceEtcd.Newer("etcd"));
        var objects = await UseKubernetesAsync(etcd.Url, "first", []);
        await SourceEtcd.EtcdctlAsync(etcd.Url, "snapshot", "save", Saved);

        await RunAsync("restore", Saved, Data, "--nodes", "a");
        await using var node = await DirectoryNode.StartAsync(Data, "history.keep-time = unlimited");
        Assert.Equal((await DirectoryNode.AllAsync(etcd.Client)).Kvs, (await DirectoryNode.AllAsync(node.Client)).Kvs);
        objects = await UseKubernetesAsync(node.Url, "second", objects);

        await RunAsync("export", "--etcd-snapshot", Exported, "--contact", node.Settings.Self.Endpoint);
        using var back = await SourceEtcd.RestoreAsync(Exported, isNewer: true);
        Assert.Equal((await DirectoryNode.AllAsync(node.Client)).Kvs, (await DirectoryNode.AllAsync(back.Client)).Kvs);
        await UseKubernetesAsync(back.Url, "third", objects);
    }

    private static async Task<CommandRun> RunAsync(params string[] command)
    {
        var run = await CommandRun.OfAsync(command);
        Assert.True(run.Code == 0, run.Error);
        return run;
    }

    private static async Task SecureAsync(string url)
    {
        string[] commands =
        [
            "user add root:secret", "user grant-role root root", "user add app:pässwörd", "role add reader",
            "role grant-permission reader read k --prefix", "user grant-role app reader", "auth enable",
        ];
        foreach (var command in commands) await SourceEtcd.EtcdctlAsync(url, command.Split(' '));
    }

    private static Task<LeaseTimeToLiveResponse> LeaseAsync(EtcdClient client, long id) =>
        client.CallAsync<LeaseTimeToLiveResponse>(
            "etcdserverpb.Lease/LeaseTimeToLive", new LeaseTimeToLiveRequest { ID = id, Keys = true });

    // Checks the users, and returns everything else that clients can see.
    private static async Task<List<object>> ContentsAsync(EtcdClient anonymous, long compacted, long lease)
    {
        await Assert.ThrowsAsync<RpcException>(() => DirectoryNode.AllAsync(anonymous));
        await Assert.ThrowsAsync<RpcException>(() => anonymous.LoginAsync("app", new string('x', 100)));
        var app = anonymous.With(await anonymous.LoginAsync("app", "pässwörd"));
        await app.RangeAsync(new() { Key = B("k1") });
        await Assert.ThrowsAsync<RpcException>(() => app.PutAsync("k1"));

        var root = await RootAsync(anonymous);
        var (now, held) = (await DirectoryNode.AllAsync(root), await LeaseAsync(root, lease));
        List<object> contents = [now.Header.Revision, .. now.Kvs, held.GrantedTTL, held.Keys.Count];
        await Assert.ThrowsAsync<RpcException>(() => root.RangeAsync(new() { Key = B("k"), Revision = compacted - 1 }));
        for (var at = compacted; at < now.Header.Revision; at += 7)
            contents.AddRange((await root.RangeAsync(new() { Key = B("k"), RangeEnd = B("l"), Revision = at })).Kvs);
        using var watch = root.Stream<WatchResponse>("etcdserverpb.Watch/Watch");
        await watch.AskAsync(new WatchRequest
        {
            CreateRequest = new() { Key = B("k"), RangeEnd = B("l"), StartRevision = compacted + 1, PrevKv = true },
        });
        while ((contents[^1] as Event)?.Kv.ModRevision != now.Header.Revision)
            contents.AddRange((await watch.NextAsync()).Events);
        return contents;
    }

    private static async Task<EtcdClient> RootAsync(EtcdClient client) =>
        client.With(await client.LoginAsync("root", "secret"));

    private async Task RoundTripAsync(bool isNewer)
    {
        using var etcd = await SourceEtcd.StartProgramAsync(isNewer ? SourceEtcd.Newer("etcd") : "etcd");
        var lease = await etcd.Client.GrantAsync(900);
        var compacted = await WriteAsync(etcd.Client, lease) - 30;
        await SourceEtcd.EtcdctlAsync(etcd.Url, "compact", "--physical", $"{compacted}");
        await SecureAsync(etcd.Url);
        await SourceEtcd.EtcdctlAsync(etcd.Url, "--user", "root:secret", "snapshot", "save", Saved);

        await RunAsync("restore", Saved, Data, "--nodes", "a");
        await using var node = await DirectoryNode.StartAsync(Data);
        await AssertSameAsync(etcd.Client, node.Client);
        await WriteAsync(await RootAsync(node.Client), lease);

        await SourceEtcd.EtcdctlAsync(node.Url, "--user", "root:secret", "snapshot", "save", Saved);
        using var back = await SourceEtcd.RestoreAsync(Saved, isNewer);
        await AssertSameAsync(node.Client, back.Client);

        // etcd rebalances the exported tree, and its next snapshot has nothing of the backup behind that.
        compacted = await WriteAsync(await RootAsync(back.Client), lease) - 30;
        await SourceEtcd.EtcdctlAsync(back.Url, "--user", "root:secret", "compact", "--physical", $"{compacted}");
        await SourceEtcd.EtcdctlAsync(back.Url, "--user", "root:secret", "snapshot", "save", Saved);
        await RunAsync("restore", Saved, _folder.File("again"), "--nodes", "a");
        await using var again = await DirectoryNode.StartAsync(_folder.File("again"));
        await AssertSameAsync(back.Client, again.Client);

        async Task AssertSameAsync(EtcdClient source, EtcdClient copy) =>
            Assert.Equal(await ContentsAsync(source, compacted, lease), await ContentsAsync(copy, compacted, lease));
    }

    // Ends with a deletion, and returns its revision.
    private async Task<long> WriteAsync(EtcdClient client, long lease)
    {
        for (var i = 0; i < 60; i++)
            await client.TxnAsync([.. Enumerable.Range(0, 60).OrderBy(_ => _random.Next()).Take(8).Select(Change)]);
        await client.PutAsync("k");
        return (await client.TxnAsync(new RequestOp { RequestDeleteRange = new() { Key = B("k") } })).Header.Revision;

        RequestOp Change(int key) => _random.Next(4) switch
        {
            0 => new() { RequestDeleteRange = new() { Key = B($"k{key}") } },
            1 => new() { RequestPut = new() { Key = B($"k{key}"), Lease = lease } },
            _ => PutOp($"k{key}", new string('v', _random.Next(9000))),
        };
    }

    // Expects the objects of the last stage, updates them at their old versions, and adds some.
    private async Task<List<JsonNode>> UseKubernetesAsync(string url, string stage, List<JsonNode> earlier)
    {
        const string space = "/api/v1/namespaces/default";
        using var kube = new KubeApiServer(_folder.Path, url);
        await kube.WaitForAsync("/readyz", HttpStatusCode.OK);
        await kube.WaitForAsync(space, HttpStatusCode.OK);
        var objects = new List<JsonNode>();
        foreach (var old in earlier)
        {
            var path = $"{space}/{old["kind"]}s/{old["metadata"]!["name"]}".ToLowerInvariant();
            Assert.Equal($"{old}", $"{await kube.CallAsync(HttpMethod.Get, path)}");
            old["metadata"]!["labels"] = new JsonObject { ["stage"] = stage };
            objects.Add(await kube.CallAsync(HttpMethod.Put, path, old));
        }

        foreach (var kind in new[] { "configmaps", "secrets", "serviceaccounts" })
            objects.Add(
                await kube.CallAsync(HttpMethod.Post, $"{space}/{kind}", new { metadata = new { name = stage } }));
        return objects;
    }
}
