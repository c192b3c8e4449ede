using System.Text.Json.Nodes;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Fronts;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Spaces;

namespace RecoverKV.Specs.Archive;

/// <summary>The procedures of docs/operate/backup.md, on a member and a spare. The space "wide" is on both, and "far"
/// only on the spare. Each space has a key "k".</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class PoolBackupSpec : IDisposable
{
    private static readonly string[] Spaces = ["default", "far", "wide"];

    private readonly TestArchive _archive = new();
    private readonly int _etcdPort = Ports.Next(10);

    private string Source => $"{_archive.Url} --key-file {_archive.KeyFile}";

    private string Settings => _archive.Settings["recoverkv.".Length..] + "archive.interval = 20ms";

    // The microseconds since 2027, at which a restored store starts.
    private static long Clock => (long)(DateTime.UtcNow - new DateTime(2027, 1, 1)).TotalMicroseconds;

    public void Dispose() => _archive.Dispose();

    [Fact]
    public async Task A_drill_and_a_lost_pool_have_every_space()
    {
        Guid cluster;
        await using (var pool = await StartAsync())
        {
            var time = await NowAsync();
            Succeeds(await RunAsync($"archive keygen {_archive.KeyFile} --rotate"));
            await PutAllAsync(pool, "2");
            await DrillAsync(time);
            cluster = (await pool.Admin.GetStatusAsync()).Nodes[0].Cluster;
            Succeeds(await RunAsync($"archive verify {Source} --all-spaces --cluster {cluster}"));
            await AssertAllAsync(pool.Endpoints, "2");

            var undo = _archive.Folder.File("undo.ndjson");
            var far = (await pool.Admin.GetSpaceAsync("far")).Cluster;
            Succeeds(await RunAsync($"dump {undo} --from {Source} --space far --cluster {far} --time {time}"));
            Succeeds(await pool.RunAsync($"load {undo} --space far"));
            Assert.Equal("k\tfar1\n", await DumpAsync(pool.Endpoints, "far"));

            await PutAllAsync(pool, "3");
        }

        await using var restored = new RestoredPool(1, 1);
        var began = Clock;
        Succeeds(await RunAsync(
            $"pool restore {Source} {restored.Data} --cluster {cluster} --nodes {restored[1]} --spares {restored[2]}"));
        await restored.StartAsync();

        await AssertAllAsync(restored.Contact, "3");
        await using var admin = await ConnectAsync(restored.Contact, "default");
        var spaces = await Poll.UntilAsync(() => admin.ListSpacesAsync(), all => all.All(space => space.HasFigures));
        Assert.All(spaces, space => Assert.InRange(space.Revision, began, Clock));
        Assert.Equal(["node2", "node1,node2"], spaces.Select(s => string.Join(',', s.Replicas.Select(r => r.Node))));
        Assert.Equivalent(WideOptions, spaces[1].Options);
        await using var wide = await ConnectAsync(restored.Contact, "wide");
        Assert.Equal(1280 * 1024, (await wide.GetLimitsAsync()).MaxValueBytes);
    }

    [Fact]
    [Trait(Tier.Name, Tier.Full)]
    public async Task The_root_backs_up_spaces_in_which_it_has_no_rights()
    {
        await using var pool = await StartAsync();
        var (whole, partial) = (_archive.Folder.File("whole"), _archive.Folder.File("partial"));
        var (large, tenant) = (new string('x', 1_000_000), new SpaceAdministrator("alice", "alice-password"));
        await pool.Admin.CreateSpaceAsync("locked", new() { QuotaBytes = 16 * TestPool.MiB, Replicas = 1 }, tenant);
        await using (var alice = await ConnectAsync(pool.Endpoints, "locked", "alice", "alice-password"))
            for (var i = 0; i < 3; i++) await alice.PutAsync($"large{i}", large);
        await NodeWithUsers.EnableAsync(pool.Admin);

        Assert.Equal(5, (await pool.RunAsync($"pool backup {whole}")).Code);
        Succeeds(await AsRootAsync($"pool backup {whole}", pool.Endpoints));
        Assert.Equal(["default", "far", "locked", "wide"], NamesIn(Succeeds(await RunAsync($"verify {whole} --json"))));

        await pool["node2"].KillAsync();
        var lacking = await AsRootAsync($"pool backup {partial}", pool.Endpoints);
        Fails(1, "the backup lacks far, wide\n", lacking);
        Assert.Equal(["default.rkv", "locked.rkv"], Directory.GetFiles(partial).Select(Path.GetFileName).Order());
        File.Copy(Path.Combine(whole, "wide.rkv"), Path.Combine(partial, "far.rkv"));
        Fails(3, "not verified: far, wide\n", await RunAsync($"verify {partial}"));

        await using var restored = new RestoredPool(2);
        Directory.CreateDirectory(Path.Combine(restored.Data, "node1", "lost+found"));
        Succeeds(await RunAsync($"pool restore {whole} {restored.Data} --nodes node1,node2"));
        await restored.StartAsync();
        await AssertAllAsync(restored.Contact, "1");
        await using var again = await ConnectAsync(restored.Contact, "locked", "alice", "alice-password");
        Assert.Equal([large, large, large], (await again.RangeAsync(KeyRange.Prefix("large"))).Items.Select(TextOf));
        Assert.Equal(5, (await AsRootAsync("get large0 --space locked", restored.Contact)).Code);
    }

    [Fact]
    public async Task A_space_is_replaced_copied_and_purged()
    {
        await using var pool = await StartAsync();
        var (time, files) = (await NowAsync(), _archive.Folder.File("files"));
        var first = (await pool.Admin.GetSpaceAsync("wide")).Cluster;
        Succeeds(await pool.RunAsync($"pool backup {files}"));
        await PutAllAsync(pool, "2");
        Fails(3, "use --replace", await pool.RunAsync($"space restore wide {files}"));

        foreach (var source in (string[])[$"{Source} --time {time}", files, $"{Source} --time {time}"])
        {
            var revision = await TestArchive.PutAsync(await pool.ConnectAsync("wide"), "k", "wrong");
            var began = Clock;
            Succeeds(await pool.RunAsync($"space restore wide {source} --replace"));
            Assert.Equal("k\twide1\n", await DumpAsync(pool.Endpoints, "wide"));
            var replaced = await pool.Admin.GetSpaceAsync("wide");
            Assert.InRange(replaced.Revision, Math.Max(revision + 1, began), Clock);
            Assert.Equivalent(WideOptions, replaced.Options);
        }

        await PutAllAsync(pool, "3");
        Succeeds(await pool.RunAsync($"space restore copy {Source} --space wide --quota 16MiB --replicas 1"));
        Assert.Equal("k\twide3\n", await DumpAsync(pool.Endpoints, "copy"));
        await TestArchive.PutAsync(await pool.ConnectAsync("copy"), "k", "last");
        Succeeds(await pool.RunAsync($"space restore copy {Source} --replace"));
        await pool.Admin.DeleteSpaceAsync("copy", "copy");
        Succeeds(await pool.RunAsync($"space restore copy {Source} --quota 16MiB --dry-run"));

        var living = (await pool.Admin.GetSpaceAsync("wide")).Cluster;
        Fails(3, "wide exists", await pool.RunAsync(Purge("wide")));
        Fails(3, "wide exists", await pool.RunAsync($"{Purge("wide")} --cluster {living}"));
        Succeeds(await pool.RunAsync($"{Purge("wide")} --cluster {first}"));
        Succeeds(await pool.RunAsync(Purge("copy")));
        Assert.Equal((0, 3), (ClustersOf("copy").Length, ClustersOf("wide").Length));
        await PutAllAsync(pool, "4");
        Assert.Equal(Spaces, NamesIn(Succeeds(await RunAsync($"archive verify {Source} --all-spaces --json"))));
        await AssertAllAsync(pool.Endpoints, "4");
    }

    private SpaceOptions WideOptions => new()
    {
        Replicas = 2,
        QuotaBytes = 24 * TestPool.MiB,
        EtcdPort = _etcdPort,
        RateLimit = 9000,
        UserRateLimit = 8000,
    };

    // The copy archives to the same URL, and deletes and purges a space of its own.
    private async Task DrillAsync(string time)
    {
        await using var drill = new RestoredPool(1);
        var live = ClustersOf("wide");
        Succeeds(await RunAsync($"pool restore {Source} {drill.Data} --nodes node1 --time {time}"));
        await drill.StartAsync(Settings);
        await AssertAllAsync(drill.Contact, "1");
        await using var admin = await ConnectAsync(drill.Contact, "default");
        await using var wide = await ConnectAsync(drill.Contact, "wide");
        await TestArchive.PutAsync(wide, "k", "drill");
        await admin.DeleteSpaceAsync("wide", "wide");
        await TestArchive.PutAsync(admin, "k", "drill");

        Succeeds(await AsRootAsync(Purge("wide"), drill.Contact));
        Fails(3, "may be another pool's", await AsRootAsync(Purge("wide"), drill.Contact));
        Assert.Equal(live, ClustersOf("wide"));
    }

    private async Task<TestPool> StartAsync()
    {
        var pool = await TestPool.StartAsync(1, 1, $"{Settings}, limits.value = 1MiB");
        await pool.Admin.DrainNodeAsync("node1");
        await pool.CreateAsync("far", replicas: 1);
        await pool.Admin.UndrainNodeAsync("node1");
        await pool.Admin.CreateSpaceAsync("wide", WideOptions);
        await (await pool.ConnectAsync("wide")).RaiseLimitsAsync(maxValueBytes: 1280 * 1024);
        await PutAllAsync(pool, "1");
        return pool;
    }

    private string Purge(string space) => $"archive purge {_archive.Url} --space {space} --confirm {space}";

    private string[] ClustersOf(string space) => Directory.GetDirectories(Path.Combine(_archive.Url, space));

    // A time that is after all earlier writes, and before all later ones.
    internal static async Task<string> NowAsync()
    {
        await Task.Delay(110);
        var now = DateTime.UtcNow;
        await Task.Delay(10);
        return $"{now:O}";
    }

    private static Task<long[]> PutAllAsync(TestPool pool, string suffix) => Task.WhenAll(Spaces.Select(async space =>
    {
        await using var client = await ConnectAsync(pool.Endpoints, space);
        return await TestArchive.PutAsync(client, "k", space + suffix);
    }));

    private static async Task AssertAllAsync(string contact, string suffix)
    {
        foreach (var space in Spaces) Assert.Equal($"k\t{space}{suffix}\n", await DumpAsync(contact, space));
    }

    private static async Task<string> DumpAsync(string contact, string space) =>
        Succeeds(await AsRootAsync($"dump --space {space}", contact));

    private static Task<RecoverKvClient> ConnectAsync(
        string contact, string space, string? user = null, string? password = null) => RecoverKvClient.ConnectAsync(
        contact,
        new() { Space = space, User = user, Password = password, Deadline = Poll.Limit, ConnectTimeout = Poll.Limit });

    private static string TextOf(KeyValue item) => System.Text.Encoding.UTF8.GetString(item.Value.Span);

    private static Task<CommandRun> RunAsync(string line) => CommandRun.OfAsync(line.Split(' '));

    // A space without authentication accepts any credentials.
    private static Task<CommandRun> AsRootAsync(string line, string contact) => CommandRun.OfAsync(
        $"{line} --contact {contact} --timeout 60 --user root --password-file -".Split(' '), NodeWithUsers.Password);

    /// <summary>The spaces for which JSON output has a result.</summary>
    internal static IEnumerable<string> NamesIn(string output) => output.TrimEnd().Split('\n')
        .Select(line => JsonNode.Parse(line)!).Where(json => json["problem"] is null)
        .Select(json => $"{json["space"]}");

    internal static string Succeeds(CommandRun run)
    {
        Assert.True(run.Code == 0, run.Error);
        return run.Output;
    }

    internal static void Fails(int code, string error, CommandRun run) =>
        Assert.True(run.Code == code && run.Error.Contains(error, StringComparison.Ordinal), $"{run}");
}
