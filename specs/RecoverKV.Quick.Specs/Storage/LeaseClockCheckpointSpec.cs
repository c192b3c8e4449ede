using Microsoft.Data.Sqlite;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Storage;

/// <summary>R10, R13: a checkpoint has the lease clock and the ages of leases.</summary>
public sealed class LeaseClockCheckpointSpec : CheckpointFileFixture
{
    private static string Committed(string file) =>
        Path.Combine(Repository.Root, "specs/RecoverKV.Specs/Storage", file);

    private static void Apply(KeyValueState state, Command command) => state.Apply(
        state.Applied.Next, WriteRequestCodec.Create(KeyValueState.OfSequencer, 1, 0, [], command: command));

    private static string Ages(KeyValueState state) => $"{state.Leases.Clock.Reading}: "
        + string.Join(' ', state.Leases.All.OrderBy(l => l.Record.Id).Select(l => l.Record.CountedFrom));

    private void Fill()
    {
        Apply(State, new GrantLease(7, 5000));
        Apply(State, new GrantLease(8, 5000));
        Apply(State, new AdvanceLeaseClock(0, IsTakeover: true, []));
        Apply(State, new AdvanceLeaseClock(999, IsTakeover: false, [8]));
        Apply(State, new Transaction([], [new TransactionOperation.Put("k", default, TimeToLive: 900)], []));
    }

    /// <summary>store-v4.db never changes; a new format gets a file of its own beside it. To make one, run this spec
    /// with RECOVERKV_STORE_OUT=PATH in the environment.</summary>
    [Fact]
    public void The_committed_file_of_format_4_keeps_loading_and_is_what_is_written()
    {
        Fill();
        Save();
        if (Environment.GetEnvironmentVariable("RECOVERKV_STORE_OUT") is { Length: > 0 } output)
            File.Copy(Store, output, overwrite: true);
        var written = Load();
        File.Copy(Committed("store-v4.db"), Store, overwrite: true);
        var committed = Load();
        Assert.Equal(Protocol.Text.Of(written.Head), Protocol.Text.Of(committed.Head));
        Assert.Equal(["1000: 2250 1 0", "1000: 2250 1 0"], [Ages(written.State), Ages(committed.State)]);
    }

    [Fact]
    public void A_file_of_format_3_gets_the_ages_with_its_next_checkpoint()
    {
        File.Copy(Committed("store-v3.db"), Store);
        var state = Load().State;
        Assert.Equal("0: 0 0", Ages(state));
        Apply(state, new AdvanceLeaseClock(0, IsTakeover: true, [7]));
        Apply(state, new AdvanceLeaseClock(500, IsTakeover: false, []));
        Write(state.Capture());
        Assert.Equal("501: 1 0", Ages(Load().State));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_checkpoint_has_the_ages_of_its_uid_although_they_change_while_it_is_written(bool isAll)
    {
        Fill();
        if (isAll) State.AbandonCapture();
        var capture = State.Capture();
        Apply(State, new AdvanceLeaseClock(3000, IsTakeover: true, [7]));
        Write(capture);
        Assert.Equal("1000: 2250 1 0", Ages(Load().State));
        Save();
        Assert.Equal("4000: 4000 0 4000", Ages(Load().State));
    }

    [Theory]
    [InlineData("UPDATE checkpoint SET lease_clock = 9000")]
    [InlineData("UPDATE leases SET counted_from = 1 WHERE id = 8")]
    public void An_altered_age_is_detected(string sql)
    {
        Fill();
        Save();
        using (var connection = new SqliteConnection($"Data Source={Store};Pooling=False"))
        {
            connection.Open();
            JournalFile.Execute(connection, sql);
        }

        Assert.Contains("is damaged", Assert.ThrowsAny<Exception>(() => Load()).Message, StringComparison.Ordinal);
    }

    private void Write(StateCapture capture)
    {
        using var file = CheckpointFile.Open(Store);
        file.Begin(capture.IsAll);
        while (capture.Next(3, 1000) is { } part) file.Write(part);
        file.Finish(Head(capture));
    }
}
