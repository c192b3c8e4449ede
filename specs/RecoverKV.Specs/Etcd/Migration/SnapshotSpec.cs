using System.Security.Cryptography;
using System.Text.Json;
using Grpc.Core;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Monitoring;
using static RecoverKV.Specs.Etcd.EtcdClient;
using KeyValue = RecoverKV.Server.Etcd.Api.KeyValue;

namespace RecoverKV.Specs.Etcd.Migration;

/// <summary>etcd's <c>Maintenance.Snapshot</c>, and what <c>verify</c> and <c>restore</c> make of its stream.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class SnapshotSpec : IDisposable
{
    private const string Method = "etcdserverpb.Maintenance/Snapshot";

    private readonly TemporaryFolder _folder = new();

    private string Saved => _folder.File("snapshot.db");

    private string Restored => _folder.File("restored");

    public void Dispose() => _folder.Dispose();

    [ProgramFact("etcdctl", SourceEtcd.Remedy)]
    public async Task What_etcdctl_saves_is_restored()
    {
        await using var old = await StartAsync(megabytes: 3);
        var lease = await old.Client.GrantAsync(600);
        await old.Client.TxnAsync(new RequestOp { RequestPut = new() { Key = B("leased"), Lease = lease } });

        await SourceEtcd.EtcdctlAsync(old.Url, "snapshot", "save", Saved);

        // The store's id, the uid and the digest exist only in the backup.
        var backup = await CommandRun.OfAsync(["backup", _folder.File("b"), "--contact", old.Settings.Self.Endpoint]);
        var described = (await CommandRun.OfAsync(["verify", Saved])).Output[Saved.Length..].TrimEnd();
        Assert.Contains(described.Split("at uid")[0], backup.Output, StringComparison.Ordinal);
        Assert.Contains(described.Split(", revision")[1], backup.Output, StringComparison.Ordinal);
        Assert.Equal(0, (await CommandRun.OfAsync(["restore", Saved, Restored, "--nodes", "a", "--keep-revision"])).Code);
        await using var restored = await DirectoryNode.StartAsync(Restored);
        var expected = await DirectoryNode.AllAsync(old.Client);
        var found = await DirectoryNode.AllAsync(restored.Client);
        Assert.Equal(expected.Kvs, found.Kvs);
        Assert.Equal(expected.Header.Revision, found.Header.Revision);
    }

    [Theory]
    [InlineData("etcd")]
    [InlineData("recoverkv")]
    public async Task The_json_stream_has_etcds_shape_and_any_damage_to_it_is_refused(string format)
    {
        await using var node = await StartAsync(megabytes: 1, $"etcd.snapshot-format = {format}");
        using var response = await node.Client.Http.PostAsync("/v3/maintenance/snapshot", null);
        var results = (await response.Content.ReadAsStringAsync()).TrimEnd().Split('\n')
            .Select(line => JsonElement.Parse(line).GetProperty("result")).ToList();
        var blobs = results.Select(result => result.GetProperty("blob").GetBytesFromBase64()).ToList();
        byte[] whole = [.. blobs.SelectMany(blob => blob)];

        Assert.Equal(format == "recoverkv", whole.AsSpan().StartsWith("SQLite"u8));
        Assert.Equal(32, whole.Length % 512);
        Assert.Equal(SHA256.HashData(whole.AsSpan(..^32)), blobs[^1]);
        Assert.Equal($"{whole.Length - 32 - blobs[0].Length}", results[0].GetProperty("remaining_bytes").GetString());
        await File.WriteAllBytesAsync(Saved, whole);
        Assert.Equal(0, (await CommandRun.OfAsync(["verify", Saved])).Code);

        // In the hash, the padding, the index and the data.
        foreach (var fromEnd in new[] { 1, 32, 100, 530, 544, 8192, whole.Length / 2 })
        {
            byte[] altered = [.. whole];
            altered[^fromEnd] ^= 1;
            await AssertRefusedAsync(altered, "is damaged");
            // Without its hash, RecoverKV's format is a whole backup, which has its own checksums.
            if (format == "etcd" || fromEnd != 32) await AssertRefusedAsync(whole[..^fromEnd], "is damaged");
        }

        await File.WriteAllBytesAsync(Saved, whole[..^32]);
        Assert.Equal(format == "etcd" ? 3 : 0, (await CommandRun.OfAsync(["verify", Saved])).Code);
    }

    [ProgramFact("etcdctl", SourceEtcd.Remedy)]
    public async Task The_last_of_three_nodes_gives_a_snapshot_of_each_key_space()
    {
        var port = Ports.Next(10);
        var cluster = new MonitoredCluster { HasSpacePorts = true };
        try
        {
            await cluster.InitializeAsync();
            await using var client = await cluster.ConnectAsync();
            await client.CreateSpaceAsync("shop", new() { QuotaBytes = 16 << 20, EtcdPort = port });
            string[] urls = [$"127.0.0.1:{cluster.EtcdPorts[0]}", $"127.0.0.1:{port}"];
            foreach (var url in urls) await SourceEtcd.EtcdctlAsync(url, "--command-timeout=30s", "put", "url", url);
            foreach (var node in cluster.Nodes[1..]) await node.KillAsync();
            await cluster.Http[0].ScrapeUntilAsync(scrape => scrape["has_sequencer"] == 0);

            foreach (var url in urls)
            {
                await SourceEtcd.EtcdctlAsync(url, "snapshot", "save", Saved);
                using var etcd = await SourceEtcd.RestoreAsync(Saved, isNewer: false);
                Assert.Equal(B(url), Assert.Single((await DirectoryNode.AllAsync(etcd.Client)).Kvs).Value);
            }
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    [ProgramFact("etcdutl", SourceEtcd.NewerRemedy)]
    public async Task A_snapshot_has_each_large_value_once_and_restores_whole_here_and_in_etcd()
    {
        await using var old = await StartAsync(megabytes: 0);
        await using var native = await RecoverKvClient.ConnectAsync(old.Settings.Self.Endpoint);
        var random = new Random(1);
        var values = Enumerable.Range(0, 30).Select(i => random.GetString("abcdefgh", 5000 + 3000 * i)).ToList();
        // Each key has two earlier versions.
        foreach (var (i, value) in values.Index()) await old.Client.PutAsync($"large/{i % 10}", value);
        await native.DeleteAsync("large/9");
        await native.PutAsync("expiring", "v"u8.ToArray(), new PutOptions { TimeToLive = TimeSpan.FromHours(1) });
        var uids = await UidsAsync(native);
        await native.AddUserAsync("root", "secret");
        await native.GrantRoleAsync("root", "root");
        var versions = await VersionsAsync(old.Client);

        await SourceEtcd.EtcdctlAsync(old.Url, "snapshot", "save", Saved);

        var whole = await File.ReadAllBytesAsync(Saved);
        Assert.All(values, value => Assert.Equal(1, whole.AsSpan().Count(B(value[..100]).Span)));
        Assert.InRange(whole.Length, 0, 1.2 * values.Sum(value => value.Length));

        using var etcd = await SourceEtcd.RestoreAsync(Saved, isNewer: true);
        Assert.Equal(versions, await VersionsAsync(etcd.Client));
        Assert.NotEqual(0, (await etcd.Client.RangeAsync(new() { Key = B("expiring") })).Kvs.Single().Lease);
        // This needs the user root with its role. etcd cannot check a password that was set in RecoverKV.
        await SourceEtcd.EtcdctlAsync(etcd.Url, "user", "revoke-role", "root", "root");

        var run = await CommandRun.OfAsync(["restore", Saved, Restored, "--nodes", "a", "--keep-revision"]);
        Assert.True(run.Code == 0, run.Error);
        await using var restored = await DirectoryNode.StartAsync(Restored);
        Assert.Equal(versions, await VersionsAsync(restored.Client));
        await using var again = await RecoverKvClient.ConnectAsync(restored.Settings.Self.Endpoint);
        Assert.Equal(uids, await UidsAsync(again));
        await again.EnableAuthAsync();
        Assert.NotEmpty(await restored.Client.LoginAsync("root", "secret"));
        using var checkpoint = CheckpointFile.Open(Path.Combine(Restored, "a", CheckpointFile.Name));
        Assert.Equal(TimeSpan.FromHours(1).TotalMilliseconds, Assert.Single(checkpoint.Leases()).TimeToLive);

        static async Task<List<(Key, long)>> UidsAsync(RecoverKvClient client) =>
            await client.ScanAsync(KeyRange.All).Select(item => (item.Key, item.Version.Uid)).ToListAsync();

        // Leases are left out, because etcd needs one for a key with a TTL.
        static async Task<List<KeyValue>> VersionsAsync(EtcdClient client)
        {
            var all = new List<KeyValue>();
            for (var at = (await DirectoryNode.AllAsync(client)).Header.Revision; at > 1; at--)
                all.AddRange((await client.RangeAsync(new() { Key = B("a"), RangeEnd = B("z"), Revision = at })).Kvs);
            all.ForEach(version => version.Lease = 0);
            return all;
        }
    }

    [Fact]
    public async Task A_client_that_reads_nothing_is_cut_off()
    {
        // More than the buffers of a connection hold.
        await using var node = await StartAsync(megabytes: 16);
        node.Budget.Timeout = TimeSpan.FromSeconds(1);
        using var call = node.Client.Stream<SnapshotResponse>(Method);
        await call.AskAsync(new SnapshotRequest());

        await Poll.UntilAsync(() => node.Budget.Calls == 0, TimeSpan.FromSeconds(30));

        await Assert.ThrowsAsync<RpcException>(async () => await call.ResponseStream.ReadAllAsync().CountAsync());
    }

    [Fact]
    public async Task A_snapshot_needs_no_file_and_no_space_in_the_data_directory()
    {
        await using var node = await StartAsync(megabytes: 16, "quota.disk = 256MiB");
        var data = node.Settings.Data;
        await using var native = await RecoverKvClient.ConnectAsync(node.Settings.Self.Endpoint);
        await using (var ballast = File.Create(Path.Combine(data, "ballast"))) ballast.SetLength(256 << 20);
        await Poll.UntilAsync(
            () => Record.ExceptionAsync(() => native.PutAsync($"{Guid.NewGuid()}", "v")), e => e is StoreFullException);
        await native.CheckpointAsync("a");
        var before = Files();

        using var call = node.Client.Stream<SnapshotResponse>(Method);
        await using (var file = File.Create(Saved))
        {
            (await call.AskAsync(new SnapshotRequest())).Blob.WriteTo(file);
            Assert.Equal(before, Files());
            await foreach (var response in call.ResponseStream.ReadAllAsync()) response.Blob.WriteTo(file);
        }

        Assert.Equal(0, (await CommandRun.OfAsync(["verify", Saved])).Code);

        // A node with a full disk may begin a checkpoint at any time.
        string[] Files() => [.. Directory.GetFiles(data).Where(f => !f.Contains(CheckpointFile.Anew)).Order()];
    }

    [Fact]
    public async Task A_node_removes_the_temporary_snapshot_that_a_crash_of_0_7_0_has_left()
    {
        var left = _folder.File("old/a/store.db.outgoing");
        await (await StartAsync(megabytes: 0)).DisposeAsync();
        await File.WriteAllTextAsync(left, "left by a crash");

        await using var node = await StartAsync(megabytes: 0);

        Assert.False(File.Exists(left));
    }

    private async Task<DirectoryNode> StartAsync(int megabytes, string settings = "")
    {
        var node = await DirectoryNode.StartAsync(_folder.File("old"), settings);
        await node.Client.PutAsync("small");
        for (var i = 0; i < megabytes; i++) await node.Client.PutAsync($"large/{i}", new string('v', 1_000_000));
        return node;
    }

    private async Task AssertRefusedAsync(byte[] contents, string reason)
    {
        await File.WriteAllBytesAsync(Saved, contents);
        foreach (var command in new string[][] { ["verify", Saved], ["restore", Saved, Restored] })
        {
            var run = await CommandRun.OfAsync(command);
            Assert.Equal(3, run.Code);
            Assert.Matches($"^recoverkv: .*{reason}.*\n$", run.Error);
        }

        Assert.False(Directory.Exists(Restored));
    }
}
