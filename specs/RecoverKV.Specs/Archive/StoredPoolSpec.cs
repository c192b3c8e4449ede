using System.IO.Compression;
using RecoverKV.Specs.Host;
using static RecoverKV.Specs.Archive.PoolBackupSpec;

namespace RecoverKV.Specs.Archive;

/// <summary><c>pool restore</c> from the archive of 0.3.0, which has team-a, team-b and the deleted space
/// old.</summary>
public sealed class StoredPoolSpec : IDisposable
{
    private const string Restore = "pool restore URL DIR --nodes node1";
    private const string TeamB = "edbe4b52-2a09-43a8-83d0-f53d32595108";
    private static readonly string Sample = Path.Combine(Repository.Root, "specs/RecoverKV.Specs/Release/0.3.0");

    private readonly TemporaryFolder _folder = new();

    public StoredPoolSpec() => ZipFile.ExtractToDirectory(Path.Combine(Sample, "archive.zip"), _folder.File("URL"));

    public void Dispose() => _folder.Dispose();

    [Fact]
    [Trait(Tier.Name, Tier.Slow)]
    public async Task Up_runs_all_its_spaces()
    {
        Succeeds(await RunAsync(Restore));
        Fails(3, "already contains data", await RunAsync(Restore));
        Assert.DoesNotContain("127.0.0.1", File.ReadAllText(_folder.File("DIR", "node1", "spaces", "catalogue")));
        await using var up = await RunningUp.StartAsync(_folder.File("DIR"), _ => ["--no-grpc", "--nodes", "1"]);
        Assert.Equal(
            CommandRun.Success($"would delete {_folder.File("DIR", "node1")}\n"),
            await CommandRun.OfAsync(["up", "--data", _folder.File("DIR"), "--fresh", "--dry-run"]));

        foreach (var space in (string[])["default", "team-a", "team-b"])
        {
            var (code, output, error) = await up.RunAsync(
                $"dump --format ndjson --space {space} --timeout 60 --user root --password-file -".Split(' '),
                "root-password");
            Assert.True(code == 0, error);
            Assert.NotEmpty(output);
            string[] key = ["--key-file", Path.Combine(Sample, "archive.keys")];
            var archived = await CommandRun.OfAsync(
                ["dump", "--format", "ndjson", "--space", space, "--from", _folder.File("URL"), .. key]);
            Assert.Equal(archived.Output, output);
        }
    }

    [Fact]
    public async Task A_time_gives_the_spaces_of_that_time() => Assert.Equal(
        ["default", "old", "team-b"], NamesIn(Succeeds(await RunAsync($"{Restore} --time 1798509303"))));

    [Theory]
    [InlineData("team-a", "*", "the archive has nothing of it")]
    [InlineData("team-a", "0000000000000021-*", "the log of uids 18 to 21 is missing")]
    [InlineData("default", "*-20-*", "is newer than the archived catalogue")]
    public async Task A_space_that_cannot_be_restored_is_named_and_the_others_are_written(
        string space, string lost, string problem)
    {
        Array.ForEach(Directory.GetFiles(_folder.File("URL", space), lost, SearchOption.AllDirectories), File.Delete);

        var run = await RunAsync(Restore);

        Fails(1, problem, run);
        Assert.Contains("recoverkv space restore team-a SOURCE --", run.Error);
        Assert.Equal(["default", "team-b"], NamesIn(run.Output));
        Assert.Single(Directory.GetDirectories(_folder.File("DIR", "node1", "spaces")));
        Fails(3, problem, await RunAsync("archive verify URL --all-spaces"));
        Fails(3, problem, await RunAsync("archive verify URL"));
    }

    [Fact]
    public async Task Verify_covers_all_spaces_unless_one_is_named()
    {
        Assert.Equal(["default", "team-a", "team-b"], NamesIn(Succeeds(await RunAsync("archive verify URL"))));

        var one = await RunAsync("archive verify URL --space default");

        Assert.Equal(["default"], NamesIn(Succeeds(one)));
        Assert.Contains("\"otherSpaces\":[\"old\",\"team-a\",\"team-b\"]", one.Output);
        Assert.Contains("only the key space default. The archive also has old, team-a, team-b;", one.Error);
    }

    [Fact]
    public async Task The_operator_chooses_between_clusters_that_the_catalogue_cannot_tell_apart()
    {
        var other = Directory.GetDirectories(_folder.File("URL", "old")).Single();
        Directory.Move(other, _folder.File("URL", "team-b", Path.GetFileName(other)));

        Fails(1, "--space-clusters ID", await RunAsync(Restore));
        Directory.Delete(_folder.File("DIR"), recursive: true);
        Assert.Contains(TeamB, Succeeds(await RunAsync($"{Restore} --space-clusters {TeamB}")));
    }

    [Theory]
    [InlineData($"{Restore} --spares node2", 2, "is not ID@HOST:PORT")]
    [InlineData($"{Restore} --spares node1@a:1", 2, "node1 is given for two nodes")]
    [InlineData($"{Restore} --space-clusters 5be6be2e-a3a6-4de0-a71d-395328d2f0a3", 2, "none of the catalogue's")]
    [InlineData($"{Restore} --time 2020-01-01T00:00:00Z", 3, "starts after that point")]
    [InlineData("pool restore a.rkv DIR", 2, "reads a single backup file")]
    [InlineData("space restore default URL", 2, "restored offline")]
    [InlineData("archive purge URL --space default --confirm default", 2, "cannot be purged")]
    [InlineData("archive purge URL --space old", 2, "repeat its name")]
    public async Task A_refused_command_writes_nothing(string line, int code, string error)
    {
        Fails(code, error, await RunAsync(line));
        Assert.False(Path.Exists(_folder.File("DIR")));
    }

    private Task<CommandRun> RunAsync(string line) => CommandRun.OfAsync(
    [
        .. line.Split(' ').Select(word => word is "URL" or "DIR" ? _folder.File(word) : word),
        "--key-file", Path.Combine(Sample, "archive.keys"), "--json",
    ]);
}
