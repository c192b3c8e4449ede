using System.IO.Compression;
using System.Text.Json.Nodes;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Server.Archive;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Archive.Stores;
using RecoverKV.Specs.Client;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Archive;

/// <summary><c>history</c> and <c>revert</c> with <c>--from</c>. ReleasedDataSpec describes the samples.</summary>
public sealed class ArchiveHistorySpec : IDisposable
{
    private static readonly Guid SampleCluster = new("ebf33944-34eb-4b9a-a9b0-1a2e6733dfeb");

    private readonly TestArchive _archive = new();

    public void Dispose() => _archive.Dispose();

    [Theory]
    [InlineData("0.3.0", "default", "13 11 4 3 2")]
    [InlineData("0.4.0", "default", "13 11 4 3 2")]
    [InlineData("0.5.0", "default", "13 11 4 3 2")]
    [InlineData("0.5.0", "team-a", "11 4 3 2")]
    [InlineData("0.6.0", "default", "13 11 4 3 2")]
    [InlineData("0.6.0", "team-a", "11 4 3 2")]
    [InlineData("0.7.0", "default", "13 11 4 3 2")]
    [InlineData("0.7.0", "team-a", "11 4 3 2")]
    public async Task The_archive_of_a_release_has_users_and_times(string release, string space, string revisions)
    {
        Extract(release);

        var run = await RunAsync($"history config/ --prefix --diff --space {space}");

        Assert.Equal(revisions, Revisions(run));
        Assert.Matches(@"11 +20\S+Z +root +changed config/colour\n +- green\n +\+ blue\n", run.Output);
    }

    [Fact]
    public async Task The_filters_and_the_hint_work_on_an_archive_too()
    {
        Extract("0.6.0");

        Assert.Equal("13 11", Revisions(await RunAsync("history config/ --prefix --by root --limit 2")));
        Assert.Equal(1, (await RunAsync("history config/ --prefix --by nobody")).Code);
        Assert.Equal(1, (await RunAsync("history config/ --prefix --since 1s")).Code);
        Assert.Contains("add --prefix", (await RunAsync("history config/")).Error);
    }

    [Fact]
    public async Task A_missing_segment_is_reported_and_never_passed_over()
    {
        Extract("0.5.0");
        File.Delete(_archive.Files("log").Single(file => file.EndsWith("1798870949348-59", StringComparison.Ordinal)));
        await using var cluster = new FakeCluster { Store = SampleCluster };

        var run = await RunAsync("history config/ --prefix");

        Assert.Equal("4 3 2", Revisions(run));
        Assert.Contains("lacks the revisions 11 to 20", run.Error);
        foreach (var target in new[] { "--revision 11", "--revision 13", "--to-revision 12" })
            Assert.Contains("59 to 64 is missing", (await RevertAsync(cluster, $"config/ --prefix {target}")).Error);
    }

    [Fact]
    public async Task A_listing_that_exceeds_its_memory_continues_with_another_replay()
    {
        Extract("0.5.0");
        using var store = IObjectStore.Open(ArchiveLocation.Parse(_archive.Url, "URL", new S3Options()));
        var archive = new ClusterArchive(store, "default", SampleCluster, () => KeyRing.Load(_archive.KeyFile));
        var inventory = await Inventory.ReadAsync(archive, default);
        var history = new ArchiveHistory(archive, inventory, (_, _) => { }, Assert.Fail) { ListedBytes = 600 };

        var all = await history.ListAsync(new HistoryOptions(), 1, default).ToListAsync();

        Assert.Equal(Enumerable.Range(2, 12).Reverse(), all.Select(item => (int)item.Entry.Revision));
    }

    [Fact]
    public async Task Another_cluster_s_archive_must_be_named_and_brings_back_no_leased_key()
    {
        Extract("0.5.0");
        await using var cluster = new FakeCluster { Store = Guid.NewGuid() };

        var refused = await RevertAsync(cluster, "gone --revision 6");
        var named = await RevertAsync(cluster, "--all-keys --yes --to-revision 8 --cluster ebf3");

        Assert.Equal((2, 0), (refused.Code, named.Code));
        Assert.Contains("choose one with --cluster", refused.Error);
        Assert.Contains("not of this one", named.Error);
        Assert.Equal("config/colour\tgreen\nconfig/size\t10\n", (await CommandRun.OfAsync(cluster, "scan")).Output);
    }

    [Theory]
    [InlineData(1798870907, null, "2")]
    [InlineData(1798870908, null, "3")]
    [InlineData(1798870000, null, "the archive starts after")]
    [InlineData(1798880000, 21L, "21")]
    [InlineData(1798880000, 22L, "the archive does not cover that time")]
    public async Task A_time_names_a_revision_unless_the_archive_lags(long second, long? present, string expected)
    {
        Extract("0.5.0");
        using var store = IObjectStore.Open(ArchiveLocation.Parse(_archive.Url, "URL", new S3Options()));
        var archive = new ClusterArchive(store, "default", SampleCluster, () => KeyRing.Load(_archive.KeyFile));
        var inventory = await Inventory.ReadAsync(archive, default);
        var history = new ArchiveHistory(archive, inventory, (_, _) => { }, Assert.Fail) { Present = present };

        var found = history.RevisionAtAsync(DateTimeOffset.FromUnixTimeSeconds(second), default);

        if (long.TryParse(expected, out var revision)) Assert.Equal(revision, await found);
        else Assert.StartsWith(expected, (await Assert.ThrowsAsync<ArchiveException>(() => found)).Message);
    }

    [Fact]
    public async Task A_compacted_delete_is_found_and_reverted_also_after_a_restore()
    {
        await using var cluster = await _archive.StartAsync();
        var client = cluster.Client;
        foreach (var key in new[] { "a/1", "a/2", "a/3" }) await client.PutAsync(key, "old");
        var mistake = await client.Transaction().Then(Operation.Delete(KeyRange.Prefix("a/"))).CommitAsync();
        await client.CompactAsync(mistake.Revision);
        await client.PutAsync("a/2", "again");
        await client.CompactAsync((await client.DeleteAsync("a/2")).Revision);
        await TestArchive.PutAsync(client, "a/3", "fixed");

        Assert.Equal("8 7 6 5 4 3 2", Revisions(await RunAsync("history a/ --prefix")));
        Assert.Equal("6 5", Revisions(await RunAsync("history a/ --prefix --before 7 --limit 2")));
        var time = JsonNode.Parse((await RunAsync("history a/3 --json")).Output.Split('\n')[0])!["time"];
        var revert = $"revert a/ --prefix -c {cluster.Endpoints}";
        Assert.Contains("at revision 8,", (await RunAsync($"{revert} --to-time {time} --dry-run")).Output);
        Assert.Contains("the archive ends before", (await RunAsync($"{revert} --revision 9")).Error);
        Assert.EndsWith("restored 1, deleted 0, skipped 2\n", (await RunAsync($"{revert} --revision 5")).Output);
        Assert.Equal(["old", "fixed"], await client.ScanAsync(KeyRange.All).Select(item => item.Text).ToListAsync());

        await using var copy = await _archive.StartAsync(1, await _archive.RestoreAsync("--revision", "8"));
        var earlier = (await client.GetStatusAsync()).Nodes[0].Cluster;
        revert = $"revert a/ --prefix --to-revision 4 -c {copy.Endpoints}";
        Assert.Matches($"starts after that point.*{earlier}", (await RunAsync(revert)).Error);
        Assert.Equal("restored 3, deleted 0, skipped 0\n", (await RunAsync($"{revert} --cluster {earlier}")).Output);
    }

    private static string Revisions(CommandRun run) => run.Code != 0 ? run.Error : string.Join(
        ' ', run.Output.Split('\n').Select(line => line.Split(' ')[0]).Where(word => word.Length > 0));

    private Task<CommandRun> RunAsync(string line) => _archive.RunAsync([.. line.Split(' '), "--from", _archive.Url]);

    private Task<CommandRun> RevertAsync(FakeCluster cluster, string line) =>
        RunAsync($"revert {line} -c {cluster.ContactPoints[0]}");

    private void Extract(string release)
    {
        var samples = Path.Combine(Repository.Root, "specs/RecoverKV.Specs/Release", release);
        ZipFile.ExtractToDirectory(Path.Combine(samples, "archive.zip"), _archive.Url);
        File.WriteAllText(_archive.KeyFile, File.ReadAllText(Path.Combine(samples, "archive.keys")));
    }
}
