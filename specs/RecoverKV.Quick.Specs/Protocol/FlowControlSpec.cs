using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Protocol.Pace;
using RecoverKV.Actors.State;
using RecoverKV.Simulation.Bugs;
using RecoverKV.Specs.Protocol.Scripts;
using static RecoverKV.Specs.Protocol.Given;
using static RecoverKV.Specs.Protocol.Roles;

namespace RecoverKV.Specs.Protocol;

/// <summary>R3, R6, R10: one window in bytes bounds the batches, entries and parts on a link.</summary>
public sealed class FlowControlSpec
{
    private const int Small = 32 * 1024;

    private static readonly ProtocolOptions Defaults = new() { Self = default, Nodes = [], Run = 0, Seed = 0 };

    private bool _isDelivering;

    [Theory]
    [InlineData(125_000, 1)]
    [InlineData(1_000_000, 1)]
    [InlineData(1_000_000, 300)]
    [InlineData(1_000_000, 2000)]
    [InlineData(100_000_000, 1)]
    public void The_window_fills_a_link_and_keeps_its_queue_short(long rate, int roundTrip)
    {
        var link = new Link(roundTrip) { Rate = rate };
        Assert.Equal(Small, link.Flow.Bytes);

        link.Run(seconds: 60);
        var (delivered, longest) = link.Run(seconds: 20);

        Assert.InRange(delivered, 0.85 * 20 * rate, 1.2 * 20 * rate);
        Assert.InRange(longest, 0, 0.9 + 2.5 * roundTrip / 1000);
    }

    [Fact]
    [ScriptOf(InjectedBugs.WindowNeverShrinks)]
    public void The_window_follows_a_link_that_slows_down_and_recovers()
    {
        var link = new Link(roundTrip: 1) { Rate = 100_000_000 };
        link.Run(seconds: 1);
        link.Rate = 1_000_000;
        link.Run(seconds: 10);
        Script.Forbid("a queue of seconds", link.Run(seconds: 10).Longest > 1);
        link.Rate = 100_000_000;
        link.Run(seconds: 1);
        Assert.InRange(link.Run(seconds: 1).Delivered, 90_000_000, 110_000_000);
    }

    // Seed 15067.
    [Fact]
    public void Batches_grow_behind_slow_disks_although_only_one_is_in_flight()
    {
        var kit = Sequencer(options: options => OfNode(options) with { BatchesInFlight = 1 });
        var writes = Enumerable.Range(1, 300).Select(n => Write(1, n, Put("k", new string('v', 10_000))));
        var batch = kit.Submit(Ann, [.. writes]).SentTo(2).OfType<Append>().Single().Batch;

        for (var i = 0; i < 6; i++)
        {
            kit.Run(1200, contiguous: batch.First.Value - 1, 2, 3);
            batch = kit.AllAcknowledge(batch.Last.Value).SentTo(2).OfType<Append>().Last().Batch;
        }

        Assert.InRange(batch.Requests.Count, 20, 300);
    }

    [Fact]
    [ScriptOf(InjectedBugs.WindowStartsLarge)]
    public void Batches_entries_and_parts_start_with_one_small_message()
    {
        var sequencer = Sequencer(options: OfNode);
        var writes = Enumerable.Range(1, 100).Select(n => Write(1, n, Put("k", new string('v', 10_000))));
        var sent = sequencer.Submit(Ann, [.. writes]).SentTo(2).OfType<Append>().Sum(a => a.Batch.Requests.Count);
        Script.Forbid("a flood on an unknown link", sent > 3);

        var replica = Zombie([Batch(1, 1, 2)], OfNode);
        replica.Receive(1, new Commit(E(1), U(9000)))
            .Exactly(To(1, new Fetch(E(1), 1, Range(3, 2050)) { MaxBytes = Small }));
        replica.Wait(500).Nothing();
        replica.Receive(1, new Compacted(E(1), 1, U(7)));
        replica.Receive(2, new Compacted(E(1), 2, U(7)))
            .Exactly(To(1, new FetchState(E(1), 3, U(7), null) { MaxBytes = Small, JoinsParts = true }));
    }

    [Fact]
    public void A_peer_sends_no_more_than_is_asked_for() =>
        Follower(2, log: 5, committed: 5).Receive(3, new Fetch(E(1), 7, Range(2, 5)) { MaxBytes = 1 })
            .Exactly(To(3, new Entries(E(1), 7, [Batch(1, 2, 2)])));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Nothing_is_requested_again_while_the_link_delivers_up_to_a_bound(bool isTransfer)
    {
        var kit = CoreKit.Start(3, 3, Journal(View1(1, 2), Batch(1, 1, 2)), OfNode, 1);
        kit.Receive(1, new Commit(E(1), U(9)));
        if (isTransfer)
        {
            kit.Receive(1, new Compacted(E(1), 1, U(7)));
            kit.Receive(2, new Compacted(E(1), 2, U(7)));
            kit.Receive(1, new StatePage(E(1), 3, new StateChunk(
                new StatePart(), new StateCursor(StateKind.Leases, default, 1), new StateTotals(5, 3, 77, 1, 96))));
        }

        _isDelivering = true;

        Assert.DoesNotContain(kit.Wait(60_000), effect => Sends<Fetch>(effect) || Sends<FetchState>(effect));
        Assert.Contains(kit.Wait(1100), effect => Sends<Fetch>(effect) || Sends<FetchState>(effect));
    }

    [Fact]
    [ScriptOf(InjectedBugs.ResentWhileArriving)]
    public void A_batch_is_sent_again_only_to_a_member_that_responds_and_receives_nothing()
    {
        var kit = Sequencer(options: o => o with { Lease = Ms(30_000), SilenceLimit = Ms(60_000) });
        kit.Submit(Ann, Write(1, 1, Put("k1", new string('x', 1024 * 1024))));
        kit.DiskCatchesUp();
        kit.Receive(2, Appended(2, 1));
        var round = 1;
        bool ResendsWithin(int milliseconds, bool isReceiving) => Enumerable.Range(0, milliseconds / 100).Any(_ =>
        {
            kit.Receive(3, Ack(kit, 2, ++round, contiguous: 0) with { IsReceiving = isReceiving });
            return kit.Wait(100).Any(Sends<Append>);
        });

        // The heartbeats wait behind the batch.
        Assert.DoesNotContain(kit.Wait(5000), Sends<Append>);
        Script.Forbid("a second copy on a slow link", ResendsWithin(5000, isReceiving: true));
        Assert.True(ResendsWithin(100, isReceiving: false));
        // The link may be slower still.
        Assert.False(ResendsWithin(2000, isReceiving: false));
        Assert.True(ResendsWithin(300, isReceiving: false));
    }

    [Fact]
    public void A_small_batch_is_sent_again_although_the_member_receives_those_of_another_space()
    {
        var kit = Sequencer();
        kit.Submit(Ann, R(1));
        kit.Receive(3, Ack(kit, 2, round: 1, contiguous: 0) with { IsReceiving = true });
        Assert.Contains(kit.Wait(300).SentTo(3), message => message is Append _);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_sequencer_hands_over_if_batches_queue_up_unless_that_is_for_the_disks(bool hasSlowSyncs)
    {
        var kit = Sequencer(options: OfNode);
        kit.Submit(Ann, R(1));
        kit.AllAcknowledge(1);
        kit.Submit(Ann, Write(1, 2, Put("k", new string('v', 1_000_000))));
        kit.DiskCatchesUp();
        List<Effect> effects = [];
        for (var round = 1; round <= 30; round++)
        {
            var ack = Ack(kit, 2, round, contiguous: 1) with { HasSlowSyncs = hasSlowSyncs };
            effects.AddRange([.. kit.Receive(2, ack), .. kit.Receive(3, ack), .. kit.Wait(100)]);
        }

        Assert.Equal(!hasSlowSyncs, effects.Exists(Sends<Handover>));
    }

    [Fact]
    [ScriptOf(InjectedBugs.FarReplicaFollows)]
    public void A_replica_that_is_far_behind_gets_only_heartbeats_and_is_not_admitted()
    {
        var kit = Sequencer(inSync: [1, 2], log: 100);
        kit.Run(1000, contiguous: 100, 2);
        List<Effect> effects = [.. kit.Run(500, contiguous: 50, 3), .. kit.Submit(Ann, R(101))];
        effects.AddRange(kit.AllAcknowledge(101));

        Script.Forbid(
            "messages that a replica cannot use",
            effects.ToArray().SentTo(3).Any(message => message is Commit or Canvass or Append _));
        kit.Receive(3, Appended(2, 101));
        Assert.Contains(kit.Submit(Ann, R(102)).SentTo(3), message => message is Append _);
    }

    [Fact]
    [ScriptOf(InjectedBugs.FarReplicaSurveys)]
    public void A_survey_leaves_the_link_of_a_member_that_is_far_behind_free()
    {
        var scenario = RecoverKV.Simulation.Scenario.Draw(8393) with { SkipsRun = true };
        var plan = RecoverKV.Simulation.Cluster.LinkDrill.After(scenario).Links!.ToString();
        Assert.Contains("Returning, Rate = 125000, Load = 0.8, ValueBytes = 12500,", plan);
        Script.Forbid("a second copy", RecoverKV.Simulation.SeedRunner.RunOne(scenario).Violation is not null);
    }

    private ProtocolOptions OfNode(ProtocolOptions options) =>
        options with { MinWindowBytes = Defaults.MinWindowBytes, IsDelivering = _ => _isDelivering };

    // A sender that always has more, and keeps the window full.
    private sealed class Link(int roundTrip)
    {
        private readonly Queue<(FlowMark Mark, long Bytes, double ArrivesAt)> _sent = new();
        private double _now, _freeAt;

        public FlowWindow Flow { get; } = new(Defaults);

        public long Rate { get; set; }

        public (double Delivered, double Longest) Run(int seconds)
        {
            var (end, delivered, longest) = (_now + seconds, 0.0, 0.0);
            while (_now < end)
            {
                while (_sent.Sum(message => message.Bytes) + Flow.MessageBytes <= Flow.Bytes)
                {
                    _freeAt = Math.Max(_freeAt, _now) + (double)Flow.MessageBytes / Rate;
                    var mark = Flow.Mark(TimeSpan.FromSeconds(_now));
                    _sent.Enqueue((mark, Flow.MessageBytes, _freeAt + roundTrip / 1000.0));
                }

                (var oldest, var bytes, _now) = _sent.Dequeue();
                Flow.Delivered(oldest, TimeSpan.FromSeconds(_now), bytes);
                (delivered, longest) = (delivered + bytes, Math.Max(longest, _now - oldest.At.TotalSeconds));
            }

            return (delivered, longest);
        }
    }
}
