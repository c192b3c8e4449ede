using RecoverKV.Actors.Protocol;
using RecoverKV.Simulation.Bugs;
using RecoverKV.Specs.Protocol.Scripts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol;

/// <summary>R5, R8: short read leases, and members that hold up a commit. The time is simulated.</summary>
public sealed class FollowerFailureSpec
{
    [Fact]
    [ScriptOf(InjectedBugs.HoldUpIgnored)]
    public void A_lost_follower_costs_writes_a_tenth_of_a_second() => LoseFollower(LinkedCores.Writing());

    [Fact]
    public void So_does_one_with_a_read_lease() => LoseFollower(LinkedCores.Writing(hasLeases: true));

    private static void LoseFollower(LinkedCores cluster)
    {
        Assert.True(cluster.Finds(3, "k"));
        cluster.CutOff.Add(3);
        var wait = cluster.Put("l");
        Script.Forbid("a wait until the silence limit", wait is >= 900 and <= 1100);
        Assert.InRange(wait, 90, 150);
        Assert.False(cluster[3].Core.HasReadLease(cluster[3].Now));
        Assert.True(cluster.Finds(2, "l"));
    }

    [Theory]
    [InlineData(10)]
    [InlineData(40)]
    public void A_follower_holds_a_lease_while_it_serves_reads_and_no_longer(int distance)
    {
        var cluster = LinkedCores.Writing(hasLeases: true);
        cluster.Delay = (_, _) => distance;
        var waits = new List<int>();
        for (var i = 0; i < 100; i++, cluster.Wait(20))
        {
            var start = cluster.Time;
            Assert.True(cluster.Finds(2, "k"));
            waits.Add(cluster.Time - start);
        }

        Assert.Equal(2 * distance, waits[0]);
        Assert.Equal(0, waits.Skip(3).Sum());
        cluster.Wait(500);
        Assert.False(cluster[2].Core.HasReadLease(cluster[2].Now));
    }

    [Fact]
    public void A_follower_with_long_leases_is_waited_out()
    {
        var cluster = new LinkedCores(3, change: o => o.Self.Node == Node(3) ? o : LinkedCores.OfLeasingNode(o));
        cluster.KeepWriting();
        cluster.Wait(12_000);
        Assert.True(cluster[3].Core.HasReadLease(cluster[3].Now));
        cluster.CutOff.Add(3);
        Assert.InRange(cluster.Put("l"), 800, 1100);
    }

    [Theory]
    [InlineData("dead")]
    [InlineData("silent")]
    [InlineData("hung")]
    public void Reads_go_on_while_the_long_lease_of_a_dropped_follower_runs_out(string fault)
    {
        var cluster = new LinkedCores(3, lease: 3000, change: o => o with { SilenceLimit = Ms(300) });
        cluster.Put("k");
        cluster.KeepWriting();
        // One that lives asks for renewals, and must not get them forever.
        if (fault == "hung") cluster.DiskDelay = node => node == 3 ? 600_000 : 0;
        else cluster.Hold(packet => packet.From == 3 && (fault == "dead" || packet.Message is not Confirm));
        cluster.Until(() => cluster[1].Core.TickDueAt is not null, within: 2000);
        Assert.StartsWith("writes wait for the read lease of n3", cluster[1].Trouble, StringComparison.Ordinal);
        var end = cluster[1].Core.TickDueAt;
        Assert.True(end - cluster[1].Now > Ms(1000));
        for (; end - cluster[1].Now > Ms(200); cluster.Wait(10))
            Assert.True(cluster.Finds(1, "k") && cluster.Finds(2, "k"));
        cluster.Until(() => cluster.InSync == "n1 n2", within: 220);
        Assert.False(cluster.HasReadLease(3));
    }

    [Theory]
    [InlineData("dead", "its connections have ended")]
    [InlineData("silent", @"it has not responded for \d+ ms")]
    [InlineData("hung", @"it has stored no write for 1\d{3} ms")]
    [InlineData("stopping", "it is shutting down")]
    [InlineData("distant", @"writes wait \d+ ms for it on average; it returns when it keeps pace")]
    [InlineData("late", "it was too late for the view change")]
    public void The_log_says_why_a_member_was_dropped(string fault, string reason)
    {
        var cluster = LinkedCores.Writing();
        switch (fault)
        {
            case "dead": cluster.Sever(3); break;
            case "silent": cluster.CutOff.Add(3); break;
            case "hung": cluster.DiskDelay = node => node == 3 ? 600_000 : 0; break;
            case "stopping": cluster.Input(3, (core, now) => core.Leave(now)); break;
            case "distant": cluster.MoveAway(3); break;
            default:
                cluster.Hold(packet => packet is { From: 3, Message: Promise _ });
                cluster.BeginViewChange();
                break;
        }

        cluster.Until(() => cluster.InSync == "n1 n2");
        Assert.Matches(
            $"is dropping n3 from the in-sync set because {reason}$",
            Assert.Single(cluster[1].Notices, text => text.Contains("is dropping", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_long_silence_limit_does_not_delay_the_second_attempt_to_admit_a_member()
    {
        var cluster = new LinkedCores(3, change: o => LinkedCores.OfNode(o) with { SilenceLimit = Ms(600_000) });
        cluster.KeepWriting();
        cluster.Wait(2000);
        var views = cluster.Views.Count;
        cluster.Tamper = (header, message) => header.From.Node == Node(3) && message is Promise _ ? null : message;
        cluster.BeginViewChange();
        cluster.Until(() => cluster.Views.Count == views + 2);
        Assert.Equal("n1 n2", cluster.InSync);

        cluster.Tamper = (_, message) => message;

        cluster.Until(() => cluster.InSync == "n1 n2 n3", within: 1500);
    }

    [Fact]
    public void With_long_leases_a_short_pause_drops_nobody()
    {
        var cluster = new LinkedCores(3, change: o => o with { DropAfter = Ms(100) });
        cluster.KeepWriting();
        cluster.Wait(10_000);
        var (end, canvasses) = (cluster.Time + 600, cluster.Record(packet => packet.Message is Canvass));
        cluster.IsPaused = node => node == 3 && cluster.Time < end;
        cluster.StaysInView(3000);
        Assert.Empty(canvasses);
    }

    [Theory]
    [InlineData(1, 100)]
    [InlineData(2, 320)]
    public void One_slow_grant_does_not_lengthen_the_next_lease(int slowGrants, int expected)
    {
        var cluster = new LinkedCores(3, change: LinkedCores.OfLeasingNode);
        var requests = cluster.Record(packet => packet.Message is Confirm);
        for (var read = 0; read <= slowGrants + 1; read++, cluster.Wait(200))
        {
            cluster.Delay = (_, _) => read == 0 ? 0 : 40;
            Assert.False(cluster.Finds(2, "k"));
        }

        Assert.Equal(Ms(expected), ((Confirm)requests[^1].Message).Lease);
    }

    [Fact]
    public void A_member_with_short_pauses_causes_few_view_changes()
    {
        var cluster = LinkedCores.Writing();
        cluster.IsPaused = node => node == 3 && cluster.Time % 20_000 < 300;
        cluster.Wait(280_000);
        Assert.InRange(cluster.Views.Count - 1, 2, 6);
    }

    [Theory]
    [InlineData(1, "n2 n3", 2400)]
    [InlineData(3, "n1 n2", 1300)]
    public void A_hung_disk_is_left_behind_and_named(int hung, string others, int within)
    {
        var cluster = LinkedCores.Writing();
        cluster.DiskDelay = node => node == hung ? 600_000 : 0;
        cluster.Until(() => cluster.InSync == others, within);
        cluster.StaysInView(20_000);
        Assert.StartsWith("its disk has not completed a sync for 2", cluster[hung].Trouble, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, 2000, "n2 n3", 3400)]
    [InlineData(3, 2000, "n1 n2", 2300)]
    [InlineData(1, 60_000, "n2 n3", 6400)]
    [InlineData(3, 60_000, "n1 n2", 5300)]
    public void A_member_within_the_tolerated_delay_stays_until_its_disk_hangs(
        int slow, int tolerated, string others, int within)
    {
        var cluster = new LinkedCores(
            3, toleratedDelay: tolerated,
            change: o => LinkedCores.OfNode(o) with { DropAfter = TimeSpan.FromMilliseconds(3 * tolerated) });
        cluster.KeepWriting();
        cluster.DiskDelay = node => node == slow ? 1500 : 0;
        cluster.StaysInView(30_000);
        cluster.DiskDelay = _ => 0;
        cluster.StaysInView(10_000);

        cluster.DiskDelay = node => node == slow ? 600_000 : 0;
        cluster.Until(() => cluster.InSync == others, within);
    }

    [Fact]
    [ScriptOf(InjectedBugs.TurnsIgnored)]
    public void A_sequencer_whose_followers_fall_silent_in_turn_hands_over()
    {
        var cluster = LinkedCores.Writing();
        cluster.Delay = (from, to) => (from == 1 || to == 1) && from + to - 1 == 2 + cluster.Time / 500 % 2
            ? Math.Max(0, 300 - cluster.Time % 500)
            : 0;
        cluster.Wait(5000);
        Script.Forbid("a sequencer with bad links that stays", cluster.Sequencer == 1);
    }

    // The time depends on which packets are lost.
    [Fact]
    public void A_sequencer_with_lossy_connections_is_mostly_out_of_the_set_within_ten_seconds_and_always_in_thirty()
    {
        var slowRuns = 0;
        Assert.All(Enumerable.Range(1, 50), seed =>
        {
            var (cluster, random, free) = (LinkedCores.Writing(), new SplitMix64((ulong)seed), new int[4, 4]);
            // As with TCP, a lost packet is sent again after a growing time, and holds up those behind it.
            cluster.Delay = (from, to) =>
            {
                if ((from != 1 && to != 1) || free[from, to] > cluster.Time)
                    return Math.Max(0, free[from, to] - cluster.Time);
                var wait = 0;
                while (random.NextUnit() < 0.2) wait = 2 * wait + 200;
                free[from, to] = cluster.Time + wait;
                return wait;
            };
            cluster.Wait(10_000);
            if (cluster.InSync != "n2 n3")
            {
                slowRuns++;
                cluster.Wait(20_000);
            }

            Assert.True(cluster.InSync == "n2 n3", string.Join('\n', cluster.Views));
            var settled = cluster.Views.Count;
            cluster.Wait(25_000);
            Assert.DoesNotContain(cluster.Views.Skip(settled), view => view.InSync.Contains(Node(1)));
        });
        Assert.InRange(slowRuns, 0, 12);
    }
}
