using Google.Protobuf;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Testing;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Archive;

/// <summary>The committed sample of format 1, whole and damaged. Its first snapshot is empty. Revisions 2 and 3 put
/// <c>leased</c> and <c>k=1</c>, a second snapshot has a user and a raised limit, and three more segments put
/// <c>k=2</c> to <c>k=4</c>.</summary>
public sealed class StoredArchiveSpec : IDisposable
{
    private readonly TestArchive _archive = new();

    public StoredArchiveSpec()
    {
        var sample = Path.Combine(Repository.Root, "specs", "RecoverKV.Specs", "Archive", "format-1");
        foreach (var file in Directory.GetFiles(sample, "*", SearchOption.AllDirectories))
        {
            var copy = _archive.Folder.File(Path.GetRelativePath(sample, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy, overwrite: true);
        }
    }

    public void Dispose() => _archive.Dispose();

    [Fact]
    public async Task The_sample_restores_whole_and_at_each_revision()
    {
        await _archive.OutputAsync("archive", "verify", _archive.Url, "--all");
        for (var i = 1; i <= 4; i++) Assert.Equal($"k\t{i}\n", await _archive.DumpAsync("--revision", $"{i + 2}"));

        await using var cluster = await RecoverKvTestCluster.StartAsync(
            1, await _archive.RestoreAsync("--keep-revision"));

        var client = cluster.Client;
        Assert.Equal(("4", "v"), ((await client.GetAsync("k")).Text, (await client.GetAsync("leased")).Text));
        Assert.Equal(["alice"], await client.ListUsersAsync());
        Assert.Equal(7, (await client.PutAsync("large", new string('v', 1900 * 1024))).Revision);
    }

    [Theory]
    [InlineData("has been altered")]
    [InlineData("is truncated")]
    [InlineData("has been swapped")]
    [InlineData("is missing")]
    [InlineData("is not encrypted")]
    [InlineData("wrong key")]
    public async Task A_bad_segment_is_named_and_nothing_is_restored(string problem)
    {
        var file = _archive.Files("log")[^2];
        Damage(file, problem);

        var restore = await _archive.RunAsync("restore", _archive.Url, _archive.Folder.File("out"));
        var verify = await _archive.RunAsync("archive", "verify", _archive.Url);

        Assert.Equal((3, 3, false), (restore.Code, verify.Code, Path.Exists(_archive.Folder.File("out"))));
        var name = problem == "is missing" ? $"uids {file.Split('-')[^1]} to" : Path.GetFileName(file);
        Assert.All([restore.Error, verify.Error], error => Assert.Matches($"{name}.*{problem}", error));
        Assert.Equal("k\t2\n", await _archive.DumpAsync("--uid", restore.Error.Split("--uid ")[1].Split(' ')[0]));
    }

    [Theory]
    [InlineData("parts", "is missing")]
    [InlineData("parts", "has been swapped")]
    [InlineData("snapshots", "has been altered")]
    public async Task A_bad_snapshot_is_named_and_an_older_one_is_used(string kind, string problem)
    {
        var file = _archive.Files(kind)[^1];
        Damage(file, problem);

        var dump = await _archive.RunAsync("dump", "--from", _archive.Url);

        Assert.Equal((0, "k\t4\n"), (dump.Code, dump.Output));
        Assert.Contains($"{Path.GetFileName(file)} {problem}", dump.Error);
        Assert.Equal(3, (await _archive.RunAsync("archive", "verify", _archive.Url)).Code);
    }

    [Fact]
    public void No_changed_byte_and_no_shorter_object_is_accepted()
    {
        foreach (var keys in new[] { KeyRing.Load(_archive.KeyFile), KeyRing.Load(null) })
        {
            var bytes = ObjectSeal.Seal("name", new byte[10_000], keys);
            Assert.InRange(bytes.Count, 1, 1000);
            Assert.Equal(new byte[10_000], ObjectSeal.Open("name", bytes.ToArray(), keys));
            for (var i = 0; i < bytes.Count; i++)
            {
                var changed = bytes.ToArray();
                changed[i] ^= 1;
                Assert.Throws<BadObjectException>(() => ObjectSeal.Open("name", changed, keys));
                Assert.Throws<BadObjectException>(() => ObjectSeal.Open("name", bytes[..i].ToArray(), keys));
            }
        }
    }

    [Fact]
    public async Task A_replay_that_gives_another_digest_fails()
    {
        var (file, keys) = (_archive.Files("log")[^1], KeyRing.Load(_archive.KeyFile));
        var segment = Segment.Parser.ParseFrom(ObjectSeal.Open(NameOf(file), File.ReadAllBytes(file), keys));
        segment.Marks[^1].Digest++;
        File.WriteAllBytes(file, [.. ObjectSeal.Seal(NameOf(file), segment.ToByteArray(), keys)]);

        Assert.Contains("but the replay gives", (await _archive.RunAsync("dump", "--from", _archive.Url)).Error);
    }

    [Theory]
    [InlineData(0, "reached revision 6")]
    [InlineData(1, "have different writes")]
    public async Task Overlapping_segments_must_agree(byte change, string outcome)
    {
        var (file, keys) = (_archive.Files("log")[^1], KeyRing.Load(_archive.KeyFile));
        var segment = Segment.Parser.ParseFrom(ObjectSeal.Open(NameOf(file), File.ReadAllBytes(file), keys));
        segment.Entries = ByteString.CopyFrom([.. segment.Entries.Span[..^1], (byte)(segment.Entries[^1] ^ change)]);
        var name = SegmentName.Parse(Path.GetFileName(file), 0)!;
        var other = file.Replace($"{name.End.Time}", $"{name.End.Time + 1}");
        File.WriteAllBytes(other, [.. ObjectSeal.Seal(NameOf(other), segment.ToByteArray(), keys)]);

        Assert.Contains(outcome, (await _archive.RunAsync("dump", "--from", _archive.Url)).Error);
    }

    [Fact]
    public async Task A_bump_counts_from_the_end_of_the_archive()
    {
        var run = await _archive.RunAsync(
            "restore", _archive.Url, _archive.Folder.File("out"), "--revision", "2", "--bump-revision", "1");

        Assert.Contains($"and uid {(int)(await _archive.ListAsync())["ranges"]![0]!["to"]!["uid"]! + 1};", run.Error);
    }

    [Theory]
    [InlineData("--revision 7", 3, "ends before that point")]
    [InlineData("--time 2020-01-01T00:00:00.123456789Z", 3, "starts after that point")]
    [InlineData("--time 2020-01-01T00:00", 2, "with its zone")]
    [InlineData("--time 9020-01-01T00:00Z", 2, "in the future")]
    [InlineData("--uid 1 --revision 1", 2, "only one of")]
    [InlineData("--cluster xyz", 2, "the archive has only")]
    public async Task A_point_that_it_does_not_have_is_refused(string options, int code, string cause)
    {
        var run =
            await _archive.RunAsync(["restore", _archive.Url, _archive.Folder.File("out"), .. options.Split(' ')]);

        Assert.Equal(code, run.Code);
        Assert.Contains(cause, run.Error);
    }

    [Fact]
    public async Task A_restore_needs_the_key_and_never_writes_over_data()
    {
        string[] restore = ["restore", _archive.Url, _archive.Folder.File("out")];

        Assert.Contains("no key file is given", (await CommandRun.OfAsync(restore)).Error);
        Assert.Contains("reached revision 6", (await _archive.RunAsync(restore)).Error);
        Assert.Contains("already contains data", (await _archive.RunAsync(restore)).Error);
    }

    [Theory]
    [InlineData("archive list URL")]
    [InlineData("restore URL DIR")]
    public async Task A_command_names_the_key_spaces_that_it_does_not_cover(string line)
    {
        foreach (var directory in new[] { $"team-b/{Guid.NewGuid()}", $"team-a/{Guid.NewGuid()}", "photos/2026" })
            Directory.CreateDirectory(Path.Combine(_archive.Url, directory));

        var (text, json, absent) = (await RunAsync(""), await RunAsync(" --json"), await RunAsync(" --space team-c"));

        Assert.Equal((0, 0, 3), (text.Code, json.Code, absent.Code));
        Assert.Contains("only the key space default. The archive also has team-a, team-b;", text.Output + text.Error);
        Assert.Contains("\"space\":\"default\",\"otherSpaces\":[\"team-a\",\"team-b\"]", json.Output);
        Assert.Contains("it has default, team-a, team-b", absent.Error);

        Task<CommandRun> RunAsync(string options) => _archive.RunAsync(Array.ConvertAll(
            (line + options).Split(' '),
            word => word switch { "URL" => _archive.Url, "DIR" => _archive.Folder.File($"out{options}"), _ => word }));
    }

    private string NameOf(string file) => Path.GetRelativePath(_archive.Url, file).Replace('\\', '/');

    private void Damage(string file, string problem)
    {
        var (bytes, otherKey) = (File.ReadAllBytes(file), _archive.Folder.File("other"));
        File.WriteAllText(otherKey, KeyRing.Generate());
        File.WriteAllBytes(file, problem switch
        {
            "has been altered" => [.. bytes[..^20], (byte)~bytes[^20], .. bytes[^19..]],
            "is truncated" => bytes[..^1],
            "has been swapped" => File.ReadAllBytes(Directory.GetFiles(Path.GetDirectoryName(file)!).Min()!),
            _ => ObjectSeal.Seal(
                NameOf(file), ObjectSeal.Open(NameOf(file), bytes, KeyRing.Load(_archive.KeyFile)),
                KeyRing.Load(problem == "wrong key" ? otherKey : null)).ToArray(),
        });
        if (problem == "is missing") File.Delete(file);
    }
}
