using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.State.Capture;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Actors.Storage.Disk;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Storage;

/// <summary>R10: files of format 7 with every kind of record: the committed samples, damage, and chunks.</summary>
public sealed class PartFileSpec : CheckpointFileFixture
{
    private const string Checkpoint = "store-v7.db", SampleBackup = "backup-v7.rkv";

    public PartFileSpec()
    {
        Run(new GrantLease(7, 5000));
        Run(new GrantLease(8, 9000));
        Run(new AdvanceLeaseClock(0, IsTakeover: true, []), KeyValueState.OfSequencer);
        Run(new AdvanceLeaseClock(999, IsTakeover: false, [8]), KeyValueState.OfSequencer);
        foreach (var value in new[] { "compacted", "old", "new" }) PutKey("k1", value);
        PutKey("k\0\u00e4", "", lease: 7);
        Run(new Transaction([], [new TransactionOperation.Put("k2", default, TimeToLive: 900)], []));
        PutKey("gone", "x");
        Run(new Transaction([], [new TransactionOperation.Delete(KeyRange.Only("gone"))], []));
        Run(new Compact(4));
        Run(new ChangeAccess(AccessAction.AddRole) { Role = "app" });
        Run(new ChangeAccess(AccessAction.AddUser) { User = "ann" });
        Run(new ChangeAccess(AccessAction.GrantRole) { User = "ann", Role = "app" });
        OpenSession();
        State.Apply(State.Applied.Next, Ask(State.Applied.Value, 1, Put("k1", "newest")));
    }

    public static TheoryData<long, bool> Sizes => new()
    {
        { 1, true }, { 1, false }, { 300, true }, { 300, false }, { 70_000, true }, { long.MaxValue, false },
    };

    private string BackupFile => Folder.File(SampleBackup);

    private BackupInfo Info =>
        new(Guid.Parse("00000000-0000-0000-0000-000000000007"), State.Applied, State.Totals, 8 << 20);

    /// <summary>The samples never change; a new format gets its own beside them. To make those, run this spec with
    /// RECOVERKV_STORE_OUT=DIRECTORY in the environment.</summary>
    [Fact]
    public void The_committed_checkpoint_and_backup_keep_loading_and_are_what_is_written()
    {
        Save();
        Backup.Write(BackupFile, State, Info);
        if (Environment.GetEnvironmentVariable("RECOVERKV_STORE_OUT") is { Length: > 0 } output)
        {
            File.Copy(Store, Path.Combine(output, Checkpoint));
            File.Copy(BackupFile, Path.Combine(output, SampleBackup));
        }

        var written = Load();
        UseSample(Checkpoint);
        StoredCheckpoint.CopySample(SampleBackup, BackupFile);

        var (head, state) = Load();
        Assert.Equal(Protocol.Text.Of(written.Head), Protocol.Text.Of(head));
        Assert.Equal(Describe(State), Describe(written.State));
        Assert.Equal(Describe(State), Describe(state));
        Assert.Equal((3, 3, 2, 4L), (state.Count, state.Leases.Count, state.Sessions.Count, state.Compacted));
        Assert.Equal(["ann"], state.Access.Users.Keys);
        Assert.Equal(new RevisionStamp(108, StampAuthor.User, "bob", StampCause.Write), state.StampOf(5));

        Assert.Equal(Info.WithoutSessions, Backup.Verify(BackupFile));
        var backedUp = StoredCheckpoint.Load(BackupFile).State;
        Assert.Equal((State.Digest, State.StampOf(5)), (backedUp.Digest, backedUp.StampOf(5)));
    }

    [Fact]
    public void Every_changed_byte_and_every_truncation_of_a_backup_is_refused()
    {
        Backup.Write(BackupFile, State, Info);
        ForEachDamage(BackupFile, () => Assert.Throws<BadBackupException>(() => Backup.Verify(BackupFile)));
        Assert.Equal(Info.WithoutSessions, Backup.Verify(BackupFile));
    }

    [Fact]
    public void Every_changed_byte_and_every_truncation_of_a_checkpoint_is_refused()
    {
        Save();
        ForEachDamage(
            Store, () => Assert.NotNull(JournalFile.Damage(Store, Assert.ThrowsAny<Exception>(() => Load()))));
        Assert.Equal(State.Totals, Load().State.Totals);
    }

    [Fact]
    public void The_totals_show_that_the_index_lacks_parts() => Assert.All(Enum.GetValues<StateKind>(), kind =>
    {
        Save();
        StoredCheckpoint.DropParts(Store, kind);
        Assert.Throws<FormatException>(() => Load());
        using var file = CheckpointFile.Open(Store);
        Assert.NotNull(file.Head.Totals.Differs(file.Sum()));
    });

    [Theory]
    [InlineData(Checkpoint)]
    [InlineData("store-v2.db")]
    [InlineData("store-v5.db")]
    [InlineData("store-stamps.db")]
    public void Chunks_of_any_size_continue_after_every_cursor(string sample)
    {
        UseSample(sample);
        var expected = Describe(Load().State);
        using var file = CheckpointFile.Open(Store);
        List<StateChunk> singles = [.. file.Chunks(null, 1)];
        Assert.True(singles.Count > 5);
        for (var taken = 0; taken < singles.Count; taken++)
        {
            foreach (var size in Sizes)
            {
                var rest = file.Chunks(taken == 0 ? null : singles[taken - 1].Next, (long)size[0], (bool)size[1]);
                Assert.Equal(expected, Describe(Received(file, [.. singles[..taken], .. rest])));
            }
        }
    }

    [Theory]
    [InlineData(1000, true)]
    [InlineData(1000, false)]
    [InlineData(70_000, true)]
    [InlineData(long.MaxValue, true)]
    public void Chunks_continue_across_the_parts_of_each_kind(long bytes, bool inRows)
    {
        for (var i = 0; i < 1300; i++)
        {
            OpenSession();
            Run(new GrantLease(100 + i, 5000));
            if (i % 4 == 0) PutKey($"many/{i}", new string('v', i == 400 ? 90_000 : i / 2));
            if (i % 4 == 1) PutKey("overwritten", new string('v', 1000));
            if (i % 3 == 0) Run(new ChangeAccess(AccessAction.AddRole) { Role = $"{i}{new string('r', 100)}" });
        }

        Save();
        using var file = (PartFile)CheckpointFile.Open(Store);
        Assert.All(Enum.GetValues<StateKind>(), kind => Assert.True(file.PartsOf(kind).Count > 1, $"{kind}"));

        Assert.Equal(Describe(State), Describe(Received(file, file.Chunks(null, bytes, inRows))));
    }

    private static KeyValueState Received(CheckpointFile file, IEnumerable<StateChunk> chunks)
    {
        var loader = new StateLoader(new KeyValueState());
        foreach (var chunk in chunks) loader.Add(StateCodec.DecodeChunk(StateCodec.Encode(chunk)));
        return loader.Finish(file.Head.Base.Applied, file.Head.Totals);
    }

    // The digest in the totals covers the keys, the leases, and the users.
    private static List<string> Describe(KeyValueState state)
    {
        var (capture, sessions) = (state.Capture(), new List<SessionRecord>());
        while (capture.Next(1000, 1 << 20) is { } part) sessions.AddRange(part.Sessions);
        List<string> lines = [$"{state.Applied} {state.Totals}"];
        lines.AddRange(state.Leases.All.Select(lease => $"{lease.Record}").Order());
        for (var change = state.History.First; change <= state.History.Last; change++)
            lines.Add(Protocol.Text.Of(state.History[change]));
        for (var revision = state.Compacted + 1; revision <= state.Revision; revision++)
            lines.Add($"{state.StampOf(revision)}");
        lines.AddRange(sessions.OrderBy(session => session.Id).Select(session =>
            $"{session.Id} {session.LowWater} {session.Used} {session.Owner} "
            + Convert.ToHexString(SessionCodec.Encode(session.Answers))));
        return lines;
    }

    private static void ForEachDamage(string path, Action check)
    {
        var good = File.ReadAllBytes(path);
        using var file = UnlockedFile.Open(path, FileAccess.ReadWrite);
        for (var at = 0; at < good.Length; at++)
        {
            RandomAccess.Write(file, [(byte)(good[at] ^ 1 << at % 8)], at);
            check();
            RandomAccess.SetLength(file, at);
            check();
            RandomAccess.Write(file, good, 0);
        }
    }

    private void OpenSession() => State.Apply(State.Applied.Next, WriteRequestCodec.Create(0, 1, 0, []));

    private void PutKey(string key, string value, long lease = 0) => Run(
        new Transaction([], [new TransactionOperation.Put(key, System.Text.Encoding.UTF8.GetBytes(value), lease)], []),
        user: "bob");

    private void Run(Command command, long session = 1, string? user = null)
    {
        var number = State.Applied.Value;
        var request = WriteRequestCodec.Create(session, number, Math.Max(0, number - 3), [], command: command);
        request = WriteRequestCodec.Stamp(request, user is null ? Principal.Node : Principal.Named(user));
        Assert.Equal(WriteStatus.Done, State.Apply(State.Applied.Next, request.At(100 + (uint)number)).Status);
    }
}
