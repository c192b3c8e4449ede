using Microsoft.Data.Sqlite;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Actors.Storage.Checkpoints.Sqlite;
using RecoverKV.Actors.Storage.Disk;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Storage;

/// <summary>R10: the formats 1 to 6 keep loading, their damage is found, and a checkpoint converts them.</summary>
public sealed class CheckpointFormatsSpec : CheckpointFileFixture
{
    public static TheoryData<string> Samples =>
        ["store-v1.db", "store-v2.db", "store-v3.db", "store-v4.db", "store-v5.db", "store-v6.db", "store-stamps.db"];

    private static readonly WriteRequest Retry = Ask(1, 9, Put("k1", "v3"), Put("k3", new string('l', 20_000)));

    private void FillAsBothForms()
    {
        Do(Put("k1", "v1"), Put("k2", ""), Put("k\0\u00e4", "x"));
        Do(Put("k1", "v2"));
        Do(new WriteOperation(OperationKind.Delete, "k2", default));
        State.Apply(State.Applied.Next, Retry);
    }

    /// <summary>The committed files never change. store-v2.db has a row for each key; store-v4.db is opened by
    /// <see cref="LeaseClockCheckpointSpec"/>.</summary>
    [Theory]
    [InlineData("store-v3.db")]
    [InlineData("store-v2.db")]
    public void A_committed_file_keeps_loading_and_is_what_is_written(string file)
    {
        FillAsBothForms();
        void Do(long number, Command command) =>
            State.Apply(State.Applied.Next, WriteRequestCodec.Create(1, number, 0, [], command: command));
        Do(10, new GrantLease(7, 5000));
        Do(11, new Transaction([], [
            new TransactionOperation.Put("k4", default, Lease: 7),
            new TransactionOperation.Put("k5", default, TimeToLive: 900)], []));
        Do(12, new Compact(3));
        Save();
        var written = Load();
        UseSample(file);
        var committed = Load();
        Assert.Equal(Protocol.Text.Of(written.Head), Protocol.Text.Of(committed.Head));
        Assert.Equal(written.State.Digest, committed.State.Digest);
        Assert.Equal((2, 3L), (committed.State.Leases.Count, committed.State.Compacted));
        Assert.Equal(Changes(written.State), Changes(committed.State));
        Assert.Equal(
            Protocol.Text.Of(written.State.Sessions.Find(Retry)),
            Protocol.Text.Of(committed.State.Sessions.Find(Retry)));
    }

    private static string[] Changes(KeyValueState state) =>
        [.. state.History.RowsAfter(0)
            .SelectMany(row => Enumerable.Range((int)row.First, (int)(row.Last - row.First) + 1))
            .Select(number => Protocol.Text.Of(state.History[number]))];

    /// <summary>store-v1.db is of the builds without history and leases; the next checkpoint takes it over.</summary>
    [Fact]
    public void A_committed_file_of_the_form_before_keeps_loading_and_is_taken_over()
    {
        FillAsBothForms();
        UseSample("store-v1.db");
        var (head, state) = Load();
        Assert.Equal((State.Digest, State.Revision, U(5)), (state.Digest, state.Revision, head!.Base.Applied));
        Assert.Equal((state.Revision, 0L), (state.Compacted, state.History.KeptBytes));
        Assert.Equal("v3", System.Text.Encoding.UTF8.GetString(state.Find("k1")!.Value.Span));
        Assert.True(state.LacksHistory);
        // Those builds told no revision.
        Assert.Equal(
            Protocol.Text.Of(State.Sessions.Find(Retry)! with { Revision = 0 }),
            Protocol.Text.Of(state.Sessions.Find(Retry)));

        state.Apply(U(6), WriteRequestCodec.Create(1, 10, 0, [], command: new GrantLease(7, 5000)));
        state.Apply(U(7), Write(1, 11, Put("k1", "v4")));
        Save(state.Capture());

        var after = Load().State;
        Assert.Equal((state.Digest, state.Revision, 1), (after.Digest, after.Revision, after.Leases.Count));
        Assert.Single(Changes(after));
        Assert.True(after.LacksHistory);
        after.Compact(after.Revision);
        after.Apply(U(8), Write(1, 12, Put("k1", "v5")));
        Assert.Equal((false, 2), (after.LacksHistory, Changes(after).Length));
    }

    /// <summary>The builds before had a row for each key.</summary>
    [Fact]
    public void The_keys_of_a_large_file_of_the_form_before_are_taken_over()
    {
        const int Many = 10_000;
        UseSample("store-v2.db");
        using (var connection = new SqliteConnection($"Data Source={Store};Pooling=False"))
        {
            connection.Open();
            using var transaction = connection.BeginTransaction();
            using var command = connection.CreateCommand();
            command.CommandText = "INSERT INTO records VALUES ($key, $value, 1, 1, 1, 1, 0, $checksum)";
            foreach (var name in new[] { "$key", "$value", "$checksum" }) command.Parameters.AddWithValue(name, null);
            for (var i = 0; i < Many; i++)
            {
                var record = new KeyRecord(
                    System.Text.Encoding.UTF8.GetBytes($"new{i}"), new byte[i % 300], new RecordFields(1, 1, 1, 1));
                command.Parameters[0].Value = record.Key.ToArray();
                command.Parameters[1].Value = record.Value.ToArray();
                command.Parameters[2].Value = (long)KeySpace.DigestOf(record);
                command.ExecuteNonQuery();
            }

            transaction.Commit();
        }

        using var old = CheckpointFile.Open(Store);
        using (var copy = CheckpointBuilder.Create(Folder.File("copy")))
        {
            foreach (var chunk in old.Chunks(null, 100_000)) copy.Add(chunk.Part);
            copy.Finish(old.Head with { Totals = old.Sum() });
        }

        using var converted = CheckpointFile.Open(Folder.File("copy"));
        Assert.Equal(Many + 5, converted.Head.Totals.Keys);
        Assert.Equal(old.Keys().Select(Describe), converted.Keys().Select(Describe));

        static string Describe(KeyRecord key) =>
            $"{Convert.ToHexString(key.Key.Span)} {Convert.ToHexString(key.Value.Span)} {key.Fields}";
    }

    /// <summary>Release 0.7.0 restored store-v6.db from a snapshot of etcd.</summary>
    [Fact]
    public void The_committed_file_of_format_6_has_a_user_with_a_bcrypt_hash()
    {
        UseSample("store-v6.db");
        var state = Load().State;
        Assert.Equal((0x415e970b59792247UL, 1, true), (state.Digest, state.Count, state.Access.IsEnabled));
        Assert.True(state.Access.Users["root"].Hash.Span.StartsWith("$2a$10$"u8));
        Assert.Equal(6L, Execute("PRAGMA user_version"));
    }

    [Theory]
    [MemberData(nameof(Samples))]
    public void Reading_changes_no_file_and_the_next_checkpoint_converts_it(string sample)
    {
        UseSample(sample);
        var state = ReadUnchanged();

        Save(state.Capture());

        using var file = CheckpointFile.Open(Store);
        Assert.IsType<PartFile>(file);
        Assert.Equal(state.Totals, Load().State.Totals);
        Assert.Equal(Changes(state), Changes(Load().State));
    }

    [Theory]
    [MemberData(nameof(Samples))]
    public void The_log_that_a_crash_has_left_is_read_and_stays_until_the_conversion(string sample)
    {
        var log = LeaveLog(sample);
        var state = ReadUnchanged();

        Save(state.Capture());

        Assert.Equal([Store], Directory.GetFiles(Folder.Path));
        // The conversion may be interrupted before it deletes the log.
        File.WriteAllBytes(Store + "-wal", log);
        Assert.Equal(state.Totals, LoadAsNode().State.Totals);
        Assert.Equal([Store], Directory.GetFiles(Folder.Path));
    }

    [Theory]
    [MemberData(nameof(Samples))]
    public void On_a_nearly_full_volume_the_log_is_copied_into_the_file_to_make_room_for_the_conversion(string sample)
    {
        var log = LeaveLog(sample);
        var totals = ReadUnchanged().Totals;

        SqliteCheckpoint.MakeRoom(Store, freeBytes: 0);

        Assert.Equal(0, ReadOnlyDatabase.LogLength(Store));
        Assert.Equal(totals, LoadAsNode().State.Totals);
        // A crash may keep the log that was copied.
        File.WriteAllBytes(Store + "-wal", log);
        Assert.Equal(totals, LoadAsNode().State.Totals);
    }

    [Fact]
    public void A_file_without_a_checkpoint_has_none()
    {
        UseSample("store-v4.db");
        Execute("DELETE FROM checkpoint");
        Assert.Null(Load().Head);
    }

    /// <summary>SQLite reads a file whose write version it does not know.</summary>
    [Theory]
    [InlineData(18, 9)]
    [InlineData(19, 1)]
    [InlineData(0, 0)]
    public void A_wrong_header_and_an_empty_file_are_damage(int offset, byte value)
    {
        UseSample("store-v4.db");
        var bytes = File.ReadAllBytes(Store);
        bytes[offset] = value;
        File.WriteAllBytes(Store, offset > 0 ? bytes : []);
        Assert.Throws<FormatException>(LoadAsNode);
    }

    [Theory]
    [InlineData("UPDATE blocks SET records = CAST(replace(records, 'k1v', 'k1x') AS BLOB)")]
    [InlineData("UPDATE blocks SET records = CAST(replace(records, 'k1v', 'kxv') AS BLOB)")]
    [InlineData("UPDATE blocks SET records = CAST(x'0201091D' || substr(records, 5) AS BLOB)")]
    [InlineData("UPDATE blocks SET records = substr(records, 11)")]
    [InlineData("UPDATE blocks SET start = x'01' WHERE start = x''")]
    [InlineData("DELETE FROM blocks")]
    [InlineData("UPDATE sessions SET used = used + 1")]
    [InlineData("UPDATE sessions SET answers = zeroblob(9)")]
    [InlineData("DELETE FROM sessions")]
    [InlineData("UPDATE checkpoint SET revision = revision + 1")]
    [InlineData("UPDATE checkpoint SET digest = digest + 1")]
    [InlineData("UPDATE checkpoint SET replica = 'replica-n2'")]
    [InlineData("UPDATE checkpoint SET cluster = zeroblob(16)")]
    [InlineData("UPDATE checkpoint SET log = zeroblob(30)")]
    [InlineData("DROP TABLE sessions")]
    [InlineData("PRAGMA user_version = 7")]
    [InlineData("PRAGMA user_version = 8")]
    [InlineData("UPDATE records SET value = x'00'", "store-v1.db")]
    [InlineData("UPDATE records SET uid = uid + 1", "store-v2.db")]
    public void A_row_that_is_not_as_it_was_written_is_found(string change, string sample = "store-v3.db")
    {
        UseSample(sample);
        Execute(change);
        Assert.Null(TryLoad());
    }

    [Theory]
    [InlineData("UPDATE history SET checksum = 5")]
    [InlineData("DELETE FROM history")]
    [InlineData("DROP TABLE history")]
    public void A_file_whose_history_alone_is_damaged_loads_without_it(string change)
    {
        UseSample("store-v3.db");
        var (whole, state) = (Load().State, new KeyValueState());
        Execute(change);
        Assert.Null(TryLoad());

        using var file = CheckpointFile.Open(Store);
        file.Load(state, withHistory: false);

        Assert.Equal((whole.Digest, whole.Revision), (state.Digest, state.Compacted));
    }

    [Theory]
    [MemberData(nameof(Samples))]
    public void Noise_anywhere_is_found_or_harmless(string sample)
    {
        UseSample(sample);
        var (good, whole, random, found) = (File.ReadAllBytes(Store), Load().State, new Random(5), 0);
        // Most of these small files is unused space.
        int[] used = [.. Enumerable.Range(0, good.Length - 8).Where(at => good[at] != 0)];
        for (var i = 0; i < 60; i++)
        {
            var bytes = (byte[])good.Clone();
            random.NextBytes(bytes.AsSpan(used[random.Next(used.Length)], random.Next(1, 8)));
            File.WriteAllBytes(Store, bytes);
            if (TryLoad() is not { } state) found++;
            else Assert.Equal((whole.Totals, whole.Applied), (state.Totals, state.Applied));
        }

        Assert.True(found > 10, $"only {found} were found");
        File.WriteAllBytes(Store, good[..(good.Length / 2)]);
        Assert.Null(TryLoad());
    }

    // Leaves a file whose metadata is only in its write-ahead log, and returns the log.
    private byte[] LeaveLog(string sample)
    {
        UseSample(sample);
        Execute("PRAGMA journal_mode = WAL");
        Execute("CREATE TABLE kept AS SELECT * FROM checkpoint; DELETE FROM checkpoint");
        using (var connection = JournalFile.Connect(Store, pooling: false))
        {
            ReadOnlyDatabase.SkipCopyOnClose(connection);
            JournalFile.Execute(connection, "INSERT INTO checkpoint SELECT * FROM kept; DROP TABLE kept");
        }

        File.Delete(Store + "-shm");
        return File.ReadAllBytes(Store + "-wal");
    }

    private KeyValueState ReadUnchanged()
    {
        var before = RescueSpec.Content(Folder.Path);
        var (head, state, _) = LoadAsNode();
        using (var file = CheckpointFile.Open(Store))
        {
            Assert.Null(head!.Totals.Differs(file.Sum()));
            Assert.Equal(state.Count, file.Chunks(null, 100).Sum(chunk => chunk.Part.KeyCount));
            Assert.Equal(before, RescueSpec.Content(Folder.Path));
        }

        Assert.Equal(before, RescueSpec.Content(Folder.Path));
        return state;
    }

    private LoadedCheckpoint LoadAsNode() =>
        new CheckpointSetup(Folder.File(JournalFile.Name), () => new KeyValueState()).Load();

    private KeyValueState? TryLoad()
    {
        try
        {
            return Load() is (not null, var state) ? state : null;
        }
        catch (Exception e)
        {
            Assert.True(JournalFile.Damage(Store, e) is not null, $"{e}");
            return null;
        }
    }
}
