using RecoverKV.Actors.State;

namespace RecoverKV.Specs.State;

/// <summary>R13: the sequencer's list of when leases end.</summary>
public sealed class LeaseTimesSpec
{
    [Fact]
    public void Leases_that_ended_before_their_time_are_not_remembered_for_long()
    {
        var leases = new LeaseTable();
        var times = new LeaseTimes(leases);
        for (var id = 1; id <= 10_000; id++)
        {
            var lease = leases.Grant(new LeaseRecord(id, id, 3_600_000));
            times.Granted(TimeSpan.FromSeconds(id), lease);
            if (id > 1) leases.Remove(lease);
        }

        Assert.InRange(times.Waiting, 1, 2000);
        var due = times.Due(TimeSpan.FromHours(9), 10);
        for (var now = TimeSpan.FromHours(9); due.Count == 0; now += TimeSpan.FromMilliseconds(100))
            due = times.Due(now, 10);
        Assert.Equal([(1, 1)], due);
    }
}
