using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Storage;

/// <summary>R10: the forms that a checkpoint's file has had keep loading, and are taken over.</summary>
public sealed class CheckpointFormatsSpec : CheckpointFileFixture
{
    private static string Committed(string file) =>
        Path.Combine(Repository.Root, "specs/RecoverKV.Specs/Storage", file);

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
        File.Copy(Committed(file), Store, overwrite: true);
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
        File.Copy(Committed("store-v1.db"), Store, overwrite: true);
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
        using (var file = CheckpointFile.Open(Store))
        {
            var capture = state.Capture();
            file.Begin(capture.IsAll);
            while (capture.Next(3, 1000) is { } part) file.Write(part);
            file.Finish(Head(capture));
        }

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
        File.Copy(Committed("store-v2.db"), Store);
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

        string[] Keys()
        {
            using var connection = CheckpointReader.OpenForReading(Store);
            return [.. CheckpointRows.Keys(connection, null).Select(r => Protocol.Text.Of(r))];
        }

        var before = Keys();
        using (var file = CheckpointFile.Open(Store))
        {
            var capture = State.Capture();
            file.Begin(all: false);
            file.Finish(Head(capture));
        }

        Assert.Equal(Many + 5, before.Length);
        Assert.Equal(before, Keys());
        using var now = CheckpointReader.OpenForReading(Store);
        Assert.Equal(CheckpointSchema.FirstWithLeaseAges, CheckpointFile.FormatOf(now));
        Assert.Equal("view", JournalFile.Scalar(now, "SELECT type FROM sqlite_master WHERE name = 'records'"));
    }
}
