using System.Text.RegularExpressions;
using RecoverKV.Client;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Spaces;
using static RecoverKV.Specs.Archive.PoolBackupSpec;

namespace RecoverKV.Specs.Archive;

/// <summary>Pools that are restored from each other, and share an archive.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class GenerationsSpec : IDisposable
{
    private readonly TestArchive _archive = new();

    private string Source => $"{_archive.Url} --key-file {_archive.KeyFile}";

    private string Settings => _archive.Settings["recoverkv.".Length..] + "archive.interval = 20ms";

    public void Dispose() => _archive.Dispose();

    [Fact]
    public async Task Every_restore_continues_above_all_stores_of_its_names_or_warns()
    {
        Written first, second, firstA, secondA, secondB;
        await using (var pool = await StartAsync("a"))
            (firstA, first) = (await PutAsync(pool.Endpoints, "a"), await PutAsync(pool.Endpoints, "default"));
        await using (var pool = await RestoreAsync(first))
        {
            Succeeds(await RunAsync($"space restore b {Source} --space a --cluster {firstA.Store} --quota 16MiB "
                + "--bump-revision 50000000000", pool));
            (secondA, secondB) = (await PutAsync(pool.Contact, "a"), await PutAsync(pool.Contact, "b"));
            second = await PutAsync(pool.Contact, "default");
        }

        var restore = $"restore {Source} {_archive.Folder.File("out")}";
        var ambiguous = await RunAsync(restore);
        Assert.Equal(2, ambiguous.Code);
        Assert.Matches($@"{first.Store} \(\S+ to \S+\), {second.Store} \(\S+ to \S+\).*--cluster", ambiguous.Error);
        var uid = Regex.Match((await RunAsync($"{restore} --cluster {first.Store}")).Error, @"and uid (\d+)").Groups[1];
        Assert.True(long.Parse(uid.Value, provider: null) > second.Uid);

        await using var third = await RestoreAsync(first);
        var fromA = $"{Source} --space a --cluster {firstA.Store} --quota 16MiB";
        Succeeds(await RunAsync($"restore {fromA} --into-space b", third));
        Succeeds(await RunAsync($"space restore c {fromA}", third));
        foreach (var (space, before) in new[] { ("default", second), ("a", secondA), ("b", secondB), ("c", secondA) })
        {
            var now = await PutAsync(third.Contact, space);
            Assert.True(now.Uid > before.Uid + 1000 && now.Revision > before.Revision + 1000, $"{space}: {now}");
        }

        Assert.Matches("warning: .*repeat", (await RunAsync($"space restore d {fromA} --keep-revision", third)).Error);
        var file = _archive.Folder.File("a.rkv");
        Succeeds(await RunAsync($"backup {file} --space a", third));
        foreach (var line in new[] { "space create b", $"space restore b {file}" })
        {
            var before = await PutAsync(third.Contact, "b");
            Succeeds(await RunAsync("space delete b --confirm b", third));
            Assert.DoesNotContain("repeat", (await RunAsync($"{line} --quota 16MiB", third)).Error);
            var now = await PutAsync(third.Contact, "b");
            Assert.True(now.Uid > before.Uid && now.Revision > before.Revision, $"{line}: {now}");
        }

        Succeeds(await RunAsync("space delete b --confirm b", third));
        var kept = await RunAsync($"space restore b {file} --bump-revision 0 --quota 16MiB", third);
        Assert.Matches("warning: .*tokens will repeat", kept.Error);
    }

    [Fact]
    public async Task A_pool_that_was_restored_twice_uses_and_purges_the_archives_of_its_ancestors()
    {
        Written first, second, firstA, gone;
        string early, late;
        await using (var pool = await StartAsync("a", "gone"))
        {
            (firstA, gone) = (await PutAsync(pool.Endpoints, "a", "1"), await PutAsync(pool.Endpoints, "gone", "old"));
            early = await NowAsync();
            await pool.Admin.DeleteSpaceAsync("gone", "gone");
            first = await PutAsync(pool.Endpoints, "default");
        }

        await using (var pool = await RestoreAsync(first))
        {
            await PutAsync(pool.Contact, "a", "2");
            (second, late) = (await PutAsync(pool.Contact, "default"), await NowAsync());
        }

        await using var third = await RestoreAsync(second);
        foreach (var (time, value) in new[] { (early, "1"), (late, "2") })
        {
            await PutAsync(third.Contact, "a", "wrong");
            var run = await RunAsync($"space restore a {Source} --replace --time {time}", third);
            Succeeds(run);
            Assert.DoesNotContain("another store", run.Error);
            Assert.Equal(value, Succeeds(await RunAsync("get k --space a", third)).Trim());
        }

        Succeeds(await RunAsync($"space restore gone {Source} --quota 16MiB", third));
        Assert.Equal("old", Succeeds(await RunAsync("get k --space gone", third)).Trim());

        Fails(3, "default exists", await RunAsync($"{Purge(await PutAsync(third.Contact, "default"))} --force", third));
        foreach (var store in new[] { first, second, firstA, gone })
        {
            Fails(3, "add --force", await RunAsync(Purge(store), third));
            var plan = Succeeds(await RunAsync($"{Purge(store)} --force --dry-run", third));
            Assert.Contains($"{store.Store}", plan);
            Assert.True(IsArchived(store));
            Assert.Equal(plan, (await RunAsync($"{Purge(store)} --force", third)).Error);
            Assert.False(IsArchived(store));
        }
    }

    [Fact]
    public async Task A_copy_cannot_purge_the_archive_of_an_original_that_lives_on()
    {
        await using var pool = await StartAsync("idle", "busy");
        var (idle, root) = (await PutAsync(pool.Endpoints, "idle"), await PutAsync(pool.Endpoints, "default"));
        await PutAsync(pool.Endpoints, "busy");
        await using (var drill = await RestoreAsync(root, settings: ""))
            Fails(3, "does not write to that archive", await RunAsync($"{Purge(idle)} --force", drill));

        await using var copy = await RestoreAsync(root);
        await PutAsync(copy.Contact, "default");
        await NowAsync();
        foreach (var store in new[] { await PutAsync(pool.Endpoints, "busy"), idle, root })
        {
            Fails(3, "may be another pool's", await RunAsync(Purge(store), copy));
            Fails(3, "may still run: busy/", await RunAsync($"{Purge(store)} --force", copy));
            Assert.True(IsArchived(store));
        }
    }

    private sealed record Written(string Space, Guid Store, long Uid, long Revision);

    private async Task<TestPool> StartAsync(params string[] spaces)
    {
        var pool = await TestPool.StartAsync(1, 0, Settings);
        foreach (var space in spaces) await pool.CreateAsync(space);
        return pool;
    }

    private async Task<RestoredPool> RestoreAsync(Written root, string? settings = null)
    {
        var pool = new RestoredPool(1);
        Succeeds(await RunAsync($"pool restore {Source} {pool.Data} --nodes {pool[1]} --cluster {root.Store}"));
        await pool.StartAsync(settings ?? Settings);
        Succeeds(await RunAsync("space list", pool));
        return pool;
    }

    private string Purge(Written store) =>
        $"archive purge {_archive.Url} --space {store.Space} --confirm {store.Space} --cluster {store.Store}";

    private bool IsArchived(Written store) => Path.Exists(Path.Combine(_archive.Url, store.Space, $"{store.Store}"));

    private static async Task<Written> PutAsync(string contact, string space, string value = "v")
    {
        await using var client = await RecoverKvClient.ConnectAsync(
            contact, new() { Space = space, Deadline = Poll.Limit, ConnectTimeout = Poll.Limit });
        var put = await client.PutAsync("k", value);
        await TestArchive.UntilAsync(client, figures => figures.Revision >= put.Revision);
        return new Written(space, (await client.GetStatusAsync()).Nodes[0].Cluster, put.Uid, put.Revision);
    }

    private static Task<CommandRun> RunAsync(string line, RestoredPool? pool = null) =>
        CommandRun.OfAsync((pool is null ? line : $"{line} --contact {pool.Contact} --timeout 60").Split(' '));
}
