using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Replica;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol;

/// <summary>R8: writes wait only for the fastest majority, and for the members that add next to nothing.</summary>
public sealed class SlownessSpec
{
    public enum Fault
    {
        /// <summary>A round trip takes 80 ms.</summary>
        Distance,

        /// <summary>The process pauses for 0.7 s in every 3 s.</summary>
        Pauses,

        /// <summary>A write to the disk takes 200 ms.</summary>
        Disk,

        /// <summary>A fifth of the messages is lost.</summary>
        Loss,

        /// <summary>All messages are lost.</summary>
        Silence,
    }

    [Theory]
    [InlineData(Fault.Distance)]
    [InlineData(Fault.Pauses)]
    [InlineData(Fault.Disk)]
    public void A_slow_follower_leaves_stays_out_and_returns_when_it_is_healed(Fault fault)
    {
        var cluster = Writing(3);
        Inject(cluster, fault, node => node == 3);
        cluster.Until(() => cluster.InSync == "n1 n2", within: 10_000);
        cluster.StaysInView(30_000);
        Assert.Equal(Exclusion.Slow, cluster[3].Core.Exclusion);
        Assert.InRange(cluster.Put("k"), 0, 10);
        Assert.True(cluster.Finds(3, "k"));

        Inject(cluster, fault, _ => false);
        cluster.Until(() => cluster.InSync == "n1 n2 n3", within: 12_000);
        cluster.StaysInView(15_000);
        Assert.Equal((3, Exclusion.None), (cluster.Views.Count, cluster[3].Core.Exclusion));
    }

    [Fact]
    public void A_follower_that_has_recovered_outside_the_set_logs_its_return_to_it()
    {
        var cluster = Writing(3);
        Inject(cluster, Fault.Distance, node => node == 3);
        cluster.Until(() => cluster.InSync == "n1 n2", within: 10_000);
        cluster.StaysInView(30_000);
        var lines = new List<LoggedEvent>();
        var log = new RecoveryLog(cluster[3].Core, lines.Add, summary: null);
        bool Logs(string text)
        {
            log.Tick(cluster[3].Now);
            return lines.Exists(line => line.IsAnnounced && line.Message.Contains(text, StringComparison.Ordinal));
        }

        cluster.Until(() => Logs("serves outside the in-sync set"), within: 1000);
        lines.Clear();
        Inject(cluster, Fault.Distance, _ => false);
        cluster.Until(() => Logs("is in sync"), within: 15_000);
        cluster.StaysInView(1000);

        Assert.True(Logs("serves as a follower of n1"));
        Assert.Single(lines);
    }

    [Theory]
    [InlineData(Fault.Distance)]
    [InlineData(Fault.Pauses)]
    [InlineData(Fault.Disk)]
    [InlineData(Fault.Loss)]
    public void A_slow_sequencer_hands_over_once_stays_out_and_returns_when_it_is_healed(Fault fault)
    {
        var cluster = Writing(3);
        Inject(cluster, fault, node => node == 1);
        // The time that random losses take varies, so the next spec checks its median.
        cluster.Until(() => cluster.InSync == "n2 n3", within: fault == Fault.Loss ? 20_000 : 10_000);
        var successor = cluster.Sequencer;
        cluster.StaysInView(40_000);
        Assert.InRange(cluster.Put("k"), 0, 10);

        Inject(cluster, fault, _ => false);
        cluster.Until(() => cluster.InSync == "n1 n2 n3", within: 12_000);
        cluster.StaysInView(15_000);
        Assert.Equal([Node(1), Node(successor)], cluster.Views.Select(view => view.Sequencer).Distinct());
    }

    [Fact]
    public void A_sequencer_that_loses_messages_mostly_hands_over_within_ten_seconds() =>
        Assert.InRange(Enumerable.Range(1, 21).Count(seed =>
        {
            var cluster = Writing(3);
            Inject(cluster, Fault.Loss, node => node == 1, (ulong)seed);
            return cluster.Reaches(() => cluster.InSync == "n2 n3", within: 10_000);
        }), 11, 21);

    [Theory]
    [InlineData(Fault.Distance)]
    [InlineData(Fault.Pauses)]
    [InlineData(Fault.Disk)]
    public void Equally_slow_nodes_all_stay(Fault fault)
    {
        var cluster = Writing(3);
        Inject(cluster, fault, _ => true);
        cluster.StaysInView(30_000);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_single_pause_changes_nothing(int paused)
    {
        var cluster = Writing(3);
        // Each pause begins at another point of a window.
        for (var i = 0; i < 4; i++)
        {
            var end = cluster.Time + 800;
            cluster.IsPaused = node => node == paused && cluster.Time < end;
            cluster.StaysInView(15_250);
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_distant_node_stays_if_its_delay_is_tolerated(int distant)
    {
        var cluster = Writing(3, toleratedDelay: 100);
        Inject(cluster, Fault.Distance, node => node == distant);
        cluster.StaysInView(30_000);
    }

    [Fact]
    public void A_slow_member_is_in_sync_while_a_majority_needs_it()
    {
        var cluster = Writing(3);
        Inject(cluster, Fault.Distance, node => node == 3);
        cluster.Until(() => cluster.InSync == "n1 n2", within: 10_000);
        cluster.CutOff.Add(2);
        cluster.Until(() => cluster.InSync == "n1 n3", within: 2000);
        cluster.StaysInView(30_000);
        Assert.InRange(cluster.Put("k"), 80, 200);
    }

    [Theory]
    [InlineData(false, "n1 n2 n3")]
    [InlineData(true, "n1 n2 n4")]
    public void Of_two_slow_members_of_five_as_many_leave_as_a_majority_allows(bool isOneDead, string expected)
    {
        var cluster = Writing(5);
        if (isOneDead) cluster.CutOff.Add(3);
        cluster.Wait(2000);
        cluster.DiskDelay = node => node switch { 4 => 100, 5 => 300, _ => 0 };
        cluster.Until(() => cluster.InSync == expected, within: 10_000);
        cluster.StaysInView(20_000);
    }

    [Fact]
    public void A_slow_member_that_is_restarted_returns_at_once()
    {
        var cluster = Writing(3);
        Inject(cluster, Fault.Disk, node => node == 3);
        cluster.Until(() => cluster.InSync == "n1 n2", within: 10_000);
        cluster.DiskDelay = _ => 0;
        cluster.Restart(3);
        cluster.Until(() => cluster.InSync == "n1 n2 n3", within: 1000);
    }

    [Fact]
    public void A_member_that_was_silent_returns_at_once_twice_and_then_has_to_keep_pace_first()
    {
        var cluster = Writing(3);
        foreach (var (least, most) in new[] { (0, 500), (0, 500), (5000, 12_000) })
        {
            cluster.CutOff.Add(3);
            cluster.Wait(4000);
            cluster.CutOff.Clear();
            var healedAt = cluster.Time;
            cluster.Until(() => cluster.InSync == "n1 n2 n3", within: most);
            Assert.InRange(cluster.Time - healedAt, least, most);
        }
    }

    [Theory]
    [InlineData(Fault.Silence, 1500, 500, false)]
    [InlineData(Fault.Silence, 1500, 12_000, false)]
    [InlineData(Fault.Silence, 10_000, 25_000, false)]
    [InlineData(Fault.Distance, 8000, 12_000, false)]
    [InlineData(Fault.Silence, 1500, 1500, true)]
    public void A_node_that_flaps_for_ten_minutes_causes_at_most_30_view_changes(
        Fault fault, int faulty, int healthy, bool restarts)
    {
        var cluster = new LinkedCores(3);
        while (cluster.Time < 600_000)
        {
            Inject(cluster, fault, node => node == 3);
            cluster.Wait(faulty);
            Inject(cluster, fault, _ => false);
            if (restarts) cluster.Restart(3);
            cluster.Wait(healthy);
        }

        Assert.InRange(cluster.Views.Count - 1, 4, 30);
        cluster.Until(() => cluster.InSync == "n1 n2 n3", within: 75_000);
    }

    [Fact]
    public void A_distant_member_counts_when_a_near_one_is_removed()
    {
        var cluster = Writing(3);
        Inject(cluster, Fault.Distance, node => node == 3);
        cluster.Until(() => cluster.InSync == "n1 n2", within: 10_000);
        cluster.Wait(2000);
        Assert.Equal(MembershipStatus.Done, cluster.Ask(MembershipAction.Remove, "n2").Status);
        Assert.Equal(("n1 n3", "n1 n3"), (cluster.Members, cluster.InSync));
    }

    private static LinkedCores Writing(int members, int? toleratedDelay = null)
    {
        var cluster = new LinkedCores(members, toleratedDelay: toleratedDelay);
        cluster.KeepWriting();
        // The delays of a healthy cluster fill all windows first.
        cluster.Wait(10_000);
        return cluster;
    }

    private static void Inject(LinkedCores cluster, Fault fault, Func<int, bool> has, ulong seed = 1)
    {
        var random = new SplitMix64(seed);
        switch (fault)
        {
            case Fault.Distance: cluster.Delay = (from, to) => has(from) || has(to) ? 40 : 0; break;
            case Fault.Pauses: cluster.IsPaused = node => has(node) && cluster.Time % 3000 < 700; break;
            case Fault.Disk: cluster.DiskDelay = node => has(node) ? 200 : 0; break;
            default:
                NodeId[] lossy = [.. Enumerable.Range(1, 3).Where(has).Select(Node)];
                cluster.Tamper = (header, message) => (lossy.Contains(header.From.Node) || lossy.Contains(header.To))
                    && (fault == Fault.Silence || random.NextUnit() < 0.2) ? null : message;
                break;
        }
    }
}
