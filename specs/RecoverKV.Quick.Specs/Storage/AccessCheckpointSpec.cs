using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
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

    private static void AssertUsers(KeyValueState state)
    {
        Assert.True(state.Access.IsEnabled);
        Assert.Equal(["alice", "root"], state.Access.Users.Keys);
        Assert.True(PasswordHash.Matches(state.Access.Users["alice"].Hash.Span, "secret"));
        Assert.Null(state.RulesFor(Alice).CheckReading(KeyRange.Prefix("app/")));
        Assert.NotNull(state.RulesFor(Alice).CheckReading(KeyRange.All));
    }

    private static void AssertFilled(KeyValueState state, long session)
    {
        AssertUsers(state);
        Assert.True(state.Sessions.IsOwnedBy(session, state.Access.RightsOf(Alice)!.Owner));
        Assert.Equal(AccessError.PermissionDenied, state.Sessions.Find(Write(session, 2, Put("other", "v")))!.Error);
    }

    private StateChunk Part(StateCursor? after, long bytes)
    {
        using var file = CheckpointFile.Open(Store);
        return StateCodec.DecodeChunk(StateCodec.Encode(file.Chunks(after, bytes).First()));
    }

    [Fact]
    public void The_committed_file_of_format_5_keeps_loading_and_is_what_is_written()
    {
        var session = Fill(State);
        Save();
        AssertFilled(Load().State, session);
        UseSample("store-v5.db");
        var committed = Load().State;
        Assert.Equal(State.Digest, committed.Digest);
        AssertFilled(committed, session);
    }

    [Theory]
    [InlineData("store-v1.db")]
    [InlineData("store-v2.db")]
    [InlineData("store-v3.db")]
    [InlineData("store-v4.db")]
    public void A_file_of_a_format_without_users_gets_them_with_its_next_checkpoint(string file)
    {
        UseSample(file);
        var state = Load().State;
        Assert.True(state.Access.IsEmpty);
        var session = Fill(state);
        Save(state.Capture());
        Assert.Equal(state.Digest, Load().State.Digest);
        AssertFilled(Load().State, session);
    }

    [Fact]
    public void A_deleted_user_is_gone_from_the_next_checkpoint()
    {
        Fill(State);
        Save();
        Change(State, new(AccessAction.DeleteUser) { User = "alice" }, new(AccessAction.AddUser) { User = "bob" });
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
        CheckpointBuilder.Create(incoming, State.Applied).Dispose();
        // A session is written only when it is complete, so each run of the receiver takes a whole one.
        for (var isComplete = false; !isComplete;)
        {
            var progress = IncomingCheckpoint.Progress(incoming)?.After;
            var after = progress is null ? null : StateCodec.DecodeCursor(StateCodec.Encode(progress));
            using var file = CheckpointBuilder.Resume(incoming);
            for (var length = file.Length; file.Length == length && !isComplete; file.Flush())
            {
                var chunk = Part(after, bytes);
                file.Add(chunk.Part);
                (after, isComplete) = (chunk.Next, chunk.Next is null);
            }

            if (isComplete) file.Finish(Load().Head!);
        }

        AssertFilled(StoredCheckpoint.Load(incoming).State, session);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1000)]
    public void A_restored_backup_has_the_users_in_private_files(long bump)
    {
        Fill(State);
        Save();
        var (backup, restored) = (Folder.File("backup.rkv"), Folder.File("restored"));
        Backup.Write(backup, State, new BackupInfo(Guid.NewGuid(), State.Applied, State.Totals, 8 << 20));

        Backup.Restore(backup, restored, ["a"], bump);

        var store = Path.Combine(restored, "a", CheckpointFile.Name);
        var state = StoredCheckpoint.Load(store).State;
        AssertUsers(state);
        Assert.Equal(0, state.Sessions.Count);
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
    public void Damage_of_format_5_is_detected(string sql, string message)
    {
        UseSample("store-v5.db");
        Execute(sql);
        Assert.Contains(message, Assert.Throws<FormatException>(() => Load()).Message, StringComparison.Ordinal);
    }

    private void TakeBackup(string path, StateChunk chunk)
    {
        using var file = CheckpointBuilder.Create(path);
        file.Add(chunk.Part);
        Backup.Finish(file, new BackupInfo(Guid.NewGuid(), State.Applied, chunk.Totals, 8 << 20));
    }
}
