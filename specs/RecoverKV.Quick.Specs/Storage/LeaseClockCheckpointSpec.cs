using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Storage;

/// <summary>R10, R13: a checkpoint has the lease clock and the ages of leases.</summary>
public sealed class LeaseClockCheckpointSpec : CheckpointFileFixture
{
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

    [Fact]
    public void The_committed_file_of_format_4_keeps_loading_and_is_what_is_written()
    {
        Fill();
        Save();
        var written = Load();
        UseSample("store-v4.db");
        var committed = Load();
        Assert.Equal(Protocol.Text.Of(written.Head), Protocol.Text.Of(committed.Head));
        Assert.Equal(["1000: 2250 1 0", "1000: 2250 1 0"], [Ages(written.State), Ages(committed.State)]);
    }

    [Fact]
    public void A_file_of_format_3_gets_the_ages_with_its_next_checkpoint()
    {
        UseSample("store-v3.db");
        var state = Load().State;
        Assert.Equal("0: 0 0", Ages(state));
        Apply(state, new AdvanceLeaseClock(0, IsTakeover: true, [7]));
        Apply(state, new AdvanceLeaseClock(500, IsTakeover: false, []));
        Save(state.Capture());
        Assert.Equal("501: 1 0", Ages(Load().State));
    }

    [Fact]
    public void A_checkpoint_has_the_ages_of_its_uid_although_they_change_while_it_is_written()
    {
        Fill();
        var capture = State.Capture();
        Apply(State, new AdvanceLeaseClock(3000, IsTakeover: true, [7]));
        Save(capture);
        Assert.Equal("1000: 2250 1 0", Ages(Load().State));
        Save();
        Assert.Equal("4000: 4000 0 4000", Ages(Load().State));
    }

    [Theory]
    [InlineData("UPDATE checkpoint SET lease_clock = 9000")]
    [InlineData("UPDATE leases SET counted_from = 1 WHERE id = 8")]
    public void An_altered_age_in_format_4_is_detected(string sql)
    {
        UseSample("store-v4.db");
        Execute(sql);
        Assert.Contains("is damaged", Assert.ThrowsAny<Exception>(() => Load()).Message, StringComparison.Ordinal);
    }
}
