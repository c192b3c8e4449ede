using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Testing;
using RecoverKV.Specs.Archive;
using RecoverKV.Specs.Fronts;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Spaces;

/// <summary>Old data that comes back without options brings back no number, no lock and no user.</summary>
public sealed class ComebackSpec : IDisposable
{
    private static readonly RecoverKvClientOptions Root = new() { User = "root", Password = "pw" };
    private static readonly RecoverKvClientOptions Eve = new() { User = "eve", Password = "leaked" };

    private readonly TestArchive _archive = new();

    private string Backup => _archive.Folder.File("a.rkv");

    public void Dispose() => _archive.Dispose();

    [Fact]
    public async Task However_a_name_gets_data_it_continues_above_what_it_had_and_a_new_name_starts_at_1()
    {
        await using var pool = await TestPool.StartAsync(1);
        var (tenants, last) = (new Tenants(pool), await (await pool.CreateAsync("a")).PutAsync("k", "v"));
        Assert.Equal(2, last.Revision);
        await tenants.RunAsync($"backup {Backup} --space a");
        const string delete = "space delete a --confirm a", quota = "--quota 16MiB";

        await CheckAsync(() => tenants.RunAsync($"space restore a {Backup} --replace"));
        await CheckAsync(() => tenants.RunAsync("space undo a"));
        await tenants.RunAsync(delete);
        await CheckAsync(() => tenants.RunAsync($"space create a {quota}"));
        await tenants.RunAsync($"{delete} --erase --cluster {(await pool.Admin.GetSpaceAsync("a")).Cluster}");
        await CheckAsync(() => tenants.RunAsync($"space restore a {Backup} {quota}"));
        await tenants.RunAsync(delete);
        await using var file = File.OpenRead(Backup);
        await CheckAsync(() => pool.Admin.RestoreSpaceAsync("a", file, options: new() { QuotaBytes = 16 << 20 }));
        Assert.Equal(2, (await (await pool.CreateAsync("b")).PutAsync("k", "v")).Revision);

        async Task CheckAsync(Func<Task> command)
        {
            await command();
            var client = await pool.ConnectAsync("a");
            var now = await client.PutAsync("k", "v");
            Assert.True(now.Uid > last.Uid && now.Revision > last.Revision, $"{last}, and then {now}");
            await Assert.ThrowsAsync<CompactedException>(
                () => client.RangeAsync(new RangeQuery { Range = KeyRange.All, Revision = last.Revision }));
            last = now;
        }
    }

    [Fact]
    public async Task No_guard_of_an_earlier_lock_passes_and_its_lease_runs_out_unrenewed()
    {
        await using var pool = await TestPool.StartAsync(1);
        var (tenants, holder) = (new Tenants(pool), await pool.CreateAsync("a"));
        var held = await holder.LockAsync("job", new() { TimeToLive = TimeSpan.FromSeconds(4) });
        // As etcd's clients and the remote actor API send it.
        var guard = held.IsOwner with { Cluster = default };
        var lease = Assert.Single((await holder.RangeAsync(KeyRange.Only(held.Key))).Items).Lease;
        await tenants.RunAsync($"backup {Backup} --space a");
        await held.DisposeAsync();

        await tenants.RunAsync($"space restore a {Backup} --replace");

        var client = await pool.ConnectAsync("a");
        Assert.False((await client.TransactAsync(new([guard], [], []))).Succeeded);
        await Assert.ThrowsAsync<LeaseUnknownException>(
            () => client.PutAsync("k", "v", new PutOptions { Lease = lease }));
        await using var next = await client.LockAsync("job");
        Assert.True(next.Token > held.Token);
    }

    [Fact]
    public async Task A_deleted_user_stays_out_of_a_replacement_a_copy_and_an_undo_unless_the_operator_asks()
    {
        await using var pool = await TestPool.StartAsync(1, 1);
        var tenants = new Tenants(pool);
        await pool.Admin.CreateSpaceAsync("a", new() { QuotaBytes = 16 << 20 }, new("root", "pw"));
        await AddEveAsync(await pool.ConnectAsync("a", options: Root));
        await tenants.RunAsync($"pool backup {Backup}");
        await (await pool.ConnectAsync("a", options: Root)).DeleteUserAsync("eve");

        await tenants.RunAsync($"space restore a {Backup} --replace");
        await AssertUsersAsync("a", "root");
        await tenants.RunAsync($"space restore copy {Backup} --space a --quota 16MiB --keep-revision");
        await AssertUsersAsync("copy", "root");

        await tenants.RunAsync($"space restore a {Backup} --replace --restore-users --erase");
        await AssertUsersAsync("a", "eve", "root");
        var admitsEve = (await pool.Admin.GetSpaceAsync("a")).Cluster;
        await tenants.RunAsync($"space restore a {Backup} --replace");
        await (await pool.ConnectAsync("a", options: Root)).DeleteUserAsync("eve");
        await tenants.RunAsync($"space undo a --cluster {admitsEve}");
        await AssertUsersAsync("a", "root");

        async Task AssertUsersAsync(string space, params string[] users)
        {
            Assert.Equal(users, await (await pool.ConnectAsync(space, options: Root)).ListUsersAsync());
            await Assert.ThrowsAsync<AuthenticationFailedException>(
                async () => await (await pool.ConnectAsync(space)).GetAsync("k"));
        }
    }

    [Fact]
    public async Task The_present_users_are_found_through_deletions_and_a_restore_of_the_pool()
    {
        string pooled = _archive.Folder.File("pool"), root = _archive.Folder.File("default.rkv");
        await using (var pool = await TestPool.StartAsync(1))
        {
            var tenants = new Tenants(pool);
            await pool.Admin.CreateSpaceAsync("a", new() { QuotaBytes = 16 << 20 }, new("root", "pw"));
            await AddEveAsync(await pool.ConnectAsync("a", options: Root));
            await tenants.RunAsync($"pool backup {Backup}");
            await tenants.RunAsync("space delete a --confirm a");
            await tenants.RunAsync($"space restore a {Backup} --quota 16MiB");
            await (await pool.ConnectAsync("a", options: Root)).DeleteUserAsync("eve");

            await pool.CreateAsync("open");
            await tenants.RunAsync($"space restore open {Backup} --space a --replace --yes");
            await AssertOnlyRootAsync(pool.Endpoints, "open");
            await tenants.RunAsync($"pool backup {pooled}");
        }

        await using var restored = new RestoredPool(1);
        await RunAsync($"pool restore {pooled} {restored.Data} --nodes {restored[1]}");
        await restored.StartAsync();
        var contact = $"--contact {restored.Contact} --timeout 60";
        await RunAsync($"space restore copy {Backup} --space a --quota 16MiB {contact}");
        await AssertOnlyRootAsync(restored.Contact, "copy");

        await using var admin = await RecoverKvClient.ConnectAsync(restored.Contact);
        await AddEveAsync(admin);
        await RunAsync($"backup {root} --space default {contact}");
        await admin.DeleteUserAsync("eve");
        await admin.AddUserAsync("root", "pw");
        await admin.GrantRoleAsync("root", "root");
        await admin.EnableAuthAsync();
        await RunAsync($"space restore other {root} --quota 16MiB {contact} --user root --password-file -");
        await AssertOnlyRootAsync(restored.Contact, "other");

        static async Task RunAsync(string line) =>
            PoolBackupSpec.Succeeds(await CommandRun.OfAsync(line.Split(' '), Root.Password!));

        static async Task AssertOnlyRootAsync(string endpoints, string space)
        {
            await using var client = await RecoverKvClient.ConnectAsync(endpoints, Root with { Space = space });
            Assert.Equal(["root"], await client.ListUsersAsync());
        }
    }

    [Fact]
    public async Task A_restore_warns_if_no_replica_can_tell_the_present_users_and_an_export_is_no_move()
    {
        await using var pool = await TestPool.StartAsync(1);
        var (tenants, export) = (new Tenants(pool), _archive.Folder.File("export.db"));
        await pool.Admin.CreateSpaceAsync("a", new() { QuotaBytes = 16 << 20 }, new("root", "pw"));
        await tenants.RunAsync($"pool backup {Backup}");
        await tenants.RunAsync($"export --etcd-snapshot {export} --space default");
        await tenants.RunAsync("space delete a --confirm a");
        await pool["node1"].StopAsync();
        foreach (var file in Directory.GetFiles(pool.DirectoriesOn("node1").Single(), "*.db*"))
            await File.WriteAllBytesAsync(file, new byte[8192]);
        await pool["node1"].StartAsync();

        Assert.Contains("no replica of a can tell", await tenants.RunAsync($"space restore a {Backup} --quota 16MiB"));
        var restore = await CommandRun.OfAsync(["restore", export, _archive.Folder.File("out")]);
        Assert.Matches(@"continues from revision \d{10}", restore.Error);
    }

    [Fact]
    public async Task An_open_space_that_was_deleted_before_auth_enable_comes_back_open_only_on_request()
    {
        await using var pool = await TestPool.StartAsync(1);
        await (await pool.CreateAsync("a")).PutAsync("k", "v");
        await pool.Admin.DeleteSpaceAsync("a", "a");
        await NodeWithUsers.EnableAsync(pool.Admin);
        var undo = $"space undo a --contact {pool.Endpoints} --timeout 60 --user root --password-file -".Split(' ');

        var refused = await CommandRun.OfAsync(undo, NodeWithUsers.Password);
        Assert.True(refused.Code != 0 && refused.Error.Contains("this data has none"), $"{refused}");

        Assert.Equal(0, (await CommandRun.OfAsync([.. undo, "--restore-users"], NodeWithUsers.Password)).Code);
        Assert.Equal("v", (await (await pool.ConnectAsync("a")).GetAsync("k")).Text);
    }

    [Theory]
    [InlineData("", "root")]
    [InlineData("--keep-revision", "root")]
    [InlineData("--restore-users", "eve root")]
    public async Task An_earlier_point_of_an_archive_gets_its_latest_users(string option, string users)
    {
        long point;
        await using (var cluster = await _archive.StartAsync())
        {
            await AddEveAsync(cluster.Client);
            await cluster.Client.AddUserAsync("root", "pw");
            await cluster.Client.GrantRoleAsync("root", "root");
            point = (await cluster.Client.PutAsync("k", "early")).Revision;
            await cluster.Client.DeleteUserAsync("eve");
            await cluster.Client.AddRoleAsync("later");
            await using var root = await RecoverKvClient.ConnectAsync(cluster.Endpoints, Root);
            await root.EnableAuthAsync();
            await TestArchive.PutAsync(root, "k", "late");
        }

        var data = await _archive.RestoreAsync(
            ["--revision", $"{point}", .. option.Split(' ', StringSplitOptions.RemoveEmptyEntries)]);

        await using var restored = await RecoverKvTestCluster.StartAsync(1, data);
        await using var client = await RecoverKvClient.ConnectAsync(restored.Endpoints, Root);
        Assert.Equal("early", (await client.GetAsync("k")).Text);
        Assert.Equal(users.Split(' '), await client.ListUsersAsync());
        Assert.Equal(users == "root", await client.IsAuthEnabledAsync());
        // With kept numbers, these writes have the uids that were the ids of the later records.
        for (var i = 0; i < 10; i++) await client.AddRoleAsync($"r{i}");
        await client.CheckpointAsync("node1");
        await restored.Nodes[0].StopAsync();
        await restored.Nodes[0].StartAsync();
        Assert.Equal(users == "root" ? 11 : 10, (await client.ListRolesAsync()).Count);
    }

    private static async Task AddEveAsync(RecoverKvClient client)
    {
        await client.AddUserAsync(Eve.User!, Eve.Password);
        await client.GrantRoleAsync(Eve.User!, "root");
    }
}
