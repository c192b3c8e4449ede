using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Protocol.Repair;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Bugs;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol.Scripts;

/// <summary>R10: what a sender, by default the follower n2, does for its receiver. The script sends the requests and
/// reports of the receiver n4, which by default takes 1.6 MB/s while a client writes up to 2 MB/s.</summary>
public sealed class TransferScriptsSpec
{
    private const int Value = 20_000, Writes = 100 * Value, State = 6_000_000, Limit = 4 * State;

    private LinkedCores _cluster = null!;
    private int _sender, _link, _callers;
    private long _session, _writes, _taken, _journalBefore;

    private CoreKit Sender => _cluster[_sender];

    private Receivers Receivers => Sender.Core.RepairSource.Receivers;

    private long JournalBytes => _journalBefore + Sender.Core.State.AppliedBytes;

    private bool IsHeld => Sender.Core.RepairSource.IsCheckpointInUse(Sender.Now);

    private long Open => _writes + 1 - _cluster.Responses<Effect.AnswerWrite>().Count();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void The_writers_are_slowed_by_less_than_half_so_that_a_slower_receiver_gains(int sender)
    {
        StartSlowed(sender);
        Assert.InRange(Speed(12_000), 0.5, 0.8);
        Assert.True(IsHeld && Receivers.TooSlow is []);
    }

    [Fact]
    [ScriptOf(InjectedBugs.WritersNotSlowed, InjectedBugs.BrakeWithoutBound)]
    public void No_rate_that_is_asked_for_halves_the_writes()
    {
        Start();
        _cluster.Tamper = (_, message) => message is HeartbeatAck ack ? ack with { WriteRate = 1 } : message;
        Run(500);
        Script.Forbid("a speed outside the bounds", Speed(2000) is < 0.5 or > 0.7);
    }

    [Fact]
    [ScriptOf(InjectedBugs.BrakeHoldsBacklog)]
    public void Writes_that_wait_anyway_are_not_held()
    {
        Start(options: o => o with { BatchRequests = 1, BatchesInFlight = 1 });
        (_cluster.DiskDelay, _callers) = (_ => 20, 40);
        Run(1000);
        var unhindered = Speed(2000);
        _cluster.Tamper = (_, message) => message is HeartbeatAck ack ? ack with { WriteRate = 1 } : message;
        Run(500);
        Script.Forbid("writes that wait a second", Speed(2000) < 0.95 * unhindered);
    }

    [Fact]
    [ScriptOf(InjectedBugs.HopelessTransferSlows, InjectedBugs.ReceiverNeverGivenUp)]
    public void A_receiver_whose_link_is_too_slow_is_named_and_then_given_up_for_a_while()
    {
        StartSlowed(link: 500_000);
        Run(10_000);
        Script.Forbid("slow writes for nothing", Speed(1000) < 0.95);
        Assert.Matches(
            @"^n4 cannot catch up: its link carries 0\.\d\d MB/s, and clients write 1\.\d\d MB/s$", Sender.Trouble);
        _cluster.CutOff.Clear();
        var queries = _cluster.Record(p => p.Message is StatePage { Id: 0 }, isLost: p => p.To == 4 || p.From == 4);
        _journalBefore = 2 * Limit;

        Run(1000);

        Script.Forbid("a journal without a bound", IsHeld);
        Assert.True(queries[^1].Message is StatePage { Pauses: true } && Receivers.TooSlow is [_]);
        // The writes end, so the pause does too.
        _callers = 0;
        Run(21_000);
        Assert.True(queries[^1].Message is StatePage { Pauses: false } && Receivers.TooSlow is []);
    }

    [Fact]
    [ScriptOf(InjectedBugs.GainingReceiverGivenUp)]
    public void A_receiver_that_gains_on_the_writers_keeps_a_longer_journal()
    {
        StartSlowed(link: 3_000_000);
        _journalBefore = 3 * Limit;
        Run(9000);
        Script.Forbid("the end of a transfer that would succeed", !IsHeld);
        _journalBefore = 8 * Limit;
        Run(200);
        Assert.False(IsHeld);
    }

    [Fact]
    public void A_transfer_gives_way_on_a_full_disk_only_if_a_checkpoint_would_free_space()
    {
        Start();
        Run(100);
        _callers = 0;
        Sender.DiskRoom("it is full");
        Run(20_000);
        Assert.True(IsHeld);

        Sender.DiskRoom(null);
        _callers = 1;
        Run(1000);
        Sender.DiskRoom("it is full");
        Run(20);

        Assert.False(IsHeld);
    }

    [Fact]
    [ScriptOf(InjectedBugs.StalledReceiverSlows)]
    public void Writes_regain_their_speed_if_the_receiver_only_repeats_its_request()
    {
        Start();
        Run(1000);
        _link = 0;
        Run(10_500);
        _journalBefore = Limit;
        Run(500);
        Script.Forbid("slow writes for nothing", Speed(1000) < 0.95);
    }

    [Fact]
    public void A_dead_receiver_holds_up_neither_writes_nor_backups()
    {
        StartSlowed();
        _cluster.Input(_sender, (core, now) => core.Disconnected(now, Node(4)));
        Assert.False(Sender.Core.RepairSource.IsCheckpointBusy(Sender.Now));
        _cluster.Until(() => Receivers.WriteRate == 0, 200);
        _cluster.Until(() => !IsHeld, 30_000);
    }

    [Theory]
    [InlineData(false, false, false)]
    [InlineData(true, false, true)]
    [InlineData(true, true, false)]
    public void A_silent_receiver_is_given_up_unless_it_may_be_installing(bool hasAll, bool fetches, bool isHeld)
    {
        Start();
        Ask();
        Receivers.Sent(Node(4), Value, isLastPart: hasAll);
        if (fetches) Sender.Receive(4, new Fetch(_cluster.View.Epoch, 1, Range(1, 1)));
        _cluster.Wait(29_000);
        Assert.True(IsHeld);
        _cluster.Wait(2000);
        Assert.Equal(isHeld, IsHeld);
    }

    [Fact]
    public void A_dead_sender_does_not_slow_writes()
    {
        StartSlowed();
        _cluster.CutOff.Add(_sender);
        _cluster.UntilNextView();
        Assert.InRange(Speed(1000), 0.95, 1.05);
    }

    [Fact]
    public void Nothing_is_held_for_a_removed_receiver()
    {
        StartSlowed();
        _cluster.Ask(MembershipAction.Remove, "n4");
        _cluster.Until(() => !IsHeld && Receivers.WriteRate == 0, 200);
    }

    [Fact]
    public void A_new_checkpoint_is_not_held_for_the_readers_of_the_old_one()
    {
        StartSlowed();
        Sender.Core.RepairSource.BackupProgressed(Sender.Now, hasMore: true);
        Sender.Core.Checkpoints.Saved(Sender.Core.Checkpoints.Begin()!);
        _cluster.Until(() => !IsHeld && Receivers.WriteRate == 0, 200);
    }

    [Fact]
    public void A_new_checkpoint_waits_briefly_for_a_peer_that_has_just_missed_the_old_one()
    {
        Start();
        Sender.Core.Checkpoints.Saved(Sender.Core.Checkpoints.Begin()!);
        Ask();
        Assert.True(IsHeld);
        _cluster.Until(() => !IsHeld, 3100);
    }

    [Fact]
    [ScriptOf(InjectedBugs.EndedTransferHeld)]
    public void Nothing_is_held_for_a_receiver_that_has_caught_up_outside_the_in_sync_set()
    {
        StartSlowed();
        _cluster.Hold(packet => packet is { From: 4, Message: HeartbeatAck or Appended _ });
        _cluster.CutOff.Clear();
        _cluster.Wait(5000);
        Assert.Equal(("n1 n2 n3", Sender.Core.Applied), (_cluster.InSync, _cluster[4].Core.Applied));
        Script.Forbid("a checkpoint that is kept for nobody", IsHeld);
    }

    [Fact]
    [ScriptOf(InjectedBugs.SlowLinkFlooded)]
    public void Batches_do_not_pile_up_on_the_link_of_a_replica_outside_the_in_sync_set()
    {
        Start();
        var isJammed = false;
        var sent = _cluster.Record(
            packet => packet is { To: 3, Message: Append _ },
            isLost: packet => packet.From == 3 && (isJammed || packet.Message is Promise _));
        _cluster.BeginViewChange();
        _cluster.Until(() => _cluster.InSync == "n1 n2");
        _cluster.UntilNextView();
        _cluster.Wait(300);
        isJammed = true;
        Run(6000);
        var writes = sent.Sum(packet => ((Append)packet.Message).Batch.Requests.Count);
        Assert.True(writes > 400);
        Script.Forbid("a queue without a bound", writes > 440);
        isJammed = false;
        sent.Clear();
        Run(2000);
        Assert.NotEmpty(sent);
    }

    private void Start(int sender = 2, int link = 1_600_000, Func<ProtocolOptions, ProtocolOptions>? options = null)
    {
        _cluster = new LinkedCores(3, waiting: 1, change: options) { CutOff = { 4 } };
        _cluster.Ask(MembershipAction.Add, "n4");
        var open = WriteRequestCodec.Create(0, 1, 0, []);
        _cluster.Submit(open);
        (_sender, _link, _callers, _session) = (sender, link, 1, _cluster.ResponseTo(open).Uid);
    }

    private void StartSlowed(int sender = 2, int link = 1_600_000)
    {
        Start(sender, link);
        _journalBefore = Limit / 4;
        Run(1500);
        Assert.True(Receivers is { AreUrgent: true, WriteRate: 0 });
        _journalBefore = Limit / 2;
        Run(500);
        Assert.True(IsHeld && Receivers.WriteRate > 0);
    }

    // The share of what the client offers that is written.
    private double Speed(int milliseconds)
    {
        var before = _writes;
        Run(milliseconds);
        return (_writes - before) * Value * 1000.0 / milliseconds / Writes;
    }

    private void Run(int milliseconds)
    {
        for (var passed = 0; passed < milliseconds; passed += 10)
        {
            if (passed % 100 == 0) Ask();
            if (Open < _callers)
                _cluster.Submit(WriteRequestCodec.Create(_session, ++_writes, 0, [Put("k", new string('v', Value))]));
            Receivers.Sizes = (JournalBytes, Limit, State);
            _cluster.Wait(10);
        }
    }

    private void Ask()
    {
        Sender.Receive(4, new FetchState(_cluster.View.Epoch, 1, Uid.Zero, null));
        Sender.Receive(4, new FetchState(_cluster.View.Epoch, 0, Uid.Zero, null) { Taken = _taken += _link / 10 });
    }
}
