using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Server;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Spaces;

/// <summary>The default space is restored or rescued as recovery.md says, while replicas of others survive.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class RestoredPoolSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    private string Backup => _folder.File("default.rkv");

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_restore_in_place_continues_the_spaces_whether_members_or_only_spares_have_them(bool keepsSpaces)
    {
        await using var pool = await TestPool.StartAsync(1, 1);
        Assert.Equal(0, (await pool.RunAsync($"backup {Backup}")).Code);
        var tenants = await Tenants.CreateAsync(pool, keepsSpaces ? "a:node1,node2" : "a:node2");
        var (client, cluster) = (await pool.ConnectAsync("a"), (await pool.Admin.GetSpaceAsync("a")).Cluster);

        await (keepsSpaces ? pool["node1"].StopAsync() : tenants.WipeAsync("node1"));
        await RestoreAsync(pool, "node1");

        await tenants.UntilReadyAsync();
        await tenants.CheckAsync("a");
        Assert.True((await client.PutAsync("same client", "v")).Applied);
        await pool.RestartAsync("node1", "node2");
        await tenants.CheckAsync("a");
        Assert.Equal(cluster, (await pool.Admin.GetSpaceAsync("a")).Cluster);
    }

    [Fact]
    public async Task With_an_archive_the_spaces_continue_although_the_spare_starts_after_the_members()
    {
        var url = Directory.CreateDirectory(_folder.File("archive")).FullName.Replace('\\', '/');
        await using var pool = await TestPool.StartAsync(1, 1, $"archive {{ url = \"{url}\", encryption = off }}");
        var tenants = await Tenants.CreateAsync(pool, "a:node1", "b:node2");
        var original = (await pool.Admin.GetSpaceAsync("a")).Cluster;
        await tenants.RunAsync($"backup {Backup} --space default");
        await Task.WhenAll(pool.Nodes.Select(node => node.KillAsync()));

        await RestoreAsync(pool, "node1");
        // Longer than a round of the controller.
        await Task.Delay(TimeSpan.FromSeconds(4));
        await pool.RestartAsync("node2");

        await pool.NodesOfAsync("a");
        Assert.Equal(original, (await pool.Admin.GetSpaceAsync("a")).Cluster);
        await tenants.UntilReadyAsync();
        await tenants.CheckAsync();
    }

    [Fact]
    public async Task With_an_archive_the_same_addresses_are_no_proof_so_the_spaces_get_archives_of_their_own()
    {
        var (url, keys) = (_folder.File("archive").Replace('\\', '/'), _folder.File("keys").Replace('\\', '/'));
        Directory.CreateDirectory(url);
        await OfflineAsync("archive", "keygen", keys);
        await using var pool = await TestPool.StartAsync(1, 0, $"archive {{ url = \"{url}\", key-file = \"{keys}\" }}");
        var tenants = await Tenants.CreateAsync(pool, "a:node1");
        var original = (await pool.Admin.GetSpaceAsync("a")).Cluster;
        await tenants.RunAsync($"backup {Backup} --space default");

        await pool["node1"].StopAsync();
        await RestoreAsync(pool, "node1");

        await tenants.UntilReadyAsync();
        await tenants.CheckAsync();
        Assert.NotEqual(original, (await pool.Admin.GetSpaceAsync("a")).Cluster);
    }

    [Fact]
    public async Task A_copy_with_the_same_names_and_secret_changes_nothing_in_the_live_pool()
    {
        await using var pool = await TestPool.StartAsync(1, 2);
        var tenants = await Tenants.CreateAsync(pool, "a:node1,node2,node3", "b:node2", "c:node1");
        await tenants.RunAsync($"backup {Backup} --space default");
        await OfflineAsync("restore", Backup, _folder.File("copy"), "--nodes", "node1");
        // The live controller is down too, so the spares cannot tell by that.
        await pool["node1"].StopAsync();
        var (live, data) = (pool["node1"].Settings.Data, _folder.File("copy", "node1"));
        Copy(Path.Combine(live, "spaces"), Path.Combine(data, "spaces"));

        await using var copy = await RecoverKvServer.StartAsync(NodeSettings.FromText($$"""
            recoverkv {
              node = node1, members = ["node1@127.0.0.1:{{Ports.Next()}}"], data = "{{data.Replace('\\', '/')}}"
              secret = "{{Path.GetFileName(Path.GetDirectoryName(live))}}", log-level = ERROR
            }
            """));
        await using var admin = await RecoverKvClient.ConnectAsync(copy.Endpoint, pool.Options);
        await Poll.UntilAsync(
            () => admin.ListSpacesAsync(), all => all is [{ IsOrphaned: true }, { State: SpaceState.Ready }]);
        Assert.Contains("orphaned", (await RunAsync("space create a --quota 16MiB")).Error);
        Assert.Contains("only 1 of the 3", (await RunAsync("pool adopt")).Error);
        Assert.Equal(3, (await RunAsync("space delete b --confirm b")).Code);
        foreach (var line in new[]
        {
            "space rescue a --confirm a", "get k001 --space a", "put k001 copy --space a", "put k001 copy --space c",
            "space delete a --confirm a", "space delete c --confirm c",
        })
            Assert.Equal((line, 0), (line, (await RunAsync(line)).Code));

        await pool["node1"].StartAsync();
        await tenants.UntilReadyAsync();
        await tenants.CheckAsync();

        Task<CommandRun> RunAsync(string line) => CommandRun.OfAsync([.. line.Split(' '), "--contact", copy.Endpoint]);
    }

    [Fact]
    [Trait(Tier.Name, Tier.Full)]
    public async Task A_spare_that_returns_after_its_name_was_used_again_keeps_its_replica_but_does_not_serve_it()
    {
        await using var pool = await TestPool.StartAsync(1, 1);
        var tenants = await Tenants.CreateAsync(pool, "a:node2");
        await tenants.RunAsync($"backup {Backup} --space default");
        await Task.WhenAll(pool["node2"].StopAsync(), tenants.WipeAsync("node1"));
        await RestoreAsync(pool, "node1");
        await (await pool.CreateAsync("a", 1)).PutAsync("k001", "second");

        await pool["node2"].StartAsync();

        await pool.UntilListedAsync(all => all is [_, { Name: "a", IsOrphaned: true }]);
        Assert.Equal("second", (await (await pool.ConnectAsync("a", "node2")).GetAsync("k001")).Text);
        Assert.Contains("already exists", await tenants.RunAsync("pool adopt a", 3));
        await tenants.RunAsync("pool adopt a --as old");
        Assert.StartsWith("a ", (await (await pool.ConnectAsync("old")).GetAsync("k001")).Text);
        await Poll.UntilAsync(() => Task.FromResult(pool.DirectoriesOn("node2")), left => left.Length == 1);
    }

    [Fact]
    [Trait(Tier.Name, Tier.Full)]
    public async Task After_a_rescue_at_new_addresses_the_spaces_are_adopted()
    {
        await using var pool = await TestPool.StartAsync(3, 1);
        var tenants = await Tenants.CreateAsync(pool, "a:node1,node2,node3", "b:node2,node3,node4", "c:node4");
        string[] members = ["node1", "node2", "node3"];
        // One replica lacks the last writes.
        await pool["node1"].StopAsync();
        await tenants.CheckAsync();
        await Task.WhenAll(pool.Nodes.Select(node => node.KillAsync()));

        await OfflineAsync(
        [
            "rescue", _folder.File("new"), .. members.Select(node => pool[node].Settings.Data),
            "--nodes", string.Join(',', members.Select(node => $"{node}@{pool.Move(node)}")),
        ]);
        await DeployAsync(pool, members);
        await pool.RestartAsync("node4");

        // The spare has not moved, and cannot know that its pool is gone.
        await pool.UntilListedAsync(all => all is [{ State: SpaceState.Ready }, _, _]);
        await tenants.RunAsync("pool adopt");
        await tenants.UntilReadyAsync();
        await tenants.CheckAsync();
        Assert.Equal(["node4"], await pool.NodesOfAsync("c"));
    }

    private static async Task OfflineAsync(params string[] words)
    {
        var run = await CommandRun.OfAsync(words);
        Assert.True(run.Code == 0, $"{run}");
    }

    private static void Copy(string from, string to)
    {
        foreach (var file in Directory.GetFiles(from, "*", SearchOption.AllDirectories))
        {
            var target = Path.Combine(to, Path.GetRelativePath(from, file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }
    }

    private async Task RestoreAsync(TestPool pool, string node)
    {
        await OfflineAsync("restore", Backup, _folder.File("new"), "--nodes", node);
        await DeployAsync(pool, [node]);
    }

    private async Task DeployAsync(TestPool pool, string[] members)
    {
        foreach (var node in members)
        {
            var data = Directory.CreateDirectory(pool[node].Settings.Data);
            foreach (var file in data.GetFiles()) file.Delete();
            Copy(_folder.File("new", node), data.FullName);
        }

        await pool.RestartAsync(members);
        await pool.ReconnectAsync();
    }
}
