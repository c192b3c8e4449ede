using Akka.Actor;
using Akka.Event;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Replica;
using RecoverKV.Actors.Storage;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Protocol;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Replica;

/// <summary>R10: the steps of a checkpoint, their pace, and what comes between them.</summary>
public sealed class CheckpointerSpec : TestKit
{
    private readonly TemporaryFolder _temporary = new();
    private readonly DataFolder _folder;
    private readonly TestProbe _writer, _client;
    private readonly CoreKit _kit = CoreKit.Start(2, 3, Journal(View1(1, 2), Batch(1, 1, 300)));
    private readonly Checkpointer _checkpointer;

    public CheckpointerSpec()
    {
        _folder = DataFolder.Open(_temporary.Path, Node(2));
        (_writer, _client) = (CreateTestProbe(), CreateTestProbe());
        _checkpointer = Create(_kit);
        _kit.Receive(1, Beat(1, _kit.Now, 300));
    }

    private Checkpointer Create(CoreKit kit, long writes = 300, long bytes = 1_000_000) => new(
        kit.Core, _folder, new CheckpointSettings(writes, bytes), _writer, _client,
        Logging.GetLogger(Sys, this), Uid.Zero, 0);

    protected override void AfterAll()
    {
        base.AfterAll();
        _folder.Dispose();
        _temporary.Dispose();
    }

    // It is asked for parts as long as there are any; what it then says, if anything.
    private object? HandOver(Checkpointer? checkpointer = null)
    {
        object? next;
        do
        {
            (checkpointer ?? _checkpointer).Next(_kit.Now);
            next = _writer.HasMessages ? _writer.ReceiveOne() : null;
        }
        while (next is CheckpointWriter.Write);
        return next;
    }

    // There is none yet: that is the one of uid 0.
    private void PeerTakesTheOneBefore() => _kit.Receive(3, new FetchState(E(1), 1, Uid.Zero, null));

    [Fact]
    public void A_large_delete_that_overruns_it_makes_it_begin_again()
    {
        var keys = _kit.Core.State.Keys;
        for (var i = 0; i < 40_000; i++) keys.Put($"bulk/{i}", [], 300, 1);
        _checkpointer.Ask(new CheckpointNode(1), _client);
        _checkpointer.Tick(_kit.Now);
        _writer.ExpectMsg<CheckpointWriter.Begin>();

        for (var i = 0; i < 40_000; i++) keys.Delete(keys.Keys.Find($"bulk/{i}"), 1);

        Assert.InRange(keys.Changed.HeldBytes, 0, 100_000);
        Assert.Equal(new CheckpointWriter.Begin(After: null, Replaces: true), HandOver());
        Assert.Equal(keys.Keys.Count, Assert.IsType<CheckpointWriter.Finish>(HandOver()).Head.Totals.Keys);
        Assert.False(_client.HasMessages);
    }

    [Theory]
    [InlineData(4000, 2000)]
    [InlineData(1_500_000, 30)]
    public void The_parts_that_wait_for_the_writer_are_counted_and_bounded(int valueBytes, int keys)
    {
        for (var i = 0; i < keys; i++) _kit.Core.State.Keys.Put($"bulk/{i}", new byte[valueBytes], 300, 1);
        _checkpointer.Ask(new CheckpointNode(1), _client);
        _checkpointer.Tick(_kit.Now);
        _writer.ExpectMsg<CheckpointWriter.Begin>();

        var waiting = new Queue<long>();
        do
        {
            _checkpointer.Next(_kit.Now);
            while (_writer.HasMessages && _writer.ReceiveOne() is CheckpointWriter.Write write)
                waiting.Enqueue(write.Part.Bytes - write.Part.Sessions.Sum(session => session.Bytes));
            Assert.InRange(_checkpointer.HeldBytes, waiting.Sum(), 10 << 20);
        }
        while (waiting.TryDequeue(out _));
        Assert.Equal(0, _checkpointer.HeldBytes);
    }

    [Fact]
    public void Deleted_keys_that_wait_for_the_writer_are_counted_once_their_history_is_freed()
    {
        var (state, keys) = (_kit.Core.State, _kit.Core.State.Keys);
        for (var i = 0; i < 2000; i++) keys.Put($"bulk/{i}", new byte[4000], 300, state.Revision);
        _checkpointer.Ask(new CheckpointNode(1), _client);
        _checkpointer.Tick(_kit.Now);
        for (var i = 0; i < 2000; i++) keys.Delete(keys.Keys.Find($"bulk/{i}"), state.Revision);
        Assert.Equal(0, state.CapturedBytes);

        keys.History.Compact(state.Revision + 1);
        keys.Sweep(int.MaxValue);

        Assert.InRange(state.CapturedBytes, 7_700_000, 8_300_000);
        _checkpointer.Next(_kit.Now);
        Assert.InRange(state.CapturedBytes + _checkpointer.HeldBytes, 7_700_000, 9_000_000);
    }

    [Fact]
    public void It_waits_until_the_peer_is_in_service()
    {
        _checkpointer.Tick(_kit.Now);
        _kit.Later(1000);
        _checkpointer.Tick(_kit.Now);
        _writer.ExpectMsg<CheckpointWriter.Begin>();
        PeerTakesTheOneBefore();
        Assert.Null(HandOver());
        _checkpointer.Ask(new CheckpointNode(1), _client);
        _checkpointer.Tick(_kit.Now);
        Assert.False(_writer.HasMessages);
        Assert.False(_client.ExpectMsg<AdminReply>().Done);
        _kit.Receive(1, new InstallView(View(2, 1, 3, [1, 3], (1, 1), (2, 301))));
        _kit.DiskCatchesUp();
        _checkpointer.Tick(_kit.Now);
        _writer.ExpectMsg<CheckpointWriter.Finish>();
    }

    // The limit is four times the setting. The peer gains on the writers, since there are none.
    [Theory]
    [InlineData(6, 0, false)]
    [InlineData(6, 30_000, true)]
    [InlineData(30, 0, false)]
    [InlineData(33, 0, true)]
    public void The_journal_may_reach_eight_times_its_limit_for_a_peer_that_gains(int times, int stall, bool begins)
    {
        var checkpointer = Create(_kit, bytes: _kit.Core.State.AppliedBytes / times);
        _kit.Tick();
        PeerTakesTheOneBefore();
        _kit.Receive(3, new FetchState(E(1), 0, Uid.Zero, null) { Taken = 0 });
        for (var step = 1; step <= 120; step++)
        {
            _kit.Receive(1, Beat(1, _kit.Now, 300));
            _kit.Receive(3, new FetchState(E(1), 0, Uid.Zero, null) { Taken = 100 * step });
            _kit.Wait(100);
            checkpointer.Tick(_kit.Now);
        }

        _kit.Later(stall);
        checkpointer.Tick(_kit.Now);
        Assert.Equal(begins, !checkpointer.IsSettled);
    }

    [Fact]
    public void It_does_not_wait_for_a_peer_that_cannot_read_the_one_before_and_is_begun_anew()
    {
        _checkpointer.Tick(_kit.Now);
        _kit.Later(1000);
        _checkpointer.Tick(_kit.Now);
        _writer.ExpectMsg<CheckpointWriter.Begin>(b => Assert.False(b.IsAnew));
        PeerTakesTheOneBefore();
        Assert.Null(HandOver());
        _checkpointer.IsDamaged(new FormatException("key k is damaged"));
        Assert.Contains("damaged", _checkpointer.Trouble, StringComparison.Ordinal);
        _checkpointer.Tick(_kit.Now);
        _writer.ExpectMsg<CheckpointWriter.Begin>(b => Assert.True(b is { After: null, IsAnew: true }));
        Assert.IsType<CheckpointWriter.Finish>(HandOver());
    }

    [Fact]
    public void Who_waits_for_this_one_or_the_next_is_told_when_the_replica_stops()
    {
        _checkpointer.Ask(new CheckpointNode(1), _client);
        _checkpointer.Tick(_kit.Now);
        _writer.ExpectMsg<CheckpointWriter.Begin>();
        _checkpointer.Ask(new CheckpointNode(2), _client);
        _checkpointer.Stop();
        Assert.Equal([(1L, false), (2L, false)], _client.ReceiveN(2).Cast<AdminReply>().Select(r => (r.Id, r.Done)));
    }

    [Fact]
    public void Who_has_asked_meanwhile_does_not_take_it_away_from_a_backup_that_is_about_to_read_it()
    {
        _checkpointer.Ask(new CheckpointNode(1), _client);
        _checkpointer.Tick(_kit.Now);
        _writer.ExpectMsg<CheckpointWriter.Begin>();
        _checkpointer.Ask(new CheckpointNode(2), _client);
        Finish();
        Assert.True(_client.ExpectMsg<AdminReply>().Done);
        _checkpointer.Tick(_kit.Now);
        Assert.False(_writer.HasMessages);
        // No backup has come.
        _kit.Later(1000);
        _checkpointer.Tick(_kit.Now);
        _writer.ExpectMsg<CheckpointWriter.Begin>();
    }

    [Fact]
    public void Where_what_changed_cannot_be_written_all_keys_are_at_once()
    {
        MakeOne();
        _kit.Receive(1, Append(1, 301, 400));
        _kit.DiskCatchesUp();
        _kit.Receive(1, Beat(1, _kit.Now, 400));
        _checkpointer.Ask(new CheckpointNode(1), _client);
        _checkpointer.Tick(_kit.Now);
        _writer.ExpectMsg<CheckpointWriter.Begin>(b => Assert.Equal(U(300), b.After));
        _checkpointer.Failed(_kit.Now, new FormatException("store.db was deleted"));
        _writer.ExpectMsg<CheckpointWriter.Begin>(b => Assert.Null(b.After));
        Finish();
        Assert.True(_client.ExpectMsg<AdminReply>().Done);
    }

    [Fact]
    public void Who_waits_for_one_is_told_that_the_journal_is_not_written()
    {
        MakeOne();
        _kit.Receive(1, Append(1, 301, 400));
        _kit.Core.DiskTrouble(_kit.Now, "the disk is full");
        _checkpointer.Ask(new CheckpointNode(1), _client);
        _checkpointer.Tick(_kit.Now);
        _writer.ExpectMsg<CheckpointWriter.Begin>();
        Assert.Null(HandOver());
        _checkpointer.Ask(new CheckpointNode(2), _client);
        _checkpointer.Tick(_kit.Now);
        foreach (var id in new[] { 1, 2 })
        {
            var reply = _client.ExpectMsg<AdminReply>();
            Assert.Equal((id, false), (reply.Id, reply.Done));
            Assert.Contains("the disk is full", reply.Text, StringComparison.Ordinal);
        }

        // It is not given up.
        _kit.Core.DiskTrouble(_kit.Now, null);
        _kit.DiskCatchesUp();
        _checkpointer.Tick(_kit.Now);
        _writer.ExpectMsg<CheckpointWriter.Finish>();
    }

    private void MakeOne()
    {
        _checkpointer.Ask(new CheckpointNode(0), _client);
        _checkpointer.Tick(_kit.Now);
        _writer.ExpectMsg<CheckpointWriter.Begin>(b => Assert.Equal(Uid.Zero, b.After));
        Finish();
        Assert.True(_client.ExpectMsg<AdminReply>().Done);
    }

    private void Finish() => _checkpointer.Done(
        _kit.Now, new CheckpointWriter.Done(Assert.IsType<CheckpointWriter.Finish>(HandOver()).Head, 1));

    [Fact]
    public void Who_asks_for_one_while_the_state_is_taken_from_a_peer_is_told_so_at_once()
    {
        var kit = Roles.Zombie([Batch(1, 1, 2)]);
        kit.Receive(1, new Commit(E(1), U(9)));
        kit.Receive(1, new Compacted(E(1), 1, U(7)));
        kit.Receive(2, new Compacted(E(1), 2, U(7)));
        Assert.True(kit.Core.TakesState);
        var checkpointer = Create(kit);
        checkpointer.Ask(new CheckpointNode(1), _client);
        checkpointer.Tick(kit.Now);
        Assert.False(_client.ExpectMsg<AdminReply>().Done);
        Assert.False(_writer.HasMessages);
    }

    [Fact]
    public void It_does_not_wait_if_somebody_asked_for_it()
    {
        _checkpointer.Ask(new CheckpointNode(1), _client);
        _checkpointer.Tick(_kit.Now);
        _writer.ExpectMsg<CheckpointWriter.Begin>();
        PeerTakesTheOneBefore();
        Assert.IsType<CheckpointWriter.Finish>(HandOver());
    }

    private void Write(int count)
    {
        for (var end = _kit.Core.Applied.Value + count; _kit.Core.Applied.Value is var at && at < end;)
        {
            _kit.Receive(1, Append(1, at + 1, at + 100));
            _kit.DiskCatchesUp();
            _kit.Receive(1, Beat(1, _kit.Now, at + 100));
            Assert.Equal(U(at + 100), _kit.Core.Applied);
        }
    }

    // Of 20,000 keys, in a quiet second.
    private Checkpointer BeginLarge(long writes, long bytes = 100_000_000)
    {
        Write(19_700);
        var checkpointer = Create(_kit, writes, bytes);
        checkpointer.Tick(_kit.Now);
        _kit.Later(1000);
        checkpointer.Tick(_kit.Now);
        _writer.ExpectMsg<CheckpointWriter.Begin>();
        return checkpointer;
    }

    [Theory]
    [InlineData(100_000, 100_000_000, true, false, false)]
    [InlineData(25_000, 100_000_000, false, true, true)]
    [InlineData(22_000, 100_000_000, false, true, true)]
    [InlineData(10_000, 100_000_000, false, false, false)]
    [InlineData(20_000, 100_000_000, false, true, false)]
    [InlineData(100_000, 300, false, true, false)]
    [InlineData(100_000, 100_000_000, false, true, true)]
    [InlineData(20_000, 100_000_000, false, false, true)]
    public void It_is_throttled_unless_a_client_waits_for_it_or_it_is_overdue_by_a_fifth(
        long writes, long bytes, bool isAsked, bool goesOn, bool isThrottled)
    {
        var checkpointer = BeginLarge(writes, bytes);
        if (isAsked) checkpointer.Ask(new CheckpointNode(1), _client);
        if (goesOn) Write(CheckpointPolicy.QuietWrites);
        _kit.Later(1000);
        checkpointer.Tick(_kit.Now);
        checkpointer.Next(_kit.Now);
        Assert.Equal(isThrottled, _writer.ExpectMsg<CheckpointWriter.Write>().IsThrottled);
    }

    [Fact]
    public void It_catches_up_when_a_stop_waits_for_it()
    {
        var checkpointer = BeginLarge(100_000);
        // A damaged file makes a last checkpoint worthwhile.
        checkpointer.IsDamaged(new FormatException("key k is damaged"));
        checkpointer.BeginLast(() => Assert.Fail("stopped before the checkpoint was written"));
        checkpointer.Next(_kit.Now);
        Assert.False(_writer.ExpectMsg<CheckpointWriter.Write>().IsThrottled);
    }

    [Theory]
    [InlineData(20_000, true)]
    [InlineData(100_000, false)]
    public void One_that_falls_behind_keeps_the_room_of_its_log_until_the_load_ends(long writes, bool hurries)
    {
        var checkpointer = BeginLarge(writes);
        Write(CheckpointPolicy.QuietWrites);
        _kit.Later(1000);
        checkpointer.Tick(_kit.Now);
        var finish = Assert.IsType<CheckpointWriter.Finish>(HandOver(checkpointer));
        Assert.Equal(hurries, finish.Hurries);
        checkpointer.Done(_kit.Now, new CheckpointWriter.Done(finish.Head, 1));
        // So that no other one begins, which would see to it.
        _kit.Receive(3, new FetchState(E(1), 1, finish.Head.Base.Applied, null));
        checkpointer.Tick(_kit.Now);
        Assert.False(_writer.HasMessages);
        _kit.Later(1000);
        checkpointer.Tick(_kit.Now);
        checkpointer.Tick(_kit.Now);
        if (hurries) _writer.ExpectMsg<CheckpointWriter.MoveLog>();
        Assert.False(_writer.HasMessages);
    }

    // The writer does all that it was given, and only then the replica hears of it; how many parts each time.
    private List<int> Turns(Checkpointer checkpointer, int most = 1000)
    {
        var turns = new List<int>();
        for (var done = 1; turns.Count < most; turns.Add(done))
        {
            for (var i = 0; i < done; i++) checkpointer.Next(_kit.Now);
            var given = new List<object>();
            while (_writer.HasMessages) given.Add(_writer.ReceiveOne());
            if (given is [CheckpointWriter.Finish]) break;
            Assert.NotEmpty(given);
            // Not the end while a part may still fail.
            Assert.All(given, g => Assert.IsType<CheckpointWriter.Write>(g));
            done = given.Count;
        }

        return turns;
    }

    [Theory]
    [InlineData(20_000, 100_000_000, 1)]
    [InlineData(10_000, 100_000_000, Checkpointer.PartsAhead)]
    [InlineData(100_000, 300, Checkpointer.PartsAhead)]
    public void An_overdue_one_does_not_wait_for_a_busy_replica_with_each_part(long writes, long bytes, int parts) =>
        Assert.Equal(parts, Turns(BeginLarge(writes, bytes)).Max());

    [Fact]
    public void Parts_that_were_under_way_when_one_failed_are_not_waited_for_by_the_next_one()
    {
        var checkpointer = BeginLarge(10_000);
        Assert.Equal([2, 4, 8], Turns(checkpointer, 3));
        checkpointer.Failed(_kit.Now, new FormatException("store.db was deleted"));
        _writer.ExpectMsg<CheckpointWriter.Begin>();
        Assert.Equal([2, 4, 8], Turns(checkpointer)[..3]);
    }
}
