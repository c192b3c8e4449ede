using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Host;

/// <summary><c>--bump-revision</c> of <c>restore</c> and <c>rescue</c>.</summary>
public sealed class BumpRevisionSpec : IDisposable
{
    private const long Bump = 1_000_000_000_000;

    private readonly TemporaryFolder _folder = new();
    private readonly KeyValueState _source = new();

    public BumpRevisionSpec()
    {
        _source.Apply(U(1), WriteRequestCodec.Create(0, 1, 0, []));
        for (var i = 1; i <= 10; i++) _source.Apply(_source.Applied.Next, Write(1, i, Put("k", $"v{i}")));
        var capture = _source.Capture();
        using var file = CheckpointFile.Open(BackupFile);
        while (capture.Next(50, 10_000) is { } part) file.Take(_source.Applied, part);
        Backup.Finish(file, new BackupInfo(Guid.NewGuid(), _source.Applied, capture.Totals, 8 << 20));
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
        var warning = command == "restore" ? "recoverkv: warning: a backup does not show what an archive has.*\n" : "";
        Assert.Matches($"^{NeedsNote(command)}recoverkv: the new cluster continues.*\n{warning}$", error);

        var state = Load();
        Assert.Equal((11 + Bump, 11 + Bump, _source.Digest), (state.Revision, state.Applied.Value, state.Digest));
        foreach (var old in new[] { 5, 11, 1018, 10 + Bump })
        {
            Assert.Equal(ReadStatus.Compacted, ReadAt(state, old).Status);
            Assert.Equal(WatchStatus.Compacted, WatchFrom(state, old));
        }

        var written = state.Apply(state.Applied.Next, Write(1, 11, Put("k", "later")));
        Assert.Equal((12 + Bump, 12 + Bump), (written.Revision, written.Uid));
        Assert.Equal("v10"u8, Assert.Single(ReadAt(state, 11 + Bump).Items).Version.Value.Span);
    }

    [Theory]
    [MemberData(nameof(Commands))]
    public async Task Without_it_there_is_a_warning_and_the_history_stays(string command)
    {
        var (code, error) = await RunAsync(command);
        Assert.Equal(0, code);
        Assert.Matches($"^{NeedsNote(command)}recoverkv: warning: .*revision 11 .*--bump-revision.*\n$", error);
        Assert.Equal(ReadStatus.Done, ReadAt(Load(), 5).Status);
    }

    [Theory]
    [InlineData("restore", "-1")]
    [InlineData("restore", "0")]
    [InlineData("restore", "1e9")]
    [InlineData("rescue", "1000000000001")]
    [InlineData("rescue", "9223372036854775807")]
    [InlineData("rescue", "99999999999999999999")]
    public async Task A_bad_number_is_a_usage_error(string command, string bump)
    {
        var (code, error) = await RunAsync(command, "--bump-revision", bump);
        Assert.Equal(2, code);
        Assert.Contains("expected an integer from 1 to 1000000000000", error, StringComparison.Ordinal);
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
        command == "restore" ? "recoverkv: note: the data takes 1 MiB .*\n" : "";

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

    private KeyValueState Load()
    {
        var state = new KeyValueState();
        CheckpointReader.Load(Path.Combine(Target, "a", CheckpointFile.Name), state);
        return state;
    }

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
