using System.Diagnostics;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Actors.Storage.Disk;
using RecoverKV.Actors.Storage.Scan;
using RecoverKV.Server.Testing;
using RecoverKV.Specs.Host;
using StateKind = RecoverKV.Actors.State.StateKind;

namespace RecoverKV.Specs.Storage;

/// <summary>Damage is found before a restart needs the data: by a running node, and by <c>verify</c>.</summary>
public sealed class DiskScanSpec : IDisposable
{
    private const int Keys = 40;
    private const string Often = "recoverkv.scan-interval = 200ms";

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("store.db", "saved-7-")]
    [InlineData("store.db", "SQLite format")]
    [InlineData("store.db", "replica-")]
    [InlineData("store.db", "rkv-end7")]
    [InlineData("journal.db", "later-7-")]
    [InlineData("journal.db", "last-event")]
    [InlineData("journal.db", null)]
    [InlineData("identity", "incarnation")]
    public async Task A_single_node_repairs_its_files_and_then_survives_a_crash(string file, string? text)
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(1, Often);
        var node = cluster.Nodes[0];
        await FillAsync(cluster);
        await cluster.Client.PutAsync("last", "last-event");
        await PassAsync(node);

        Damage(Path.Combine(node.Settings.Data, file), text);
        await PassAsync(node);
        await cluster.Client.PutAsync("after", "the repair");
        await node.KillAsync();
        Assert.Equal(0, (await VerifyAsync(node.Settings.Data)).Code);
        await node.StartAsync();
        await cluster.WaitUntilReadyAsync();

        Assert.Empty(Directory.GetFileSystemEntries(node.Settings.Data, "*damaged*"));
        Assert.Equal(Value("saved", 7), (await cluster.Client.GetAsync("saved/7")).Text);
        Assert.Equal(Value("later", 7), (await cluster.Client.GetAsync("later/7")).Text);
        Assert.Equal("last-event", (await cluster.Client.GetAsync("last")).Text);
        Assert.Equal("the repair", (await cluster.Client.GetAsync("after")).Text);
    }

    [Fact]
    public async Task Checkpoints_and_truncations_between_the_steps_are_no_damage()
    {
        await using var cluster =
            await RecoverKvTestCluster.StartAsync(1, "recoverkv { log.keep = 0, log-memory = 0 }");
        var (node, steps) = (cluster.Nodes[0], 0);
        for (var i = 0; i < 4; i++) await FillAsync(cluster, $"{i}");
        var owner = Identity.Parse(await File.ReadAllTextAsync(Path.Combine(node.Settings.Data, "identity")))!;
        var scan = new DiskScan(node.Settings.Data, Identity.PersistenceIdOf(owner.Member), durable: 0);

        for (; scan.Step(); steps++)
        {
            await cluster.Client.DeleteAsync($"3later/{steps}");
            await cluster.Client.PutAsync($"0saved/{steps}", Value("other", steps));
            await cluster.Client.CheckpointAsync(node.Name);
        }

        Assert.Null(scan.Found);
        Assert.InRange(steps, 3, 100);
    }

    [Fact]
    public async Task Verify_refuses_a_running_node_and_finds_each_damage_of_a_killed_one()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(1);
        var data = cluster.Nodes[0].Settings.Data;
        await FillAsync(cluster);
        var refused = await CommandRun.OfAsync(["verify", data]);
        Assert.Equal(3, refused.Code);
        Assert.Contains("Stop the node first", refused.Error, StringComparison.Ordinal);
        await cluster.Nodes[0].KillAsync();

        var intact = JsonNode.Parse((await VerifyAsync(data, "--json")).Output)!;
        Assert.Equal(("default", Keys), ((string?)intact["space"], (int?)intact["checkpointKeys"]));
        foreach (var (name, text) in new[]
            { ("store.db", "saved-7-"), ("journal.db", "later-7-"), ("journal.db", null), ("identity", "incarnation") })
        {
            var file = Path.Combine(data, name);
            var bytes = await File.ReadAllBytesAsync(file);
            Damage(file, text);
            var run = await VerifyAsync(data);
            Assert.Equal((3, ""), (run.Code, run.Output));
            Assert.Contains($"{file} is damaged", run.Error, StringComparison.Ordinal);
            await File.WriteAllBytesAsync(file, bytes);
        }

        LoseLastKeys(Path.Combine(data, "store.db"));
        Assert.Contains("do not match its header", (await VerifyAsync(data)).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Verify_reads_the_write_ahead_log_that_a_crash_has_left()
    {
        var data = Directory.CreateDirectory(_folder.File("50% #1")).FullName;
        foreach (var file in Directory.GetFiles(Sample("0.1.1", "data")))
            File.Copy(file, Path.Combine(data, Path.GetFileName(file)));
        Assert.Equal(0, (await VerifyAsync(data)).Code);

        Damage(Path.Combine(data, "journal.db-wal"), "service/web2");

        Assert.Contains("but it had reached event", (await VerifyAsync(data)).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Verify_finds_an_index_entry_that_leads_to_another_event()
    {
        foreach (var file in Directory.GetFiles(Sample("0.1.1", "data")))
            File.Copy(file, _folder.File(Path.GetFileName(file)));
        var journal = _folder.File("journal.db");
        // Closing the connection copies the write-ahead log into the file.
        Assert.False(JournalFile.IsEmpty(journal));
        var owner = Identity.Parse(await File.ReadAllTextAsync(_folder.File("identity")))!;
        var bytes = await File.ReadAllBytesAsync(journal);
        // An entry ends with the replica's name, the event's number and the row's id.
        byte[] entry = [.. Encoding.UTF8.GetBytes(Identity.PersistenceIdOf(owner.Member)), 5, 5];
        bytes[bytes.AsSpan().IndexOf(entry) + entry.Length - 1] = 4;
        await File.WriteAllBytesAsync(journal, bytes);

        var run = await VerifyAsync(_folder.Path);
        Assert.Contains("event 5 has a wrong number", run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("0.3.0")]
    [InlineData("0.6.0")]
    public async Task Verify_covers_the_key_spaces(string release)
    {
        await ZipFile.ExtractToDirectoryAsync(Sample(release, "data.zip"), _folder.Path);
        var team = Directory.GetDirectories(_folder.Path, "team-a.*", SearchOption.AllDirectories)[0];
        var data = Path.GetFullPath(Path.Combine(team, "..", ".."));
        var run = await VerifyAsync(data);
        Assert.Equal((0, ""), (run.Code, run.Error));
        Assert.Contains($"{team}: intact", run.Output, StringComparison.Ordinal);

        Damage(Path.Combine(team, "store.db"), "10.0.0.7:80");

        run = await VerifyAsync(data);
        Assert.Equal(3, run.Code);
        Assert.Contains($"{data}: intact", run.Output, StringComparison.Ordinal);
        Assert.EndsWith("not verified: team-a\n", run.Error, StringComparison.Ordinal);
    }

    private static string Sample(string release, string name) =>
        Path.Combine(Repository.Root, "specs", "RecoverKV.Specs", "Release", release, name);

    private static string Value(string kind, int number) => $"{kind}-{number}-".PadRight(6000, 'x');

    // The keys below "saved" are in the checkpoint, and those below "later" only in the journal.
    private static async Task FillAsync(RecoverKvTestCluster cluster, string prefix = "")
    {
        await PutAsync("saved");
        await cluster.Client.CheckpointAsync(cluster.Nodes[0].Name);
        await PutAsync("later");

        Task PutAsync(string kind) => Task.WhenAll(
            Enumerable.Range(0, Keys).Select(i => cluster.Client.PutAsync($"{prefix}{kind}/{i}", Value(kind, i))));
    }

    // Waits for a whole pass that begins after this call and finds nothing.
    private static async Task PassAsync(RecoverKvTestNode node)
    {
        var metrics = node.Server.Store.Metrics;
        for (var i = 0; i < 2; i++)
        {
            var since = Stopwatch.StartNew();
            await Poll.UntilAsync(() => since.Elapsed > metrics.ScanAge);
        }
    }

    // Changes each occurrence of a text. Without one, it destroys the root page of the journal's table.
    private static void Damage(string path, string? text)
    {
        using var file = UnlockedFile.Open(path, FileAccess.ReadWrite);
        if (text is null)
        {
            RandomAccess.Write(file, new byte[64], 2 * 4096);
            return;
        }

        var (bytes, wanted) = (new byte[RandomAccess.GetLength(file)], Encoding.UTF8.GetBytes(text));
        RandomAccess.Read(file, bytes, 0);
        var places = Enumerable.Range(0, bytes.Length).Where(at => bytes.AsSpan(at).StartsWith(wanted)).ToList();
        Assert.NotEmpty(places);
        foreach (var at in places) RandomAccess.Write(file, "?"u8, at);
    }

    // Appends an index that lacks one part. Every checksum is still right.
    private static void LoseLastKeys(string store)
    {
        byte[] index;
        using (var file = PartFile.OpenIfCurrent(store)!)
        {
            var parts = Enum.GetValues<StateKind>().SelectMany(file.PartsOf).OrderBy(part => part.Offset);
            index = PartFormat.EndOf(file.Head, parts.Except([file.PartsOf(StateKind.Keys)[^1]]), file.Length);
        }

        File.AppendAllBytes(store, index);
    }

    private static async Task<CommandRun> VerifyAsync(string data, params string[] options)
    {
        var before = Files();
        var run = await CommandRun.OfAsync(["verify", data, .. options]);
        Assert.Equal(before, Files());
        return run;

        List<string> Files() =>
        [
            .. Directory.GetFiles(data, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal).Select(file =>
                $"{file} {File.GetLastWriteTimeUtc(file):O} "
                + Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file)))),
        ];
    }
}
