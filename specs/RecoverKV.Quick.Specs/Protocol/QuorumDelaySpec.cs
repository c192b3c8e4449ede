using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Bugs;
using RecoverKV.Specs.Protocol.Scripts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol;

/// <summary>R1, R5: a majority that is slower than every timeout serves with the default settings.</summary>
public sealed class QuorumDelaySpec
{
    [Theory]
    [InlineData(1200, 0, 3)]
    [InlineData(1200, 0, 1)]
    [InlineData(20_000, 0, 1)]
    [InlineData(0, 300, 3)]
    [InlineData(0, 3000, 1)]
    [InlineData(4000, 2000, 3)]
    public void A_slow_majority_serves_after_a_node_is_lost(int sync, int distance, int lost)
    {
        var cluster = new LinkedCores(3, change: LinkedCores.OfNode) { Patience = 30 * (sync + 2 * distance) };
        (cluster.DiskDelay, cluster.Delay) = (_ => sync, (_, _) => distance);
        cluster.CutOff.Add(lost);
        cluster.Until(() => cluster.Views.Count > 1 && cluster[2].Mode == NodeMode.Alive, cluster.Patience);
        cluster.Put("k");
        Assert.True(cluster.Finds(2, "k"));
        cluster.StaysInView(cluster.Patience);
    }

    [Fact]
    public void A_candidate_whose_disk_hangs_does_not_keep_its_voter_for_ever()
    {
        var cluster = new LinkedCores(3, change: LinkedCores.OfNode);
        cluster.DiskDelay = node => node == 2 ? 600_000 : 0;
        cluster.Tamper = (header, message) => header.From.Node != Node(3) && header.To != Node(3) ? null : message;
        cluster.Restart(1);
        cluster.Until(() => cluster[3].Core.PromisedEpoch == E(2), within: 1100);
        cluster.Until(() => cluster.InSync == "n1 n3", within: 10_000);
    }

    [Theory]
    [InlineData(250)]
    [InlineData(3000)]
    [InlineData(20_000)]
    public void Links_too_slow_for_leases_leave_the_lease_time_alone_and_are_forgotten(int distance)
    {
        var cluster = new LinkedCores(3, change: LinkedCores.OfNode) { Patience = 10 * distance };
        cluster.Put("k");
        cluster.Delay = (_, _) => distance;
        cluster.Wait(80 * distance);
        Assert.Equal(("n1 n2 n3", Ms(1000)), (cluster.InSync, cluster.View.Lease));
        Assert.Equal((Ms(2 * distance), null), (cluster[3].Core.SlowMajority, cluster[3].Trouble));
        var start = cluster.Time;
        Assert.True(cluster.Finds(3, "k"));
        Assert.Equal(2 * distance, cluster.Time - start);
        cluster.Delay = (_, _) => 0;
        cluster.Until(() => cluster[3].Core.Patience == Ms(1000), within: 600);
    }

    [Fact]
    [ScriptOf(InjectedBugs.OwnPauseIsSilence)]
    public void A_pause_of_the_whole_machine_changes_no_view()
    {
        var cluster = LinkedCores.Writing();
        var end = cluster.Time + 5000;
        cluster.IsPaused = _ => cluster.Time < end;
        cluster.Wait(8000);
        Script.Forbid("a needless election", cluster.Views.Count != 1);
    }

    [Fact]
    public void An_ordinary_election_needs_no_ping()
    {
        var (cluster, pings) = (LinkedCores.Writing(), 0);
        cluster.Tamper = (_, message) =>
        {
            if (message is Probe { Number: 0 }) pings++;
            return message;
        };
        cluster.CutOff.Add(1);
        cluster.Until(() => cluster.InSync == "n2 n3", within: 1100);
        Assert.Equal(0, pings);
    }
}
