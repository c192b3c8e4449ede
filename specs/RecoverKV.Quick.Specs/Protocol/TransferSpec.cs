using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;

namespace RecoverKV.Specs.Protocol;

public sealed class TransferSpec
{
    private static readonly StateTotals Totals = new(900, Keys: 100, 0, 1, 0, FirstChange: 601, LastChange: 900);

    private static Transfer Begun(TakenState? taken = null) => new()
    {
        Donor = new NodeId("n1"),
        At = new Uid(7),
        BegunAt = TimeSpan.Zero,
        Before = taken,
        Totals = Totals,
    };

    [Theory]
    [InlineData((int)StateKind.Keys, 50, 0, "50 of 100 keys, 0 of 300 changes, 12 %, 0.0 MB, 70 s left")]
    [InlineData((int)StateKind.Leases, 100, 777, "100 of 100 keys, 0 of 300 changes, 25 %, 0.0 MB, 30 s left")]
    [InlineData((int)StateKind.History, 100, 700, "100 of 100 keys, 100 of 300 changes, 50 %, 0.0 MB, 10 s left")]
    [InlineData((int)StateKind.Sessions, 100, 1, "100 of 100 keys, 300 of 300 changes, 100 %, 0.0 MB, 0 s left")]
    public void R10_history_counts_in_the_share_and_in_the_time_that_is_left(
        int kind, long keys, long number, string progress)
    {
        var transfer = Begun();
        (transfer.Keys, transfer.After) = (keys, new StateCursor((StateKind)kind, default, number));

        Assert.EndsWith(progress, transfer.Progress(TimeSpan.FromSeconds(10)), StringComparison.Ordinal);
    }

    [Fact]
    public void R10_what_had_come_before_it_was_resumed_says_nothing_of_its_speed()
    {
        var transfer = Begun(new TakenState(new Uid(7), new StateCursor(StateKind.History, default, 700), 100, 0));
        (transfer.Keys, transfer.After) = (100, new StateCursor(StateKind.History, default, 750));

        Assert.EndsWith(
            "62 %, 0.0 MB, 30 s left", transfer.Progress(TimeSpan.FromSeconds(10)), StringComparison.Ordinal);
    }
}
