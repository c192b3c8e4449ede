using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Spaces;

namespace RecoverKV.Specs.Reverts;

/// <summary><c>compact --erase</c> removes a value that was overwritten from the files of all nodes.</summary>
public sealed class EraseSpec
{
    private const string Settings = "history { keep-time = 7d, keep-bytes = 32KiB, keep-disk = 8MiB }";

    [Theory]
    [InlineData(null)]
    [InlineData("shop")]
    public async Task The_secret_is_in_no_file_and_the_cluster_restarts_with_all_other_data(string? name)
    {
        await using var pool = await TestPool.StartAsync(3, settings: Settings);
        var space = name is null ? pool.Admin : await pool.CreateAsync(name);
        if (name is not null) await pool.NodesOfAsync(name);
        var rotated = await LeakAsync(pool, space, name);
        await Poll.UntilAsync(() => CheckpointAsync(pool, space), _ => pool.Nodes.All(node =>
            new[] { CheckpointFile.Name, JournalFile.Name, ".changes" }.All(
                kind => FilesWithSecret(node.Settings.Data).Any(file => file.Contains(kind)))));

        var run = await pool.RunAsync($"compact {rotated} --erase --space {name ?? "default"}");

        Assert.True(run.Code == 0, run.Error);
        Assert.Empty(pool.Nodes.SelectMany(node => FilesWithSecret(node.Settings.Data)));
        await space.PutAsync("after", "the erasure");
        foreach (var node in pool.Nodes) await node.KillAsync();
        await pool.RestartAsync("node1", "node2", "node3");
        await AssertWholeAsync(pool, await pool.ConnectAsync(name), rotated);
    }

    [Fact]
    public async Task A_cached_previous_value_outlasts_a_compaction_but_is_in_no_backup_and_is_erased()
    {
        using var folder = new TemporaryFolder();
        await using var pool = await TestPool.StartAsync(3, settings: Settings);
        var rotated = await LeakAsync(pool, pool.Admin, null);
        await pool.Admin.CompactAsync(rotated);

        Assert.Equal(0, (await pool.RunAsync($"backup {folder.File("backup")}")).Code);
        await CheckpointAsync(pool, pool.Admin);

        Assert.Empty(FilesWithSecret(folder.Path));
        Assert.All(pool.Nodes.Select(node => node.Settings.Data), data =>
            Assert.Contains(Path.Combine(data, CheckpointFile.Name), FilesWithSecret(data)));
        Assert.Equal(0, (await pool.RunAsync($"compact {rotated} --erase")).Code);
        await CheckpointAsync(pool, pool.Admin);
        Assert.Empty(pool.Nodes.SelectMany(node => FilesWithSecret(node.Settings.Data)));
    }

    [Fact]
    public async Task A_stopped_node_is_named_and_is_erased_when_the_command_is_repeated()
    {
        await using var pool = await TestPool.StartAsync(3, settings: Settings);
        var rotated = await LeakAsync(pool, pool.Admin, null);
        await pool["node3"].StopAsync();

        var run = await pool.RunAsync($"compact {rotated} --erase");

        Assert.Equal(3, run.Code);
        Assert.Contains("node3", run.Error);
        Assert.DoesNotMatch("node[12]", run.Error);
        Assert.Equal([false, false, true], pool.Nodes.Select(node => FilesWithSecret(node.Settings.Data).Count > 0));

        await pool.Admin.PutAsync("after", "the erasure");
        await pool.RestartAsync("node3");
        await AssertWholeAsync(pool, pool.Admin, rotated);
        run = await pool.RunAsync($"compact {rotated} --erase");

        Assert.True(run.Code == 0, run.Error);
        Assert.Empty(pool.Nodes.SelectMany(node => FilesWithSecret(node.Settings.Data)));
    }

    // Returns the revision that overwrote the secret. Both changes have then left the memory for the history files.
    private static async Task<long> LeakAsync(TestPool pool, RecoverKvClient space, string? name)
    {
        await space.PutAsync("password", "leaked-secret");
        // This client writes nothing more, so its session keeps the response with the previous value.
        var idle = await pool.ConnectAsync(name);
        var rotated = (await idle.PutAsync("password", "rotated", returnPrevious: true)).Revision;
        var last = 0L;
        for (var i = 0; i < 25; i++) last = (await space.PutAsync("busy", new byte[30_000])).Revision;
        await Poll.UntilAsync(async () => (await space.GetHistoryAsync(new())).CompactedRevision > last - 5);
        return rotated;
    }

    private static Task<string[]> CheckpointAsync(TestPool pool, RecoverKvClient space) =>
        Task.WhenAll(pool.Nodes.Select(node => space.CheckpointAsync(node.Name)));

    private static async Task AssertWholeAsync(TestPool pool, RecoverKvClient space, long rotated)
    {
        await Poll.UntilAsync(
            () => space.GetStatusAsync(),
            status => status.Nodes.Count(node => node is { Mode: NodeMode.Alive, Keys: >= 3 }) == 3);
        Assert.Equal("rotated", (await space.GetAsync("password")).Text);
        Assert.Equal("the erasure", (await space.GetAsync("after")).Text);
        Assert.Equal(30_000, (await space.GetAsync("busy")).Value.Length);
        Assert.Equal(rotated, (await space.GetHistoryAsync(new())).OldestRevision);
        // A node that distrusts its disk would have retired it, and copied the data from a peer.
        Assert.DoesNotContain(
            pool.Nodes.SelectMany(
                node => Directory.GetFileSystemEntries(node.Settings.Data, "*", SearchOption.AllDirectories)),
            path => path.Contains("retired-") || path.Contains("damaged"));
    }

    // The nodes run meanwhile, because closing the journal would delete its write-ahead log.
    private static List<string> FilesWithSecret(string directory) =>
    [
        .. Directory.GetFiles(directory, "*", SearchOption.AllDirectories)
            .Where(file => Path.GetFileName(file) is not ("lock" or "reserve") && HasSecret(file)),
    ];

    private static bool HasSecret(string path)
    {
        try
        {
            using var file = new FileStream(
                path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            using var bytes = new MemoryStream();
            file.CopyTo(bytes);
            return bytes.ToArray().AsSpan().IndexOf("leaked-secret"u8) >= 0;
        }
        catch (FileNotFoundException)
        {
            return false;
        }
    }
}
