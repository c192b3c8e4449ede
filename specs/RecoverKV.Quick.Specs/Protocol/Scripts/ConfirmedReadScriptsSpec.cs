using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Bugs;

namespace RecoverKV.Specs.Protocol.Scripts;

/// <summary>R5: reads that a majority confirms, and leases that a clock cannot be trusted with.</summary>
public sealed class ConfirmedReadScriptsSpec
{
    [Theory]
    [InlineData(3, 1)]
    [InlineData(5, 2)]
    public void A_read_asks_only_a_majority_until_one_of_it_is_silent(int members, int peers)
    {
        var cluster = new LinkedCores(members, change: options => options with { ReadsByMajority = true });
        cluster.Put("k");
        Assert.True(cluster.Finds(1, "k"));
        var requests = cluster.Record(packet => packet is { From: 1, Message: Confirm });

        Assert.True(cluster.Finds(1, "k"));
        Assert.Equal(peers, requests.Count);

        var (silent, began) = (requests[0].To, cluster[1].Now);
        cluster.Hold(packet => packet.To == silent);
        Assert.True(cluster.Finds(1, "k"));
        Assert.InRange(cluster[1].Now - began, TimeSpan.Zero, TimeSpan.FromMilliseconds(30));
        var later = cluster.Record(packet => packet is { From: 1, Message: Confirm });
        Assert.True(cluster.Finds(1, "k"));
        Assert.DoesNotContain(silent, later[..peers].Select(packet => packet.To));
    }

    [Fact]
    [ScriptOf(InjectedBugs.EarlierConfirmationUsed)]
    public void A_confirmation_serves_only_the_reads_that_arrived_before_it_began()
    {
        var cluster = WithoutLeases();
        var replies = cluster.Hold(packet => packet.Message is ConfirmReply);
        var early = cluster.BeginRead(1, "latest");
        cluster.Until(() => replies.Count > 0);
        Suspend(cluster, 1);
        var late = cluster.BeginRead(1, "latest");
        Assert.Null(early());
        cluster.Deliver(replies[0]);

        Assert.True(IsStale(early));
        Script.Forbid("a stale read", IsStale(late));
    }

    [Fact]
    [ScriptOf(InjectedBugs.HigherPromiseConfirms)]
    public void Members_of_a_later_view_confirm_nothing()
    {
        var cluster = WithoutLeases();
        Suspend(cluster, 1);
        Script.Forbid("a stale read", IsStale(ReadWithRepliesOf(cluster, 2)));
    }

    [Fact]
    [ScriptOf(InjectedBugs.AnyIncarnationConfirms)]
    public void A_node_that_has_lost_its_promises_confirms_nothing()
    {
        var cluster = WithoutLeases();
        Suspend(cluster, 1);
        cluster.Wipe(3);
        var read = ReadWithRepliesOf(cluster, 3);
        Assert.Equal(Epoch.Zero, cluster[3].Core.PromisedEpoch);
        Script.Forbid("a stale read", IsStale(read));
    }

    [Fact]
    [ScriptOf(InjectedBugs.EarlierRunConfirms)]
    public void A_reply_to_an_earlier_process_confirms_nothing()
    {
        var cluster = WithoutLeases();
        var replies = cluster.Record(packet => packet.Message is ConfirmReply);
        Assert.True(cluster.Finds(3, "k"));
        cluster.RestartWith(3);
        cluster.Until(() => cluster[3].Mode == NodeMode.Alive);
        Suspend(cluster, 3);
        var read = cluster.BeginRead(3, "latest");
        cluster.Deliver(replies[0]);
        Script.Forbid("a stale read", IsStale(read));
    }

    [Fact]
    [ScriptOf(InjectedBugs.AnyEchoConfirms, InjectedBugs.ReadModeIgnored)]
    public void A_late_heartbeat_confirms_no_read()
    {
        var cluster = WithoutLeases();
        var heartbeat = NextHeartbeatTo(cluster, 3);
        Suspend(cluster, 3);
        var read = cluster.BeginRead(3, "latest");
        cluster.Deliver(heartbeat);
        Script.Forbid("a stale read", IsStale(read));
    }

    [Fact]
    [ScriptOf(InjectedBugs.ReadIndexNotConfirmed)]
    public void A_deposed_sequencer_gives_an_observer_no_read_index()
    {
        var cluster = WithoutLeases(waiting: 1);
        cluster.Ask(MembershipAction.AddObserver, "n4");
        cluster.Until(() => cluster[4].Core.Serves(cluster[4].Now));
        Assert.True(cluster.Finds(4, "k"));
        Suspend(cluster, 1, 4);
        cluster.CutOff.SymmetricExceptWith([1, 2, 3, 4]);
        var requests = cluster.Record(packet => packet is { To: 1, Message: ReadIndexRequest });
        var read = cluster.BeginRead(4, "latest");
        cluster.Until(() => requests.Count > 0 && read() is not null);
        Script.Forbid("a stale read", IsStale(read));
    }

    [Fact]
    [ScriptOf(InjectedBugs.KeepAliveUnderLease)]
    public void A_deposed_sequencer_that_trusts_its_read_lease_renews_no_client_lease()
    {
        var cluster = new LinkedCores(3);
        cluster.Execute(new GrantLease(7, 60_000));
        cluster.Until(() => cluster[1].Core.State.Leases.Clock.Reading > 0);
        Assert.True(IsRenewed(cluster));
        Suspend(cluster, 1);
        cluster.Execute(new RevokeLease(7));
        Assert.True(cluster.HasReadLease(1));
        Script.Forbid("the renewal of a revoked lease", IsRenewed(cluster));
    }

    [Fact]
    [ScriptOf(InjectedBugs.HigherEpochIgnored)]
    public void A_node_gives_up_its_lease_when_it_hears_of_a_higher_epoch()
    {
        var cluster = new LinkedCores(3);
        Suspend(cluster, 1);
        var refusals = cluster.Record(IsRefusal, isLost: packet => packet.To == 1 && !IsRefusal(packet));
        Assert.True(cluster.HasReadLease(1));
        cluster.CutOff.Clear();
        cluster.Until(() => refusals.Count > 0);
        Script.Forbid("a stale read", IsStale(cluster.BeginRead(1, "latest")));

        static bool IsRefusal(LinkedCores.Packet packet) => packet.Message is Refuse;
    }

    [Fact]
    [ScriptOf(InjectedBugs.DoubtedLeaseRevived)]
    public void After_a_pause_of_its_clock_a_node_takes_no_lease_that_was_in_flight()
    {
        var cluster = new LinkedCores(3);
        var grants = cluster.Hold(packet => packet is { To: 3, Message: ConfirmReply });
        cluster.Until(() => grants.Count == 2);
        Suspend(cluster, 3);
        Assert.True(cluster.HasReadLease(3));
        cluster.Input(3, (core, now) => core.ClockPaused(now));
        Assert.False(cluster.HasReadLease(3));
        grants.ForEach(cluster.Deliver);
        Script.Forbid("a stale read", IsStale(cluster.BeginRead(3, "latest")));
    }

    [Fact]
    public void A_sequencer_whose_clock_stands_still_echoes_a_reading_only_after_a_later_round()
    {
        var kit = Roles.Sequencer();
        Heartbeat After(long round) =>
            kit.Receive(2, Given.Ack(kit, 2, round, 0)).SentTo(2).OfType<Heartbeat>().Single();
        Assert.Equal(0, After(1).LeaseRun);
        Assert.NotEqual(0, After(2).LeaseRun);
    }

    [Fact]
    public void A_wall_clock_that_is_set_forward_costs_no_read()
    {
        var cluster = LinkedCores.Writing(hasLeases: true);
        cluster.Input(1, (core, now) => core.ClockPaused(now));
        Assert.True(cluster.Finds(1, "k") && cluster.Finds(2, "k"));
        Assert.True(cluster.Finds(1, "k") && cluster.HasReadLease(1));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_read_takes_one_round_trip_to_either_peer_and_no_disk(int node)
    {
        var cluster = WithoutLeases();
        (cluster.Delay, cluster.DiskDelay) = ((_, _) => 20, _ => 600_000);
        cluster.CutOff.Add(3 - node);
        var start = cluster.Time;
        Assert.True(cluster.Finds(node, "k"));
        Assert.Equal(40, cluster.Time - start);
    }

    [Fact]
    public void A_member_of_five_that_reaches_only_the_sequencer_serves_reads()
    {
        var cluster = new LinkedCores(5);
        cluster.Put("k");
        var lost = cluster.Hold(packet => packet is { From: 5, To: not 1 } or { From: not 1, To: 5 });
        cluster.Wait(2000);
        cluster.Patience = 400;
        Assert.True(cluster.Finds(5, "k"));
        Assert.Contains(lost, packet => packet.Message is Confirm { Number: > 0 });
    }

    [Fact]
    public void Heartbeats_confirm_where_the_requests_are_lost()
    {
        var cluster = WithoutLeases();
        var ignored = cluster.Hold(packet => packet.Message is Confirm);
        cluster.Patience = 400;
        cluster.Execute(new GrantLease(7, 60_000));
        Assert.True(cluster.Finds(1, "k") && cluster.Finds(2, "k") && IsRenewed(cluster));
        Assert.NotEmpty(ignored);
    }

    [Fact]
    public void A_keep_alive_asks_for_no_read_lease()
    {
        var cluster = new LinkedCores(3, change: LinkedCores.OfLeasingNode);
        cluster.Execute(new GrantLease(7, 60_000));
        Assert.False(cluster.Finds(1, "k"));
        cluster.Wait(200);
        var requests = cluster.Record(packet => packet.Message is Confirm);
        Assert.True(IsRenewed(cluster));
        Assert.Equal([TimeSpan.Zero], requests.Select(packet => ((Confirm)packet.Message).Lease).Distinct());
        Assert.False(cluster.HasReadLease(1));
    }

    [Fact]
    public void One_client_cannot_fill_the_table_of_held_keep_alives()
    {
        var cluster = new LinkedCores(3);
        cluster.Execute(new GrantLease(7, 60_000));
        Assert.True(IsRenewed(cluster));
        var (greedy, request) = (new Caller("greedy"), new LeaseRequest(-1, LeaseQuestion.KeepAlive, [7]));
        for (var i = 0; i < 10_000; i++) cluster.Input(1, (core, now) => core.Ask(now, greedy, request));
        Assert.Contains(cluster.Responses<Effect.AnswerLeases>(), effect => effect.Reply.Status != ReadStatus.Done);
        Assert.True(IsRenewed(cluster));
        Assert.Equal(0, greedy.Share.HeldLeases);
    }

    private static LinkedCores WithoutLeases(int waiting = 0)
    {
        var cluster = new LinkedCores(3, waiting, change: options => options with { ReadsByMajority = true });
        cluster.Put("k");
        return cluster;
    }

    // The nodes stand still with their clocks while the others write. They resume in service, and stay cut off.
    private static void Suspend(LinkedCores cluster, params int[] nodes)
    {
        var start = cluster.Time;
        cluster.IsPaused = nodes.Contains;
        cluster.CutOff.UnionWith(nodes);
        cluster.UntilNextView();
        cluster.Put("latest");
        cluster.IsPaused = _ => false;
        foreach (var node in nodes) cluster[node].Later(start - cluster.Time);
        Assert.All(nodes, node => Assert.True(cluster[node].Core.Serves(cluster[node].Now)));
    }

    private static LinkedCores.Packet NextHeartbeatTo(LinkedCores cluster, int node)
    {
        var held = cluster.Hold(packet => packet.To == node && packet.Message is Heartbeat);
        cluster.Until(() => held.Count > 0);
        return held[0];
    }

    private static Func<ReadAnswer?> ReadWithRepliesOf(LinkedCores cluster, int peer)
    {
        var replies = cluster.Record(IsReply, isLost: packet => packet.Message is not Confirm && !IsReply(packet));
        cluster.CutOff.Clear();
        var read = cluster.BeginRead(1, "latest");
        cluster.Until(() => replies.Count > 0 && read() is not null);
        return read;

        bool IsReply(LinkedCores.Packet packet) => packet is { Message: ConfirmReply } && packet.From == peer;
    }

    private static bool IsStale(Func<ReadAnswer?> read) => read() is { Status: ReadStatus.Done, Versions: [null] };

    private static bool IsRenewed(LinkedCores cluster)
    {
        var response = cluster.BeginKeepAlive(1, 7);
        cluster.Until(() => response() is not null);
        return response() is { Status: ReadStatus.Done, Leases: [{ TimeToLive: > 0 }] };
    }
}
