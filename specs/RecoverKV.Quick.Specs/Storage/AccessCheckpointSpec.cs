using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Storage;

/// <summary>R10, R16: checkpoints, state transfers and backups have the users, the roles and the owners of
/// sessions.</summary>
public sealed class AccessCheckpointSpec : CheckpointFileFixture
{
    // Of the password "secret".
    private static readonly byte[] Hash = Convert.FromHexString(
        "01e8030000000102030405060708090a0b0c0d0e0f4efb2bbb6d2eb58ea8deaed54417ae2fd87fd50a8a8568709363da60d4560606");

    private static readonly Principal Alice = Principal.Named("alice");

    private static string Committed(string file) =>
        Path.Combine(Repository.Root, "specs/RecoverKV.Specs/Storage", file);

    private static WriteAnswer Apply(KeyValueState state, Principal principal, WriteRequest request)
    {
        request = WriteRequestCodec.Stamp(request, principal);
        state.Apply(state.Applied.Next, request);
        return state.Sessions.Find(request)!;
    }

    private static long Open(KeyValueState state, Principal principal)
    {
        Apply(state, principal, WriteRequestCodec.Create(0, 1, 0, []));
        return state.Applied.Value;
    }

    private static void Change(KeyValueState state, params ChangeAccess[] changes)
    {
        var (session, number) = (Open(state, Principal.Node), 0);
        foreach (var change in changes)
        {
            var request = WriteRequestCodec.Create(session, ++number, 0, [], command: change);
            Assert.Equal(WriteStatus.Done, Apply(state, Principal.Node, request).Status);
        }
    }

    /// <summary>Enables authentication, and returns a session of Alice that has one refused write.</summary>
    private static long Fill(KeyValueState state)
    {
        var permission = new Permission(PermissionType.ReadWrite, KeyRange.Prefix("app/"));
        Change(
            state,
            new(AccessAction.AddUser) { User = "root" },
            new(AccessAction.GrantRole) { User = "root", Role = "root" },
            new(AccessAction.AddRole) { Role = "app" },
            new(AccessAction.GrantPermission) { Role = "app", Permission = permission },
            new(AccessAction.AddUser) { User = "alice", Hash = Hash },
            new(AccessAction.GrantRole) { User = "alice", Role = "app" },
            new(AccessAction.Enable));
        var session = Open(state, Alice);
        Apply(state, Alice, Write(session, 1, Put("app/k", "v")));
        Apply(state, Alice, Write(session, 2, Put("other", "v")));
        return session;
    }

    private static void AssertFilled(KeyValueState state, long session)
    {
        Assert.True(state.Access.IsEnabled);
        Assert.Equal(["alice", "root"], state.Access.Users.Keys);
        Assert.True(PasswordHash.Matches(state.Access.Users["alice"].Hash.Span, "secret"));
        Assert.Null(state.RulesFor(Alice).CheckReading(KeyRange.Prefix("app/")));
        Assert.NotNull(state.RulesFor(Alice).CheckReading(KeyRange.All));
        Assert.True(state.Sessions.IsOwnedBy(session, state.Access.RightsOf(Alice)!.Owner));
        Assert.Equal(AccessError.PermissionDenied, state.Sessions.Find(Write(session, 2, Put("other", "v")))!.Error);
    }

    private static KeyValueState Loaded(string path)
    {
        var state = new KeyValueState();
        CheckpointReader.Load(path, state);
        return state;
    }

    private long FormatOfStore()
    {
        using var connection = CheckpointReader.OpenForReading(Store);
        return CheckpointFile.FormatOf(connection);
    }

    private void Save(KeyValueState state, bool finish = true)
    {
        using var file = CheckpointFile.Open(Store);
        var capture = state.Capture();
        file.Begin(capture.IsAll);
        while (capture.Next(3, 1000) is { } part) file.Write(part);
        if (finish) file.Finish(Head(capture));
    }

    private StateChunk Part(StateCursor? after, long bytes) =>
        StateCodec.DecodeChunk(StateCodec.Encode(CheckpointReader.Part(Store, null, after, bytes)!.Value.Chunk));

    /// <summary>store-v5.db never changes; a new format gets a file of its own beside it. To make one, run this spec
    /// with RECOVERKV_STORE_OUT=PATH in the environment.</summary>
    [Fact]
    public void The_committed_file_of_format_5_keeps_loading_and_is_what_is_written()
    {
        var session = Fill(State);
        Save();
        if (Environment.GetEnvironmentVariable("RECOVERKV_STORE_OUT") is { Length: > 0 } output)
            File.Copy(Store, output, overwrite: true);
        AssertFilled(Load().State, session);
        File.Copy(Committed("store-v5.db"), Store, overwrite: true);
        var committed = Load().State;
        Assert.Equal((5, State.Digest), (FormatOfStore(), committed.Digest));
        AssertFilled(committed, session);
    }

    [Theory]
    [InlineData("store-v1.db")]
    [InlineData("store-v2.db")]
    [InlineData("store-v3.db")]
    [InlineData("store-v4.db")]
    public void A_file_gets_format_5_with_its_first_user_and_not_before(string file)
    {
        File.Copy(Committed(file), Store);
        var state = Load().State;
        Open(state, Principal.Node);
        Save(state);
        Assert.Equal(4, FormatOfStore());

        var session = Fill(state);
        Save(state, finish: false);
        Assert.Equal((4, true), (FormatOfStore(), Load().State.Access.IsEmpty));
        state = Load().State;
        Fill(state);
        Save(state);
        Assert.Equal((5, state.Digest), (FormatOfStore(), Load().State.Digest));
        AssertFilled(Load().State, session);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_deleted_user_is_gone_from_the_next_checkpoint(bool isAll)
    {
        Fill(State);
        Save();
        Change(State, new(AccessAction.DeleteUser) { User = "alice" }, new(AccessAction.AddUser) { User = "bob" });
        if (isAll) State.AbandonCapture();
        Save();
        Assert.Equal(["bob", "root"], Load().State.Access.Users.Keys);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(300)]
    [InlineData(1_000_000)]
    public void A_transfer_resumes_after_each_part(long bytes)
    {
        var session = Fill(State);
        Save();
        var incoming = Store + CheckpointFile.Incoming;
        for (StateCursor? after = null; ;)
        {
            var chunk = Part(after, bytes);
            using (var file = CheckpointFile.Open(incoming)) file.Take(State.Applied, chunk.Part);
            if (chunk.Next is not { } next) break;
            after = StateCodec.DecodeCursor(StateCodec.Encode(CheckpointReader.Progress(incoming)!.After));
            Assert.Equal((next.Kind, next.Number), (after.Kind, after.Number));
        }

        using (var file = CheckpointFile.Open(incoming))
        {
            Assert.Null(State.Totals.Differs(file.Sum()));
            file.FinishIncoming(Load().Head!);
        }

        AssertFilled(Loaded(incoming), session);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1000)]
    public void A_restored_backup_has_the_users_in_private_files(long bump)
    {
        var session = Fill(State);
        Save();
        var (backup, restored) = (Folder.File("backup.rkv"), Folder.File("restored"));
        TakeBackup(backup, Part(null, long.MaxValue));

        Backup.Restore(backup, restored, ["a"], bump);

        var store = Path.Combine(restored, "a", CheckpointFile.Name);
        AssertFilled(Loaded(store), session);
        if (OperatingSystem.IsWindows()) return;
        foreach (var file in new[] { Store, backup, store, Path.Combine(restored, "a", JournalFile.Name) })
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
    }

    [Fact]
    public void A_program_that_skips_the_users_cannot_finish_a_backup()
    {
        Fill(State);
        Save();
        var chunk = Part(null, long.MaxValue);
        chunk.Part.Access.Clear();
        Assert.Throws<BadBackupException>(
            () => TakeBackup(Folder.File("backup.rkv"), chunk with { Totals = chunk.Totals with { Access = 0 } }));
    }

    [Theory]
    [InlineData("UPDATE access SET record = CAST(replace(record, 'app/', 'apq/') AS BLOB)", "roles is damaged")]
    [InlineData("UPDATE access SET id = 99 WHERE id = 1", "roles is damaged")]
    [InlineData("DELETE FROM access WHERE id = 1", "3 of 4 records of users and roles")]
    [InlineData("UPDATE sessions SET owner = 0", "is damaged")]
    [InlineData("UPDATE checkpoint SET access = 0", "its header is damaged")]
    [InlineData("PRAGMA user_version = 4", "its header is damaged")]
    public void Damage_is_detected(string sql, string message)
    {
        Fill(State);
        Save();
        using (var connection = new SqliteConnection($"Data Source={Store};Pooling=False"))
        {
            connection.Open();
            JournalFile.Execute(connection, sql);
        }

        Assert.Contains(message, Assert.Throws<FormatException>(() => Load()).Message, StringComparison.Ordinal);
    }

    private void TakeBackup(string path, StateChunk chunk)
    {
        using var file = CheckpointFile.Open(path);
        file.Take(State.Applied, chunk.Part);
        Backup.Finish(file, new BackupInfo(Guid.NewGuid(), State.Applied, chunk.Totals, 8 << 20));
    }
}
