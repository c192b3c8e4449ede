using RecoverKV.Client;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Spaces;

/// <summary>No data goes before its replacement serves, or its archive has it.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class SpaceEndSpec
{
    [Fact]
    public async Task A_replacement_keeps_the_name_and_the_port_and_one_that_fails_keeps_the_old_data()
    {
        using var folder = new TemporaryFolder();
        await using var pool = await TestPool.StartAsync(1, 1);
        var port = Ports.Next(10);
        var client = await pool.CreateAsync("a", 2, port);
        await client.PutAsync("k", "saved");
        Assert.Equal(0, (await pool.RunAsync($"backup {folder.File("a.rkv")} --space a")).Code);
        var bytes = await File.ReadAllBytesAsync(folder.File("a.rkv"));
        await client.PutAsync("k", "later");

        await Assert.ThrowsAsync<SpaceException>(
            () => pool.Admin.UploadAsync(new("a", Replaces: true), new MemoryStream(bytes[..^100]), 0, default));
        Assert.Equal("later", (await client.GetAsync("k")).Text);
        await pool.Admin.UploadAsync(new("a", Replaces: true), new MemoryStream(bytes), 100, default);

        Assert.Equal("saved", (await (await pool.ConnectAsync("a")).GetAsync("k")).Text);
        using var etcd = new Etcd.EtcdClient(port + 1);
        Assert.Equal(103, await etcd.PutAsync("k"));
        await pool.EraseKeptAsync();
        await Poll.UntilAsync(() => Task.FromResult(pool.DirectoriesOn("node2")), left => left.Length == 1);
    }

    [Fact]
    public async Task A_replacement_needs_the_old_nodes_stopped_and_one_that_is_interrupted_gives_the_space_back()
    {
        using var folder = new TemporaryFolder();
        await using var pool = await TestPool.StartAsync(1, 1);
        var tenants = await Tenants.CreateAsync(pool, "a:node2");

        await pool.Admin.SendAsync(
            new PoolCommand.BeginRestore("a", Replaces: true), default);
        Assert.Contains("being replaced", await tenants.RunAsync("space delete a --confirm a", 3));
        await tenants.UntilReadyAsync();
        await tenants.CheckAsync();

        await tenants.RunAsync($"backup {folder.File("a.rkv")} --space a");
        await pool["node2"].KillAsync();
        var replace = $"space restore a {folder.File("a.rkv")} --replace";
        Assert.Contains("may still serve a", await tenants.RunAsync(replace, 3));
        await tenants.RunAsync($"{replace} --force");
        await tenants.CheckAsync();
    }

    [Fact]
    public async Task A_space_that_never_had_a_write_and_whose_catalogue_is_lost_can_be_adopted()
    {
        await using var pool = await TestPool.StartAsync(1);
        await pool.CreateAsync("a");
        await pool["node1"].StopAsync();
        var data = pool["node1"].Settings.Data;
        foreach (var file in Directory.GetFiles(data).Append(Path.Combine(data, "spaces", "catalogue")))
            File.Delete(file);
        await pool["node1"].StartAsync();
        await pool.ReconnectAsync();

        Assert.True(Assert.Single(await pool.Admin.ListSpacesAsync()).IsOrphaned);
        await new Tenants(pool).RunAsync("pool adopt");

        Assert.Equal(2, (await (await pool.ConnectAsync("a")).PutAsync("k", "v")).Revision);
        await Poll.UntilAsync(() => Task.FromResult(pool.DirectoriesOn("node1")), left => left.Length == 1);
    }

    [Fact]
    public async Task A_deletion_completes_the_archive_or_says_what_is_missing()
    {
        using var folder = new TemporaryFolder();
        var (url, keys) = (folder.File("archive").Replace('\\', '/'), folder.File("keys").Replace('\\', '/'));
        Directory.CreateDirectory(url);
        await File.WriteAllTextAsync(Path.Combine(url, "b"), "in the place of its directory");
        await CommandRun.OfAsync(["archive", "keygen", keys]);
        await using var pool = await TestPool.StartAsync(
            1, 1, $"archive {{ url = \"{url}\", key-file = \"{keys}\", interval = 1m }}");
        var tenants = await Tenants.CreateAsync(pool, "a:node2", "b:node2");
        await (await pool.ConnectAsync("a")).PutAsync("last", "write");

        Assert.DoesNotContain("warning", await tenants.RunAsync("space delete a --confirm a"));
        var dump = await CommandRun.OfAsync(["dump", "-", "--from", url, "--key-file", keys, "--space", "a"]);
        Assert.Contains("last", dump.Output);
        Assert.Contains("no restorable point", await tenants.RunAsync("space delete b --confirm b --if-archived", 3));
        await tenants.CheckAsync("b");
        await pool["node2"].KillAsync();
        Assert.Contains("warning: the archive of b", await tenants.RunAsync("space delete b --confirm b"));
    }

    [Fact]
    public async Task A_quota_below_the_use_frees_no_memory_that_is_in_use()
    {
        await using var pool = await TestPool.StartAsync(1);
        await pool.Admin.CreateSpaceAsync("a", new() { QuotaBytes = 64 * TestPool.MiB });
        var client = await pool.ConnectAsync("a");
        for (var i = 0; i < 24; i++) await client.PutAsync($"k{i}", new byte[TestPool.MiB]);

        await pool.Admin.UpdateSpaceAsync("a", new() { QuotaBytes = 16 * TestPool.MiB });

        Assert.InRange((await pool.Admin.ListPoolNodesAsync())[0].ReservedBytes / TestPool.MiB, 28, 32);
        await client.DeleteAsync(KeyRange.Prefix("k"));
        await Poll.UntilAsync(() => pool.Admin.ListPoolNodesAsync(), all => all[0].ReservedBytes == 20 * TestPool.MiB);
    }
}
