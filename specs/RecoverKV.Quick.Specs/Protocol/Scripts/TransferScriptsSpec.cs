using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Protocol.Repair;
using RecoverKV.Actors.Replica;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Bugs;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol.Scripts;

/// <summary>R10: what a sender, by default the follower n2, does for its receiver. The script sends the requests and
/// reports of the receiver n4, which copies the state and then fetches the entries. A client writes 2 MB/s, and the
/// sender saves a checkpoint twice a second.</summary>
public sealed class TransferScriptsSpec
{
    private const int Value = 20_000, Writes = 100 * Value, State = 6_000_000;

    // 16 MB, which the client writes in 8 s.
    private static readonly long Limit =
        new CheckpointPolicy(new CheckpointSettings(long.MaxValue, Writes / 2)) { Saved = (0, State) }.BacklogLimit;

    private LinkedCores _cluster = null!;
    private int _sender, _link, _callers;
    private long _session, _writes, _taken, _spare = long.MaxValue;

    // The uid of the checkpoint that the receiver copies.
    private Uid _copied;

    private CoreKit Sender => _cluster[_sender];

    private Receivers Receivers => Sender.Core.RepairSource.Receivers;

    private bool IsHeld => Receivers.KeptAfter is not null;

    private Uid Truncated => Sender.Core.Entries.Compacted;

    private Uid ReceiverHas => _taken < State
        ? Uid.Zero
        : Uid.Min(_copied + (_taken - State) / Value, Sender.Core.Applied);

    private long Open => _writes + 1 - _cluster.Responses<Effect.AnswerWrite>().Count();

    [Fact]
    [ScriptOf(InjectedBugs.EntriesNotKept, InjectedBugs.ReplacedCheckpointRefused)]
    public void Checkpoints_go_on_during_a_transfer_and_the_journal_keeps_what_the_receiver_lacks()
    {
        Start();
        Run(2000);

        Assert.True(Sender.Core.Checkpoints.Obsolete > _copied + 100);
        Script.Forbid("the end of the transfer", !IsServed(4));
        var fetch = new Fetch(_cluster.View.Epoch, 2, new UidRange(_copied.Next, _copied.Next));
        Script.Forbid("a copy that is of no use", Sender.Receive(4, fetch) is not [Effect.ServeFromJournal]);
        // A peer that has not begun gets the newest checkpoint only.
        Assert.False(IsServed(3));
    }

    [Fact]
    public void An_interrupted_receiver_is_offered_the_checkpoint_that_it_has_begun_while_the_host_has_it()
    {
        Start();
        Run(2000);
        var epoch = _cluster.View.Epoch;
        Uid Offered() =>
            Sender.Receive(4, new Fetch(epoch, 2, Range(1, 1))).SentTo(4).OfType<Compacted>().Single().Checkpoint;
        Assert.Equal(_copied, Offered());

        var serve = new Effect.ServeState(Node(4), new FetchState(epoch, 1, _copied, null));
        _cluster.Input(_sender, (core, now) => core.StateRead(now, serve, []));

        Assert.True(Offered() > _copied);
    }

    [Fact]
    [ScriptOf(InjectedBugs.ReportedEntriesKept)]
    public void The_journal_is_truncated_as_the_receiver_reports_its_entries()
    {
        Start(link: 2_000_000);
        Run(5000);
        Assert.True(ReceiverHas > _copied + 100 && ReceiverHas < Sender.Core.Checkpoints.Obsolete);
        Script.Forbid("entries that are kept for nobody", Truncated != ReceiverHas);

        var before = Truncated;
        Sender.Receive(4, new FetchState(_cluster.View.Epoch, 0, _copied, null) { Taken = _taken });
        Assert.Equal(before, Receivers.KeptAfter);
    }

    [Fact]
    public void A_receiver_of_release_0_7_which_reports_no_uid_keeps_all_entries_after_its_copy()
    {
        Start(link: 0);
        Run(2000);
        Sender.Receive(4, new FetchState(_cluster.View.Epoch, 0, Uid.Zero, null) { Taken = 2 * State });
        _cluster.Wait(100);
        Assert.True(Receivers.KeptAfter == _copied && Truncated <= _copied);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void The_writers_are_not_slowed_for_a_receiver_that_falls_behind(int sender)
    {
        Start(sender, link: 500_000);
        for (var second = 0; second < 12; second++) Assert.Equal(1, Speed(1000));
        Assert.NotEmpty(Receivers.TooSlow);
    }

    [Theory]
    [InlineData(2_200_000)]
    [InlineData(4_000_000)]
    [InlineData(50_000_000)]
    public void A_receiver_whose_link_carries_the_writes_catches_up(int link)
    {
        Start(link: link);
        for (var left = 1000L * State / (link - Writes) + 500; ReceiverHas + 20 < Sender.Core.Applied; left -= 100)
        {
            Run(100);
            Assert.True(left > 0 && IsHeld && Receivers.TooSlow is []);
            Assert.True(Truncated <= Uid.Max(_copied, ReceiverHas));
        }
    }

    [Fact]
    public void A_transfer_is_urgent_from_a_quarter_of_the_limit()
    {
        Start();
        Run(1900);
        Assert.False(Receivers.AreUrgent);
        Run(1200);
        Assert.True(Receivers.AreUrgent);
    }

    [Fact]
    [ScriptOf(InjectedBugs.ReceiverNeverGivenUp)]
    public void A_receiver_whose_link_is_too_slow_is_named_and_given_up_for_a_while()
    {
        Start(link: 500_000);
        Run(7900);
        Assert.True(IsHeld);
        _cluster.CutOff.Clear();
        var queries = _cluster.Record(p => p.Message is StatePage { Id: 0 }, isLost: p => p.To == 4 || p.From == 4);

        Run(1300);

        Script.Forbid("a journal without a bound", IsHeld);
        Assert.Equal(Sender.Core.Checkpoints.Obsolete, Truncated);
        Assert.False(IsServed(4));
        Assert.Matches(
            @"^n4 cannot catch up: its link carries 0\.\d\d MB/s, and clients write [12]\.\d\d MB/s$", Sender.Trouble);
        Assert.True(queries[^1].Message is StatePage { Pauses: true } && Receivers.TooSlow is [_]);
        // The writes end, so the pause does too.
        _callers = 0;
        Run(21_000);
        Assert.True(queries[^1].Message is StatePage { Pauses: false } && Receivers.TooSlow is []);
    }

    [Fact]
    [ScriptOf(InjectedBugs.ReceiverFillsDisk)]
    public void A_receiver_is_given_up_when_its_entries_take_three_times_the_space_that_is_left()
    {
        Start(link: 2_200_000);
        _spare = 1_000_000;
        Run(1400);
        Assert.True(IsHeld && Receivers.AreUrgent);

        Run(1200);

        Script.Forbid("a journal that fills the disk", IsHeld);
        Assert.Equal(Sender.Core.Checkpoints.Obsolete, Truncated);
        Assert.Empty(Receivers.TooSlow);
    }

    [Fact]
    public void A_transfer_gives_way_on_a_full_disk_only_if_that_frees_space()
    {
        Start(link: 0);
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
        Assert.True(Truncated > _copied);
    }

    [Fact]
    public void A_dead_receiver_keeps_its_entries_only_for_the_time_of_a_restart()
    {
        Start();
        Run(1000);
        Receivers.Sent(Node(4), Value, isLastPart: true);
        _cluster.Disconnect(4, _sender);
        _cluster.Wait(29_000);
        Assert.True(Truncated <= _copied);
        _cluster.Wait(1100);
        Assert.True(!IsHeld && Truncated > _copied);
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
        if (fetches) Sender.Receive(4, new Fetch(_cluster.View.Epoch, 1, new UidRange(_copied.Next, _copied.Next)));
        _cluster.Wait(29_000);
        Assert.True(IsHeld);
        _cluster.Wait(2000);
        Assert.Equal(isHeld, IsHeld);
    }

    [Fact]
    public void Nothing_is_held_for_a_removed_receiver()
    {
        Start();
        Run(1000);
        _cluster.Ask(MembershipAction.Remove, "n4");
        _cluster.Until(() => !IsHeld && Truncated > _copied, 200);
    }

    [Fact]
    public void A_receiver_that_begins_again_with_a_newer_checkpoint_releases_the_older_entries()
    {
        Start();
        Run(1000);
        _copied = Sender.Core.Checkpoints.SavedUid;

        Assert.True(IsServed(4));

        Assert.Equal((_copied, Sender.Core.Checkpoints.Obsolete), (Receivers.KeptAfter, Truncated));
    }

    [Fact]
    [ScriptOf(InjectedBugs.EndedTransferHeld)]
    public void Nothing_is_held_for_a_receiver_that_has_caught_up_outside_the_in_sync_set()
    {
        Start(keepsLog: true);
        Run(1000);
        _cluster.Hold(packet => packet is { From: 4, Message: HeartbeatAck or Appended _ });
        _cluster.CutOff.Clear();
        _cluster.Wait(5000);
        Assert.Equal(("n1 n2 n3", Sender.Core.Applied), (_cluster.InSync, _cluster[4].Core.Applied));
        Script.Forbid("entries that are kept for nobody", IsHeld);
    }

    [Fact]
    [ScriptOf(InjectedBugs.SlowLinkFlooded)]
    public void Batches_do_not_pile_up_on_the_link_of_a_replica_outside_the_in_sync_set()
    {
        Start(keepsLog: true);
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

    private void Start(int sender = 2, int link = 1_600_000, bool keepsLog = false)
    {
        ProtocolOptions Short(ProtocolOptions o) => o with { LogBytesInMemory = 0, LogBytesKept = 0, PieceBytes = 1 };
        _cluster = new LinkedCores(3, waiting: 1, change: keepsLog ? null : Short) { CutOff = { 4 } };
        _cluster.Ask(MembershipAction.Add, "n4");
        var open = WriteRequestCodec.Create(0, 1, 0, []);
        _cluster.Submit(open);
        (_sender, _link, _callers, _session) = (sender, link, 1, _cluster.ResponseTo(open).Uid);
        _cluster.Wait(200);
        SaveCheckpoint();
        _copied = Sender.Core.Checkpoints.SavedUid;
    }

    private void SaveCheckpoint() => _cluster.Input(_sender, (core, _) =>
    {
        core.Checkpoints.Saved(core.Checkpoints.Begin()!);
        core.State.AbandonCapture();
    });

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
            Receivers.Sizes = (Limit, State, _spare);
            _cluster.Wait(10);
            if (_cluster.Time % 500 == 0) SaveCheckpoint();
        }
    }

    private bool IsServed(int node) =>
        Sender.Receive(node, new FetchState(_cluster.View.Epoch, 1, _copied, null)).Any(e => e is Effect.ServeState);

    private void Ask()
    {
        if (_taken < State) IsServed(4);
        _taken += _link / 10;
        Sender.Receive(4, new FetchState(_cluster.View.Epoch, 0, ReceiverHas, null) { Taken = _taken });
    }
}
