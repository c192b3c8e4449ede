using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Spaces;

namespace RecoverKV.Specs.Host;

/// <summary><c>dump --from</c> with a backup, or the data directory of a stopped node.</summary>
public sealed class DumpFromFilesSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_backup_gives_its_keys_and_a_damaged_one_gives_none()
    {
        var backup = _folder.File("backup.rkv");
        await using (var pool = await TestPool.StartAsync(1))
        {
            foreach (var key in new[] { "a/1", "a/2", "b" }) await pool.Admin.PutAsync(key, "v");
            Assert.Equal(0, (await CommandRun.OfAsync(["backup", backup, "--contact", pool.Endpoints])).Code);
        }

        Assert.Equal("a/1\tv\na/2\tv\nb\tv\n", await DumpAsync(backup));
        Assert.Equal("a/1\tv\na/2\tv\n", await DumpAsync(backup, "--prefix", "a/"));
        await RefusedAsync("--revision requires an archive", backup, "--revision", "2");
        await RefusedAsync("omit --space", backup, "--space", "other");
        await File.WriteAllBytesAsync(backup, (await File.ReadAllBytesAsync(backup))[..^1]);
        await RefusedAsync("is damaged", backup);
    }

    [Fact]
    public async Task A_killed_node_gives_its_checkpoint_and_its_journal_and_stays_unchanged()
    {
        await using var pool = await TestPool.StartAsync(1);
        var (space, data) = (await pool.CreateAsync("shop"), pool["node1"].Settings.Data);
        var earlier = (await pool.Admin.PutAsync("deleted", "v")).Revision;
        await pool.Admin.PutAsync("saved", "v");
        await pool.Admin.CheckpointAsync("node1");
        await pool.Admin.DeleteAsync("deleted");
        // Its replay needs the checkpoint's key history.
        TransactionOperation read = new TransactionOperation.Read(new() { Range = KeyRange.All, Revision = earlier });
        await pool.Admin.TransactAsync(new([], [read, new TransactionOperation.Put("last", "v"u8.ToArray())], []));
        await space.PutAsync("item", "v");
        await RefusedAsync("is in use", data);
        await pool["node1"].KillAsync();
        var files = Files();

        Assert.Equal("last\tv\nsaved\tv\n", await DumpAsync(data));
        Assert.Equal("item\tv\n", await DumpAsync(data, "--space", "shop"));
        Assert.Equal("item\tv\n", await DumpAsync(Assert.Single(pool.DirectoriesOn("node1"))));
        await RefusedAsync("has no replica of the key space other; it has default, shop", data, "--space", "other");
        Assert.Equal(files, Files());

        File.Delete(Path.Combine(data, "journal.db"));
        await RefusedAsync("journal.db", data);

        (string, long, DateTime)[] Files() =>
        [
            .. new DirectoryInfo(data).GetFiles("*", SearchOption.AllDirectories)
                .Select(file => (file.FullName, file.Length, file.LastWriteTimeUtc)).Order(),
        ];
    }

    private static async Task<string> DumpAsync(string from, params string[] options)
    {
        var run = await CommandRun.OfAsync(["dump", "--format", "tsv", "--from", from, .. options]);
        Assert.True(run.Code == 0, run.Error);
        return run.Output;
    }

    private static async Task RefusedAsync(string says, string from, params string[] options)
    {
        var run = await CommandRun.OfAsync(["dump", "--from", from, .. options]);
        Assert.Equal((true, ""), (run.Code != 0, run.Output));
        Assert.Contains(says, run.Error, StringComparison.Ordinal);
    }
}
