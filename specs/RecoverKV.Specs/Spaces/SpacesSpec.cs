using RecoverKV.Client;
using RecoverKV.Client.Network;
using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Spaces;

/// <summary>Creating, using and deleting key spaces.</summary>
public sealed class SpacesSpec
{
    [Fact]
    public async Task Each_space_has_its_own_keys_revisions_leases_and_id_and_keeps_them_over_a_restart()
    {
        await using var pool = await TestPool.StartAsync(3);
        Assert.Empty(await pool.Admin.ListSpacesAsync());
        Assert.All(pool.Nodes, node => Assert.False(Path.Exists(Path.Combine(node.Settings.Data, "spaces"))));
        var (a, b) = (await pool.CreateAsync("a"), await pool.CreateAsync("b"));

        Assert.Equal((2, 2), ((await a.PutAsync("k", "a")).Revision, (await b.PutAsync("k", "b")).Revision));
        var lease = await a.GrantLeaseAsync(TimeSpan.FromHours(1));
        Assert.Null(await b.GetLeaseAsync(lease.Id));
        Assert.Null((await pool.Admin.GetAsync("k")).Text);
        Assert.Distinct((await pool.Admin.ListSpacesAsync()).Select(space => space.Cluster));

        await Task.WhenAll(pool.Nodes.Select(node => node.KillAsync()));
        await Task.WhenAll(pool.Nodes.Select(node => node.StartAsync()));
        Assert.Equal(("a", "b"), ((await a.GetAsync("k")).Text, (await b.GetAsync("k")).Text));
        Assert.NotNull(await a.GetLeaseAsync(lease.Id));
    }

    [Fact]
    public async Task The_commands_manage_a_space_and_refuse_bad_input()
    {
        await using var pool = await TestPool.StartAsync(1);
        foreach (var (line, code, text) in new[]
        {
            ("space create a --quota 32MiB --etcd-port " + Ports.Next(), 0, "0MiB of 32MiB"),
            ("put k v --space a", 0, "uid"), ("get k", 1, ""), ("get k --space default", 1, ""),
            ("get k --space a", 0, "v"), ("get k --space b", 3, "no key space"), ("get k --space A", 2, "lower-case"),
            ("space create a --quota 16MiB", 3, "already exists"), ("space create ../b", 2, "not a valid name"),
            ("space create default", 2, "default space"), ("space create b", 3, "1028MiB of unreserved memory"),
            ("space create b --quota 1MiB", 2, "from 16MiB"), ("space create b --quota 16MiB --replicas 2", 3, "has 1"),
            ($"space set a --etcd-port {pool.Nodes[0].Settings.Etcd.Port}", 3, "own ports"),
            ("space set a --quota 1GiB", 3, "at most"),
            ("space set a --quota 64MiB --json", 0, "\"quotaBytes\":67108864"),
            ("space list", 0, "node1*"), ("pool list", 0, "68MiB"), ("pool drain node1", 3, "no other node"),
            ("member add x 127.0.0.1:1 --space a", 2, "the pool places"), ("space delete a", 2, "--confirm"),
            ("space delete a --confirm b", 2, "--confirm"), ("space delete a --confirm a", 0, "deleted"),
            ("space show a", 3, "no key space"),
        })
        {
            var run = await pool.RunAsync(line);
            Assert.True(run.Code == code && (run.Output + run.Error).Contains(text), $"{line}: {run}");
        }

        await pool.EraseKeptAsync();
        await pool.UntilEmptyAsync("node1");
    }

    [Fact]
    public async Task A_client_logs_in_again_for_a_command_of_the_pool()
    {
        await using var pool = await TestPool.StartAsync(1);
        var root = await pool.ConnectAsync(null, options: pool.Options with { User = "root", Password = "password" });
        await pool.Admin.AddUserAsync("root", "password");
        await pool.Admin.GrantRoleAsync("root", "root");
        await pool.Admin.EnableAuthAsync();

        Assert.Empty(await root.ListSpacesAsync());
    }

    [Fact]
    public async Task A_stored_pool_of_format_1_opens_at_another_address()
    {
        using var folder = new TemporaryFolder();
        await System.IO.Compression.ZipFile.ExtractToDirectoryAsync(
            Path.Combine(Repository.Root, "specs", "RecoverKV.Specs", "Spaces", "format-1.zip"), folder.Path);
        var data = $"data = \"{folder.Path.Replace('\\', '/')}\"";
        var file = Server.Spaces.Hosting.CatalogueFile.Read(folder.File("spaces", "catalogue"));
        Assert.Equal(["a", "deleted"], file.Catalogue.ById.Values.Select(space => space.Name).Order());

        await using var pool = await TestPool.StartAsync(1, 0, data);

        var options = Assert.Single(await pool.Admin.ListSpacesAsync()).Options;
        Assert.Equal((32 * TestPool.MiB, 500), (options.QuotaBytes, options.RateLimit));
        var client = await pool.ConnectAsync("a");
        Assert.Equal(("a", "default"), ((await client.GetAsync("k")).Text, (await pool.Admin.GetAsync("k")).Text));
        Assert.Equal(3, (await client.PutAsync("k", "v")).Revision);
    }

    [Fact]
    public void No_name_makes_the_handshake_look_like_TLS() => Assert.All(Enumerable.Range(1, 63), length =>
    {
        var frame = new HandshakeRequest(Role.Client, Space: new string('a', length)).Encode();
        Assert.NotEqual(0x16, frame.Length);
        Assert.Equal(length, HandshakeRequest.Decode(frame)!.Space.Length);
    });

    [Fact]
    public async Task A_node_that_ignores_the_name_of_a_space_gets_no_request()
    {
        await using var older = new FakeCluster();

        var refusal = await Assert.ThrowsAsync<NotDoneException>(() => RecoverKvClient.ConnectAsync(
            older.ContactPoints, new RecoverKvClientOptions { Space = "a", ConnectTimeout = TimeSpan.FromSeconds(3) }));

        Assert.Contains("without key spaces", refusal.Message);
    }

    [Fact]
    public async Task A_node_that_was_away_does_not_bring_a_deleted_space_back()
    {
        await using var pool = await TestPool.StartAsync(3);
        await (await pool.CreateAsync("a", replicas: 1)).PutAsync("k", "old");
        var away = pool[(await pool.NodesOfAsync("a"))[0]];
        await away.KillAsync();

        await pool.Admin.DeleteSpaceAsync("a", "a");
        await (await pool.CreateAsync("a", replicas: 1)).PutAsync("other", "new");
        await away.StartAsync();

        Assert.Null((await (await pool.ConnectAsync("a", away.Name)).GetAsync("k")).Text);
        await pool.EraseKeptAsync();
        await pool.UntilEmptyAsync(away.Name);
    }

    [Fact]
    public async Task Spaces_start_and_serve_while_the_catalogue_is_down()
    {
        await using var pool = await TestPool.StartAsync(1, spares: 2);
        await (await pool.CreateAsync("a")).PutAsync("k", "v");

        await Task.WhenAll(pool.Nodes.Select(node => node.KillAsync()));
        await Task.WhenAll(pool.Nodes[1..].Select(node => node.StartAsync()));

        Assert.Equal(3, (await (await pool.ConnectAsync("a")).PutAsync("k", "w")).Revision);
    }

    [Fact]
    public async Task The_catalogue_outlasts_the_deletion_of_its_keys_and_of_its_file()
    {
        await using var pool = await TestPool.StartAsync(1);
        var (client, node) = (await pool.CreateAsync("a"), pool.Nodes[0]);
        await client.PutAsync("k", "v");

        await using var unrestricted =
            await node.Server.Store.ConnectAsync(RecoverKV.Client.Contracts.Principal.Node, default);
        await unrestricted.DeleteAsync(KeyRange.Prefix("\0grpc-pool/"));
        Assert.Single(await pool.Admin.ListSpacesAsync());
        // Past any version that only an absent node could have.
        Assert.True(node.Server.Spaces.Host.Catalogue.Current.Version > 1_000_000);
        await node.StopAsync();
        await File.AppendAllTextAsync(Path.Combine(node.Settings.Data, "spaces", "catalogue"), "damage");
        await node.StartAsync();

        Assert.Equal("v", (await client.GetAsync("k")).Text);
    }

    [Fact]
    public async Task A_backup_becomes_a_new_space_and_a_bad_one_leaves_nothing()
    {
        using var folder = new TemporaryFolder();
        await using var pool = await TestPool.StartAsync(3);
        var (source, options) = (await pool.CreateAsync("a"), new SpaceOptions { QuotaBytes = 16 * TestPool.MiB });
        for (var i = 0; i < 3; i++) await source.PutAsync($"k{i}", new string('v', 1_000_000));
        Assert.Equal(0, (await pool.RunAsync($"backup {folder.File("a.rkv")} --space a")).Code);
        var bytes = await File.ReadAllBytesAsync(folder.File("a.rkv"));

        var bad = await Assert.ThrowsAsync<SpaceException>(
            () => pool.Admin.RestoreSpaceAsync("b", new MemoryStream(bytes[..^5000]), 0, options));
        var copy = await pool.Admin.RestoreSpaceAsync("b", new MemoryStream(bytes), 100, options);

        Assert.Contains("damaged", bad.Message);
        Assert.Equal((3, 104, 3), (copy.Keys, copy.Revision, copy.Replicas.Count));
        Assert.Equal(105, (await (await pool.ConnectAsync("b")).PutAsync("k", "v")).Revision);
        await Poll.UntilAsync(
            () => Task.FromResult(pool.Nodes.Sum(node => pool.DirectoriesOn(node.Name).Length)), count => count == 6);
    }
}
