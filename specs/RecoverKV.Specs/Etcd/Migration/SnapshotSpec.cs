using System.Security.Cryptography;
using System.Text.Json;
using Grpc.Core;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Monitoring;
using static RecoverKV.Specs.Etcd.EtcdClient;

namespace RecoverKV.Specs.Etcd.Migration;

/// <summary>etcd's <c>Maintenance.Snapshot</c>, and what <c>verify</c> and <c>restore</c> make of its stream.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class SnapshotSpec : IDisposable
{
    private const string Method = "etcdserverpb.Maintenance/Snapshot";

    private readonly TemporaryFolder _folder = new();

    private string Saved => _folder.File("snapshot.db");

    private string Restored => _folder.File("restored");

    private string[] Temporary => Directory.GetFiles(_folder.File("old/a"), "*.outgoing*");

    public void Dispose() => _folder.Dispose();

    [ProgramFact("etcdctl", SourceEtcd.Remedy)]
    public async Task What_etcdctl_saves_is_restored()
    {
        await using var old = await StartAsync(megabytes: 3);
        var lease = await old.Client.GrantAsync(600);
        await old.Client.TxnAsync(new RequestOp { RequestPut = new() { Key = B("leased"), Lease = lease } });

        await SourceEtcd.EtcdctlAsync(old.Url, "snapshot", "save", Saved);

        Assert.Empty(Temporary);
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

        // In the hash, the padding, the seal and the data.
        foreach (var fromEnd in new[] { 1, 32, 100, 530, 544, 8192, whole.Length / 2 })
        {
            byte[] altered = [.. whole];
            altered[^fromEnd] ^= 1;
            await AssertRefusedAsync(altered, "is damaged");
            await AssertRefusedAsync(whole[..^fromEnd], "is damaged");
        }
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

    [Fact]
    public async Task Snapshots_take_turns_and_a_client_that_goes_away_leaves_no_file()
    {
        // More than the buffers of a connection hold.
        await using var node = await StartAsync(megabytes: 16);
        using var other = new EtcdClient(node.Settings.Etcd.Port);
        using var first = node.Client.Stream<SnapshotResponse>(Method);
        await first.AskAsync(new SnapshotRequest());
        using var second = other.Stream<SnapshotResponse>(Method);
        var waiting = second.AskAsync(new SnapshotRequest());

        await Assert.ThrowsAsync<TimeoutException>(() => waiting.WaitAsync(TimeSpan.FromMilliseconds(700)));
        first.Dispose();
        await waiting;
        Assert.Single(Temporary);
        second.Dispose();

        await Poll.UntilAsync(() => Temporary.Length == 0, TimeSpan.FromSeconds(30));
    }

    [Fact]
    public async Task A_client_that_reads_nothing_loses_its_turn()
    {
        await using var node = await StartAsync(megabytes: 16);
        node.Budget.Timeout = TimeSpan.FromSeconds(1);
        using var other = new EtcdClient(node.Settings.Etcd.Port);
        using var first = node.Client.Stream<SnapshotResponse>(Method);
        await first.AskAsync(new SnapshotRequest());
        using var second = other.Stream<SnapshotResponse>(Method);

        Assert.NotEmpty((await second.AskAsync(new SnapshotRequest())).Blob);
    }

    [Fact]
    public async Task A_node_removes_what_a_crash_has_left_and_refuses_a_snapshot_that_would_exceed_its_quota()
    {
        await (await StartAsync(megabytes: 0)).DisposeAsync();
        await File.WriteAllTextAsync(_folder.File("old/a/store.db.outgoing"), "left by a crash");
        await using var node = await DirectoryNode.StartAsync(_folder.File("old"), "quota.disk = 64MiB");
        Assert.Empty(Temporary);

        await using (var ballast = File.Create(_folder.File("old/a/ballast"))) ballast.SetLength(64 << 20);
        using var call = node.Client.Stream<SnapshotResponse>(Method);
        var failure = await Assert.ThrowsAsync<RpcException>(() => call.AskAsync(new SnapshotRequest()));
        Assert.Equal(StatusCode.ResourceExhausted, failure.StatusCode);
        Assert.Contains("in the node's data directory", failure.Status.Detail, StringComparison.Ordinal);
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
