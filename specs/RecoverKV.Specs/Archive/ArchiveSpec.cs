using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Testing;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Monitoring;

namespace RecoverKV.Specs.Archive;

/// <summary>Running clusters with an archive in a directory.</summary>
public sealed class ArchiveSpec : IDisposable
{
    private readonly TestArchive _archive = new();

    public void Dispose() => _archive.Dispose();

    [Fact]
    public async Task A_mistaken_deletion_is_undone_by_dump_and_load()
    {
        await using var cluster = await _archive.StartAsync(1, "recoverkv.archive.interval = 1s");
        var (client, file) = (cluster.Client, _archive.Folder.File("undo.ndjson"));
        await client.PutAsync("app/a", "1");
        await client.PutAsync("other", "old");
        await Task.Delay(150);
        var time = DateTimeOffset.UtcNow.ToOffset(TimeSpan.FromHours(2)).ToString("O");
        await Task.Delay(5);
        await client.DeleteAsync("app/a");
        await TestArchive.PutAsync(client, "other", "new");

        await _archive.DumpAsync(file, "--time", time, "--prefix", "app/");
        Assert.Equal(0, (await CommandRun.OfAsync(["load", file, "--contact", cluster.Endpoints])).Code);

        Assert.Equal(("1", "new"), ((await client.GetAsync("app/a")).Text, (await client.GetAsync("other")).Text));
        var live = await CommandRun.OfAsync(["dump", "--prefix", "app/", "--contact", cluster.Endpoints]);
        Assert.Equal("app/a\t1\n", live.Output);
    }

    [Fact]
    public async Task A_restored_copy_has_users_leases_limits_and_a_higher_revision_and_shares_the_URL()
    {
        await using var cluster = await _archive.StartAsync();
        var old = cluster.Client;
        await old.AddUserAsync("alice", null);
        var lease = await old.GrantLeaseAsync(TimeSpan.FromHours(1));
        await old.PutAsync("leased", "v", new PutOptions { Lease = lease.Id });
        // More than one part of a snapshot, which the new limit causes.
        for (var i = 0; i < 10; i++) await old.PutAsync($"z{i}", new string('v', 1_000_000));
        await old.RaiseLimitsAsync(maxValueBytes: 1900 * 1024);
        await Poll.UntilAsync(() => Task.FromResult(_archive.Files("snapshots").Length), count => count >= 2);
        var point = await TestArchive.PutAsync(old, "k", "restored");
        var last = await TestArchive.PutAsync(old, "k", "later");

        await using var copy = await _archive.StartAsync(1, await _archive.RestoreAsync("--revision", $"{point}"));

        var client = copy.Client;
        Assert.Equal("restored", (await client.GetAsync("k")).Text);
        Assert.Equal(["alice"], await client.ListUsersAsync());
        Assert.Null(await client.GetLeaseAsync(lease.Id));
        var successor = Assert.Single((await client.RangeAsync(KeyRange.Only("leased"))).Items).Lease;
        Assert.Equal("leased", Assert.Single((await client.GetLeaseAsync(successor))!.Keys).ToString());
        Assert.Equal(1900 * 1024, (await client.ReadViewAsync(ReadConsistency.Linearizable, default)).MaxValueBytes);
        await Assert.ThrowsAsync<CompactedException>(() => client.RangeAsync(new RangeQuery { Revision = last }));
        Assert.True(await TestArchive.PutAsync(client, "k", "copy") > last + 1_000_000_000);
        Assert.Contains("--cluster", (await _archive.RunAsync("dump", "--from", _archive.Url)).Error);
        foreach (var (each, value) in new[] { (old, "later"), (client, "copy") })
        {
            var id = $"{(await each.GetStatusAsync()).Nodes[0].Cluster}"[..8];
            Assert.Equal($"k\t{value}\n", await _archive.DumpAsync("--cluster", id, "--prefix", "k"));
            await _archive.OutputAsync("archive", "verify", _archive.Url, "--all", "--cluster", id);
        }
    }

    [Fact]
    public async Task The_log_has_no_hole_after_a_rolling_restart_and_the_removal_of_the_sequencer()
    {
        await using var cluster = await _archive.StartAsync(3);
        foreach (var node in cluster.Nodes)
        {
            await cluster.Client.PutAsync($"before/{node.Name}", "v");
            await node.StopAsync();
            await cluster.Client.PutAsync($"without/{node.Name}", "v");
            await node.StartAsync();
            await cluster.WaitUntilReadyAsync();
        }

        // A member can serve from outside the in-sync set, but a removal counts only those within it.
        await Poll.UntilAsync(
            () => cluster.Client.GetStatusAsync(),
            status => status.Nodes.All(node => node.Mode == RecoverKV.Client.Contracts.NodeMode.Alive));
        await cluster.Client.RemoveMemberAsync((await cluster.WaitUntilReadyAsync()).Name);
        await TestArchive.PutAsync(cluster.Client, "last", "v");

        Assert.Contains("7 keys", await _archive.OutputAsync("archive", "verify", _archive.Url, "--all"));
        Assert.Single((await _archive.ListAsync())["ranges"]!.AsArray());
    }

    [Fact]
    public async Task A_node_without_a_quorum_uploads_the_last_writes()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(
            2, $"{_archive.Settings}recoverkv.archive.interval = 1h");
        await TestArchive.UntilAsync(cluster.Client, figures => figures.Revision > 0);
        var revision = (await cluster.Client.PutAsync("k", "v")).Revision;
        await Poll.UntilAsync(() => cluster.Client.GetStatusAsync(), s => s.Nodes.All(n => n.Revision == revision));

        await (await cluster.WaitUntilReadyAsync()).KillAsync();

        await Poll.UntilAsync(() => _archive.DumpAsync(), dump => dump == "k\tv\n");
    }

    [Fact]
    public async Task A_time_among_writes_that_were_uploaded_after_a_restart_gets_a_warning()
    {
        await using var cluster = await _archive.StartAsync(1, "recoverkv.archive.interval = 1h");
        await cluster.Client.PutAsync("k", "v");
        var time = DateTimeOffset.UtcNow.ToString("O");
        await cluster.Nodes[0].KillAsync();
        await cluster.Nodes[0].StartAsync();
        await cluster.WaitUntilReadyAsync();
        await cluster.Nodes[0].StopAsync();

        Assert.Equal("k\tv\n", await _archive.DumpAsync());
        Assert.Contains(
            "no exact time", (await _archive.RunAsync("dump", "--from", _archive.Url, "--time", time)).Error);
    }

    [Fact]
    public async Task An_idle_cluster_with_a_lease_uploads_nothing_and_its_archive_stays_current()
    {
        await using var cluster = await _archive.StartAsync();
        await cluster.Client.GrantLeaseAsync(TimeSpan.FromHours(1));
        await TestArchive.PutAsync(cluster.Client, "k", "v");
        var (objects, uid) = (_archive.Files("log"), (await cluster.Client.GetStatusAsync()).Nodes[0].Uid);

        await Poll.UntilAsync(() => cluster.Client.GetStatusAsync(), status => status.Nodes[0].Uid >= uid + 2);

        await Poll.UntilAsync(
            () => CommandRun.OfAsync(["status", "--contact", cluster.Endpoints]),
            run => run.Output.Contains("archive: restorable to revision 2, as of 0 s ago"));
        Assert.Equal(objects, _archive.Files("log"));
    }

    [Fact]
    public async Task After_a_rotation_only_earlier_points_need_the_old_key()
    {
        await using var cluster = await _archive.StartAsync();
        var old = await TestArchive.PutAsync(cluster.Client, "k", "old");
        await TestArchive.PutAsync(cluster.Client, "k", "between");

        Assert.Equal(0, (await CommandRun.OfAsync(["archive", "keygen", _archive.KeyFile, "--rotate"])).Code);
        await Poll.UntilAsync(() => Task.FromResult(_archive.Files("snapshots").Length), count => count == 2);
        await TestArchive.PutAsync(cluster.Client, "k", "new");

        Assert.Equal("k\told\n", await _archive.DumpAsync("--revision", $"{old}"));
        File.WriteAllLines(_archive.KeyFile, File.ReadAllLines(_archive.KeyFile)[..2]);
        Assert.Equal("k\tnew\n", await _archive.DumpAsync());
        var run = await _archive.RunAsync("dump", "--from", _archive.Url, "--revision", $"{old}");
        Assert.Contains("wrong key", run.Error);
    }

    [Fact]
    public async Task Retention_deletes_old_chains_and_keeps_every_point_within_it()
    {
        await using var cluster = await _archive.StartAsync(1, "recoverkv.archive.retention = 1s");
        List<(DateTime At, long Revision)> writes = [];
        var firstPart = _archive.Files("parts")[0];
        await Poll.UntilAsync(
            async () =>
            {
                writes.Add((DateTime.UtcNow, await TestArchive.PutAsync(cluster.Client, "k", $"{writes.Count}")));
                return File.Exists(firstPart);
            },
            exists => !exists);
        await cluster.Nodes[0].StopAsync();

        // The state of one second before the last write.
        var oldest = Math.Max(0, writes.FindLastIndex(write => write.At <= writes[^1].At.AddSeconds(-1)));
        for (var i = oldest + 1; i < writes.Count; i++)
            Assert.Equal($"k\t{i}\n", await _archive.DumpAsync("--revision", $"{writes[i].Revision}"));
        var expired = await _archive.RunAsync("dump", "--from", _archive.Url, "--revision", "1");
        Assert.Contains("starts after that point", expired.Error);
    }

    [Fact]
    public async Task A_node_on_an_old_copy_of_its_data_does_not_continue_the_archive()
    {
        await using var cluster = await _archive.StartAsync();
        var node = cluster.Nodes[0];
        await node.StopAsync();
        var files = Directory.GetFiles(node.Settings.Data).Where(file => new FileInfo(file).Length < 1 << 20)
            .ToDictionary(file => file, File.ReadAllBytes);
        await node.StartAsync();
        await TestArchive.PutAsync(cluster.Client, "k", "original");
        await node.StopAsync();
        foreach (var file in Directory.GetFiles(node.Settings.Data)) File.Delete(file);
        foreach (var (file, bytes) in files) File.WriteAllBytes(file, bytes);

        await node.StartAsync();
        await using var client = await RecoverKvClient.ConnectAsync(cluster.Endpoints);
        for (var i = 0; i < 5; i++) await client.PutAsync("k", "copy");

        await TestArchive.UntilAsync(client, figures => figures.Problem?.Contains("copies of data") == true);
        await node.StopAsync();
        Assert.Equal("k\toriginal\n", await _archive.DumpAsync());
    }

    [Fact]
    public async Task The_backup_role_allows_a_backup_and_nothing_else()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync();
        var (client, password) = (cluster.Client, _archive.Folder.File("password"));
        await File.WriteAllTextAsync(password, "a password");
        foreach (var (user, role) in new[] { ("root", "root"), ("job", "recoverkv:backup"), ("other", "backup") })
        {
            await client.AddUserAsync(user, "a password");
            await client.AddRoleAsync(role);
            await client.GrantRoleAsync(user, role);
        }

        await client.EnableAuthAsync();

        Assert.Equal(0, await RunAsync("job", "backup", _archive.Folder.File("job.rkv")));
        Assert.Equal(5, await RunAsync("job", "put", "k", "v"));
        Assert.Equal(5, await RunAsync("job", "auth", "disable"));
        Assert.Equal(5, await RunAsync("other", "backup", _archive.Folder.File("other.rkv")));

        async Task<int> RunAsync(string user, params string[] command) => (await CommandRun.OfAsync(
            [.. command, "--contact", cluster.Endpoints, "--user", user, "--password-file", password])).Code;
    }
}
