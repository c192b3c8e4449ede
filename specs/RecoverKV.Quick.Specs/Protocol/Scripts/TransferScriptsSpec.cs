using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Bugs;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol.Scripts;

/// <summary>R10: what a sender, by default the follower n2, does for its receiver. The script sends the requests of
/// the receiver n4, which takes 1 MB/s while clients offer 2 MB/s.</summary>
public sealed class TransferScriptsSpec
{
    private const int Part = 100_000, State = 30 * Part, Limit = 2 * State;

    private LinkedCores _cluster = null!;
    private int _sender;
    private long _session, _writes, _parts;

    private CoreKit Sender => _cluster[_sender];

    private long JournalBytes => Sender.Core.State.AppliedBytes;

    private bool IsHeld => Sender.Core.RepairSource.IsCheckpointInUse(Sender.Now);

    private bool IsSlowed => _cluster.Responses<Effect.AnswerWrite>().Count() <= _writes;

    [Fact]
    [ScriptOf(InjectedBugs.WritersNotSlowed)]
    public void A_receiver_that_is_slower_than_the_writers_catches_up()
    {
        foreach (var sender in Enumerable.Range(1, 2))
        {
            Start(sender);
            while (_parts * Part < State + JournalBytes && JournalBytes < 2 * Limit) Run(100, Advance);
            Script.Forbid("a journal of twice its limit", JournalBytes >= 2 * Limit);
        }
    }

    [Fact]
    [ScriptOf(InjectedBugs.StalledReceiverSlows)]
    public void Writes_go_on_and_regain_their_speed_if_the_receiver_only_repeats_its_request()
    {
        StartSlowed();
        for (var second = 0; second < 11; second++)
        {
            var before = JournalBytes;
            Run(1000, Ask);
            Assert.True(JournalBytes > before);
        }

        Script.Forbid("slow writes for nothing", IsSlowed);
    }

    [Fact]
    public void A_dead_receiver_holds_up_neither_writes_nor_backups()
    {
        StartSlowed();
        _cluster.Input(_sender, (core, now) => core.Disconnected(now, Node(4)));
        Assert.False(Sender.Core.RepairSource.IsCheckpointBusy(Sender.Now));
        _cluster.Until(() => !IsSlowed, 200);
        _cluster.Until(() => !IsHeld, 30_000);
    }

    [Theory]
    [InlineData(false, false, false)]
    [InlineData(true, false, true)]
    [InlineData(true, true, false)]
    public void A_silent_receiver_is_given_up_unless_it_may_be_installing(bool hasAll, bool fetches, bool isHeld)
    {
        Start();
        Advance();
        Sender.Core.RepairSource.Receivers.Sent(Node(4), Part, isLastPart: hasAll);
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
        _cluster.Until(() => !IsSlowed, 200);
    }

    [Fact]
    public void Nothing_is_held_for_a_removed_receiver()
    {
        StartSlowed();
        _cluster.Ask(MembershipAction.Remove, "n4");
        _cluster.Until(() => !IsHeld && !IsSlowed, 200);
    }

    [Fact]
    public void A_new_checkpoint_is_not_held_for_the_readers_of_the_old_one()
    {
        StartSlowed();
        Sender.Core.RepairSource.BackupProgressed(Sender.Now, hasMore: true);
        Sender.Core.Checkpoints.Saved(Sender.Core.Checkpoints.Begin()!);
        _cluster.Until(() => !IsHeld && !IsSlowed, 200);
    }

    [Fact]
    public void A_new_checkpoint_waits_briefly_for_a_peer_that_has_just_missed_the_old_one()
    {
        Start();
        Sender.Core.Checkpoints.Saved(Sender.Core.Checkpoints.Begin()!);
        Advance();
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
        Run(6000, () => { });
        var writes = sent.Sum(packet => ((Append)packet.Message).Batch.Requests.Count);
        Assert.True(writes > 400);
        Script.Forbid("a queue without a bound", writes > 440);
        isJammed = false;
        sent.Clear();
        Run(2000, () => { });
        Assert.NotEmpty(sent);
    }

    private void Start(int sender = 2)
    {
        _cluster = new LinkedCores(3, waiting: 1) { CutOff = { 4 } };
        _cluster.Ask(MembershipAction.Add, "n4");
        var open = WriteRequestCodec.Create(0, 1, 0, []);
        _cluster.Submit(open);
        (_sender, _session, _writes, _parts) = (sender, _cluster.ResponseTo(open).Uid, 0, 0);
    }

    private void StartSlowed()
    {
        Start();
        Run(1000, Advance);
        Assert.True(Sender.Core.RepairSource.Receivers.AreUrgent && !IsSlowed);
        Run(1500, Advance);
        Assert.True(IsHeld && IsSlowed);
    }

    private void Run(int milliseconds, Action receiver)
    {
        for (var passed = 0; passed < milliseconds; passed += 100)
        {
            receiver();
            for (var i = 0; i < 10 && _writes - _cluster.Responses<Effect.AnswerWrite>().Count() < 20; i++)
                _cluster.Submit(WriteRequestCodec.Create(_session, ++_writes, 0, [Put("k", new string('v', 20_000))]));
            Sender.Core.RepairSource.Receivers.Sizes = (JournalBytes, Limit, State);
            _cluster.Wait(100);
        }
    }

    private void Advance()
    {
        if (++_parts * Part <= State) Ask();
        else Sender.Core.RepairSource.Receivers.AskedForEntries(Member(4), U(_parts));
        Sender.Core.RepairSource.Receivers.Sent(Node(4), Part);
    }

    private void Ask() => Sender.Receive(
        4, new FetchState(_cluster.View.Epoch, _parts, Uid.Zero, new StateCursor(StateKind.Leases, default, _parts)));
}
