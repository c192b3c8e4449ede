using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Specs.Storage;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Host;

/// <summary><c>--bump-revision</c> of <c>restore</c> and <c>rescue</c>.</summary>
public sealed class BumpRevisionSpec : IDisposable
{
    private const long Bump = 1_000_000_000_000;

    private const string Continues = "recoverkv: the new cluster continues.*\n";

    private readonly TemporaryFolder _folder = new();
    private readonly KeyValueState _source = new();

    public BumpRevisionSpec()
    {
        _source.Apply(U(1), WriteRequestCodec.Create(0, 1, 0, []));
        for (var i = 1; i <= 10; i++) _source.Apply(_source.Applied.Next, Write(1, i, Put("k", $"v{i}")));
        Backup.Write(BackupFile, _source, new BackupInfo(Guid.NewGuid(), _source.Applied, _source.Totals, 8 << 20));
    }

    public static TheoryData<string> Commands => ["restore", "rescue"];

    private string BackupFile => _folder.File("backup.rkv");

    private string Target => _folder.File("new");

    public void Dispose() => _folder.Dispose();

    [Theory]
    [MemberData(nameof(Commands))]
    public async Task Revisions_and_uids_continue_above_the_bump_and_earlier_revisions_are_compacted(string command)
    {
        var (code, error) = await RunAsync(command, "--bump-revision", $"{Bump}");
        Assert.Equal(0, code);
        Assert.Matches($"^{NeedsNote(command)}{Continues}recoverkv: warning: .*beyond the bumped revision.*\n$", error);

        var state = Load();
        Assert.Equal((11 + Bump, 11 + Bump, _source.Digest), (state.Revision, state.Applied.Value, state.Digest));
        foreach (var old in new[] { 5, 11, 1018, 10 + Bump })
        {
            Assert.Equal(ReadStatus.Compacted, ReadAt(state, old).Status);
            Assert.Equal(WatchStatus.Compacted, WatchFrom(state, old));
        }

        // A restored cluster has no sessions, and opening one takes a uid.
        state.Apply(state.Applied.Next, WriteRequestCodec.Create(0, 1, 0, []));
        var written = state.Apply(state.Applied.Next, Write(state.Applied.Value, 1, Put("k", "later")));
        Assert.Equal((12 + Bump, 13 + Bump), (written.Revision, written.Uid));
        Assert.Equal("v10"u8, Assert.Single(ReadAt(state, 11 + Bump).Items).Version.Value.Span);
    }

    [Theory]
    [MemberData(nameof(Commands))]
    public async Task With_0_there_is_a_warning_and_the_history_stays(string command)
    {
        var (code, error) = await RunAsync(command, "--bump-revision", "0");
        Assert.Equal(0, code);
        Assert.Matches($"^{NeedsNote(command)}{Continues}recoverkv: warning: .*tokens will repeat.*\n$", error);
        var state = Load();
        Assert.Equal((11, 11, ReadStatus.Done), (state.Revision, state.Applied.Value, ReadAt(state, 5).Status));
    }

    [Theory]
    [MemberData(nameof(Commands))]
    public async Task Without_it_the_numbers_go_up_and_earlier_revisions_are_compacted(string command)
    {
        var (code, error) = await RunAsync(command);
        Assert.Equal(0, code);
        Assert.Matches($"^{NeedsNote(command)}{Continues}$", error);

        var state = Load();
        Assert.InRange(Math.Min(state.Revision, state.Applied.Value), RevisionBump.Margin, 1L << 53);
        Assert.Equal((ReadStatus.Compacted, WatchStatus.Compacted), (ReadAt(state, 11).Status, WatchFrom(state, 12)));
    }

    // Each store takes 900,000 writes a second until it is lost, and no restore knows of it.
    [Theory]
    [InlineData(2027)]
    [InlineData(2060)]
    public void Restores_of_any_earlier_backup_start_above_all_stores_before_them(int year)
    {
        var (now, random, seen) = (new DateTimeOffset(year, 3, 1, 0, 0, 0, default), new Random(year), 200L);
        List<StoreFigures> backups = [new(100, 100)];
        for (var restores = 0; restores < 200; restores++)
        {
            var data = backups[random.Next(backups.Count)];
            var start = data.Revision + new RevisionBump().Above(data, [], now);
            Assert.InRange(start, seen + 1, MessageValidator.UidsAhead / 2);

            var seconds = random.Next(1, 100);
            (now, seen) = (now.AddSeconds(seconds), start + 900_000L * seconds);
            backups.Add(new(start + 5, start + 5));
        }
    }

    [Fact]
    public void With_a_clock_that_is_behind_the_known_numbers_and_a_margin_decide() => Assert.Equal(
        4900 + RevisionBump.Margin,
        new RevisionBump().Above(new(100, 90), [new(5000, 70), null], DateTimeOffset.UnixEpoch));

    [Theory]
    [InlineData("restore", "-1")]
    [InlineData("restore", "1e9")]
    [InlineData("rescue", "1000000000001")]
    [InlineData("rescue", "9223372036854775807")]
    [InlineData("rescue", "99999999999999999999")]
    public async Task A_bad_number_is_a_usage_error(string command, string bump)
    {
        var (code, error) = await RunAsync(command, "--bump-revision", bump);
        Assert.Equal(2, code);
        Assert.Contains("expected an integer from 0 to 1000000000000", error, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Target));
    }

    [Fact]
    public void Repeated_bumps_cannot_reach_uids_that_a_node_with_an_empty_disk_would_refuse()
    {
        var info = Backup.Verify(BackupFile) with { At = U(MessageValidator.UidsAhead / 2 - 5) };
        Assert.EndsWith(
            "at most 5", Assert.Throws<BadBackupException>(() => info.Bumped(6)).Message, StringComparison.Ordinal);
    }

    private static string NeedsNote(string command) =>
        command == "restore" ? "recoverkv: note: the data takes 1MiB .*\n" : "";

    private static ScanReply ReadAt(KeyValueState state, long revision) => state.Answer(
        new ScanRequest(
            1, ReadConsistency.Stale, default, 10, Range: KeyRange.All,
            Query: new RangeQuery { Range = KeyRange.All, Revision = revision }), 1000);

    private static WatchStatus WatchFrom(KeyValueState state, long revision)
    {
        var answers = new List<WatchAnswer>();
        new WatchTable(state, (_, answer) => answers.Add(answer), 1000)
            .Begin(Ann, new WatchRequest(1, KeyRange.All, revision));
        return Assert.Single(answers).Status;
    }

    private KeyValueState Load() => StoredCheckpoint.Load(Path.Combine(Target, "a", CheckpointFile.Name)).State;

    private async Task<(int Code, string Error)> RunAsync(string command, params string[] options)
    {
        var old = _folder.File("old");
        if (command == "rescue") Backup.Restore(BackupFile, old, ["a"]);
        string[] paths = command == "rescue" ? [Target, Path.Combine(old, "a")] : [BackupFile, Target];
        using var terminal = new TestTerminal();
        var code = await TestedCli.RunAsync([command, .. paths, "--nodes", "a", .. options], terminal.Terminal);
        return (code, terminal.Error);
    }
}
