using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Storage;

/// <summary>R10: a checkpoint in its file: of one uid, whenever the process dies; and never taken for good when it is
/// damaged.</summary>
public sealed class CheckpointFileSpec : CheckpointFileFixture
{
    /// <summary>SQLite reads a file whose write version it does not know, and then fails each write.</summary>
    [Theory]
    [InlineData(18, 9)]
    [InlineData(19, 1)]
    [InlineData(0, 0)]
    public void One_that_could_not_be_written_any_more_is_damaged(int offset, byte value)
    {
        Save();
        var bytes = File.ReadAllBytes(Store);
        bytes[offset] = value;
        File.WriteAllBytes(Store, offset > 0 ? bytes : []);
        var setup = new CheckpointSetup(Folder.File(JournalFile.Name), () => new KeyValueState());
        Assert.Throws<FormatException>(() => setup.Load());
    }

    [Fact]
    public void What_was_written_is_read_back_whole()
    {
        for (var i = 0; i < 50; i++) Do(Put($"k{i}", new string('v', 40 * i)), Put("empty", ""));
        Do(new WriteOperation(OperationKind.Delete, "k7", default));
        State.Apply(State.Applied.Next, Ask(1, 99, Put("k8", "again"), Put("new", "n")));
        Save();
        Do(Put("k1", "later"), new WriteOperation(OperationKind.Delete, "k2", default));
        Save();

        var (head, state) = Load();
        Assert.Equal(
            (State.Applied, State.Revision, State.Digest, State.Count,
                State.Sessions.Count, State.Sessions.Bytes),
            (state.Applied, state.Revision, state.Digest, state.Count, state.Sessions.Count, state.Sessions.Bytes));
        Assert.Equal("later", System.Text.Encoding.UTF8.GetString(state.Find("k1")!.Value.Span));
        Assert.Equal(0, state.Find("empty")!.Value.Length);
        // A retry gets its first answer.
        var retry = Ask(1, 99, Put("k8", "again"), Put("new", "n"));
        Assert.Equal(Protocol.Text.Of(State.Sessions.Find(retry)), Protocol.Text.Of(state.Sessions.Find(retry)));
        var expected = Head(State.Capture());
        Assert.Equal(Protocol.Text.Of(expected.Base with { Applied = state.Applied }), Protocol.Text.Of(head!.Base));
        Assert.Equal((expected.Replica, expected.Cluster), (head.Replica, head.Cluster));
    }

    [Fact]
    public void It_leaves_no_log_for_the_next_start_to_read_unless_somebody_reads_what_was_before()
    {
        long Log() => new FileInfo(Store + "-wal").Length;
        using (var file = CheckpointFile.Open(Store))
        {
            Do(Put("a", "1"));
            Save(file);
            Assert.Equal(0, Log());

            using (var reader = CheckpointReader.OpenForReading(Store))
            using (reader.BeginTransaction(deferred: true))
            {
                Assert.Single(CheckpointRows.Keys(reader, null));
                Do(Put("b", "2"));
                Save(file);
                Assert.NotEqual(0, Log());
                Assert.Single(CheckpointRows.Keys(reader, null));
            }

            // Who reads what is there now is not waited for either.
            using (var reader = CheckpointReader.OpenForReading(Store))
            using (reader.BeginTransaction(deferred: true))
            {
                Assert.Equal(2, CheckpointRows.Keys(reader, null).Count());
                file.Sync();
                Assert.NotEqual(0, Log());
                Assert.Equal(2, CheckpointRows.Keys(reader, null).Count());
            }

            Do(Put("c", "3"));
            Save(file);
            Assert.Equal(0, Log());
        }

        Assert.Equal((3, State.Digest), (Load().State.Count, Load().State.Digest));
    }

    [Fact]
    public void New_keys_take_the_room_of_history_that_was_given_up()
    {
        for (var i = 0; i < 200; i++) Do(Put("k", new string('v', 20_000)));
        Save();
        var length = new FileInfo(Store).Length;
        State.Compact(State.Revision);
        for (var i = 0; i < 50; i++) Do(Put($"k{i}", new string('v', 20_000)));
        Save();
        Assert.Equal(length, new FileInfo(Store).Length);
        Assert.Equal(State.Digest, Load().State.Digest);
    }

    [Fact]
    public void A_long_log_is_cut_only_when_it_has_begun_anew()
    {
        const int keys = 100;
        using (var file = CheckpointFile.Open(Store))
        {
            using (var late = CheckpointReader.OpenForReading(Store))
            {
                using (var early = CheckpointReader.OpenForReading(Store))
                {
                    JournalFile.Execute(early, "BEGIN");
                    Assert.Empty(CheckpointRows.Keys(early, null));
                    for (var i = 0; i < keys; i++) Do(Put($"k{i}", new string('v', 60_000)));
                    Save(file);
                    JournalFile.Execute(late, "BEGIN");
                    Assert.NotNull(CheckpointHead.Read(late));
                }

                // All of it can be moved now, but the late one still reads it where it was.
                file.Sync();
                Assert.True(new FileInfo(Store + "-wal").Length > 2 * PacedSync.ShortBytes);
                Assert.Equal(keys, CheckpointRows.Keys(late, null).Count());
            }

            file.Sync();
            Assert.Equal(0, new FileInfo(Store + "-wal").Length);
        }

        Assert.Equal((keys, State.Digest), (Load().State.Count, Load().State.Digest));
    }

    [Fact]
    public void A_log_that_was_left_of_another_file_is_not_taken_for_its_own()
    {
        Do(Put("k1", "v1"));
        var (log, kept) = (Store + "-wal", Folder.File("kept"));
        using (var file = CheckpointFile.Open(Store))
        {
            var capture = State.Capture();
            file.Begin(capture.IsAll);
            while (capture.Next(3, 1000) is { } part) file.Write(part);
            file.Finish(Head(capture));
            File.Copy(log, kept);
        }

        File.Delete(Store);
        File.Move(kept, log, overwrite: true);
        CheckpointFile.Open(Store).Dispose();

        Assert.Equal((null, 0), (Load().Head, Load().State.Count));
    }

    [Fact]
    public void One_that_was_not_finished_leaves_the_one_before()
    {
        Do(Put("k", "one"));
        Save();
        var before = State.Digest;
        Do(Put("k", "two"), Put("l", "two"));
        Save(finish: false);
        var (head, state) = Load();
        Assert.Equal((before, 1), (state.Digest, state.Count));
        Assert.Equal(U(2), head!.Base.Applied);
        // The next one has all, as nobody knows what was written.
        State.AbandonCapture();
        Save();
        Assert.Equal(State.Digest, Load().State.Digest);
    }

    [Fact]
    public void A_file_without_a_checkpoint_has_none()
    {
        CheckpointFile.Open(Store).Dispose();
        Assert.Null(Load().Head);
        Save();
        Assert.NotNull(Load().Head);
        foreach (var more in new[] { "-wal", "-shm" }) File.Delete(Store + more);
        File.WriteAllBytes(Store, []);
        RefusesAsDamaged();
    }

    [Theory]
    [InlineData("UPDATE blocks SET records = CAST(replace(records, 'k3v', 'k3x') AS BLOB)")]
    [InlineData("UPDATE blocks SET records = CAST(replace(records, 'k3v', 'kxv') AS BLOB)")]
    [InlineData("UPDATE blocks SET records = CAST(x'0201091D' || substr(records, 5) AS BLOB)")]
    [InlineData("UPDATE blocks SET records = substr(records, 11)")]
    [InlineData("UPDATE blocks SET start = x'01'")]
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
    public void A_row_that_is_not_as_it_was_written_is_found(string change)
    {
        for (var i = 0; i < 5; i++) Do(Put($"k{i}", "v"));
        Save();
        using (var connection = new SqliteConnection($"Data Source={Store};Pooling=False"))
        {
            connection.Open();
            using var command = connection.CreateCommand();
            command.CommandText = change;
            command.ExecuteNonQuery();
        }

        RefusesAsDamaged();
    }

    [Fact]
    public void Noise_anywhere_is_found_or_harmless()
    {
        for (var i = 0; i < 200; i++) Do(Put($"k{i}", new string('v', i)));
        Save();
        var good = File.ReadAllBytes(Store);
        var random = new Random(5);
        var found = 0;
        for (var i = 0; i < 60; i++)
        {
            var bytes = (byte[])good.Clone();
            random.NextBytes(bytes.AsSpan(random.Next(bytes.Length - 8), random.Next(1, 8)));
            File.WriteAllBytes(Store, bytes);
            foreach (var more in new[] { "-wal", "-shm" }) File.Delete(Store + more);
            if (TryLoad() is not { } state) found++;
            else Assert.Equal(
                (State.Digest, State.Revision, State.Applied), (state.Digest, state.Revision, state.Applied));
        }

        Assert.True(found > 10, $"only {found} were found");
        File.WriteAllBytes(Store, good[..(good.Length / 2)]);
        RefusesAsDamaged();
    }

    private KeyValueState? TryLoad()
    {
        try
        {
            var (head, state) = Load();
            // A header that is none makes an empty file of it.
            return head is null ? null : state;
        }
        catch (Exception e)
        {
            Assert.True(JournalFile.Damage(Store, e) is not null, $"{e}");
            return null;
        }
    }

    private void RefusesAsDamaged()
    {
        var e = Assert.ThrowsAny<Exception>(() => Load());
        Assert.NotNull(JournalFile.Damage(Store, e));
    }
}
