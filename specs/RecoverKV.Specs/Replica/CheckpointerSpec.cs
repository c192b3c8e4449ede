using Akka.Event;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Replica;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Disk;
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
    private readonly TaskCompletionSource<ReplicaJournal.Rewritten> _rewritten = new();
    private readonly Checkpointer _checkpointer;

    public CheckpointerSpec()
    {
        _folder = DataFolder.Open(_temporary.Path, Node(2));
        (_writer, _client) = (CreateTestProbe(), CreateTestProbe());
        _checkpointer = Create(_kit);
        _kit.Receive(1, Beat(1, _kit.Now, 300));
    }

    private Checkpointer Create(CoreKit kit, long writes = 300, long bytes = 1_000_000, Uid last = default) => new(
        kit.Core, _folder, new CheckpointSettings(writes, bytes), _writer, _client, Logging.GetLogger(Sys, this), last,
        lastKeys: 0)
    {
        RewriteJournal = _ => _rewritten.Task,
    };

    protected override void AfterAll()
    {
        base.AfterAll();
        _folder.Dispose();
        _temporary.Dispose();
    }

    // Completes the commands in flight as the writer would. Returns the first command that is no part, if any.
    private object? HandOver(int inFlight = 1)
    {
        for (; inFlight > 0; inFlight--)
        {
            _checkpointer.Next();
            for (; _writer.HasMessages; inFlight++)
                if (_writer.ReceiveOne() is var command and not CheckpointWriter.Write) return command;
        }

        return null;
    }

    private void Begin(CheckpointPurpose purpose = CheckpointPurpose.Save)
    {
        _checkpointer.Ask(new CheckpointNode(1, purpose), _client);
        _checkpointer.Tick(_kit.Now);
        _writer.ExpectMsg<CheckpointWriter.Begin>();
    }

    private void AssertReply(long id, bool done)
    {
        var reply = _client.ExpectMsg<AdminReply>();
        Assert.Equal((id, done), (reply.Id, reply.Done));
        Assert.False(_client.HasMessages);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Writes_that_overrun_its_capture_make_it_begin_again(bool deletes)
    {
        var keys = _kit.Core.State.Keys;
        for (var i = 0; i < 4000; i++) keys.Put($"bulk/{i}", new byte[4000], 300, 1);
        Begin();

        for (var i = 0; i < 4000; i++)
        {
            if (deletes) keys.Delete(keys.Keys.Find($"bulk/{i}"), 1);
            else keys.Put($"bulk/{i}", [], 300, 1);
        }

        Assert.InRange(keys.Captured.HeldBytes, 0, 100_000);
        Assert.IsType<CheckpointWriter.Begin>(HandOver());
        _checkpointer.Next();
        Assert.Equal(DiskPace.Deferred, _writer.ExpectMsg<CheckpointWriter.Write>().Pace);
        _writer.ExpectMsg<CheckpointWriter.Write>();
        var finish = Assert.IsType<CheckpointWriter.Finish>(HandOver(inFlight: 2));
        Assert.Equal(_kit.Core.State.Totals, finish.Head.Totals);
        Assert.False(_client.HasMessages);
        _checkpointer.Done(_kit.Now, new CheckpointWriter.Done(finish.Head, 1));
        AssertReply(1, true);
    }

    [Fact]
    public void It_hurries_once_writes_press_its_capture()
    {
        var keys = _kit.Core.State.Keys;
        for (var i = 0; i < 1000; i++) keys.Put($"z/{i}", new byte[4000], 300, 1);
        var checkpointer = BeginLarge(100_000);
        checkpointer.Next();
        Assert.Equal(DiskPace.Throttled, _writer.ExpectMsg<CheckpointWriter.Write>().Pace);

        for (var i = 0; i < 1000; i++) keys.Put($"z/{i}", [], 300, 1);

        checkpointer.Next();
        Assert.All(_writer.ReceiveN(2), w => Assert.Equal(DiskPace.Deferred, ((CheckpointWriter.Write)w).Pace));
    }

    [Fact]
    public void It_does_not_wait_for_a_peer_that_copies_the_one_before()
    {
        MakeOne();
        _kit.Receive(3, new FetchState(E(1), 1, U(300), null));
        for (var round = 0; round < 2; round++)
        {
            _checkpointer.Tick(_kit.Now);
            Write(400);
            _kit.Later(1000);
            _checkpointer.Tick(_kit.Now);
            _writer.ExpectMsg<CheckpointWriter.Begin>();
            Finish();
        }

        Assert.Equal((U(1100), U(300)), (_kit.Core.Checkpoints.SavedUid, _kit.Core.RepairSource.Receivers.KeptAfter));
    }

    [Theory]
    [InlineData(50_000_000, false)]
    [InlineData(200_000_000, true)]
    [InlineData(100, true)]
    public void It_waits_for_a_peer_only_while_the_disk_has_space_for_the_journal_but_not_for_a_replaced_file(
        long spare, bool begins)
    {
        Begin(CheckpointPurpose.Save);
        var head = Assert.IsType<CheckpointWriter.Finish>(HandOver()).Head;
        _checkpointer.Done(_kit.Now, new CheckpointWriter.Done(head, 100_000_000));
        _kit.Receive(3, new FetchState(E(1), 1, U(300), null));
        _checkpointer.SpareBytes = spare;

        Write(400);
        _kit.Later(1000);
        _checkpointer.Tick(_kit.Now);
        _kit.Later(1000);
        _checkpointer.Tick(_kit.Now);

        Assert.Equal(begins, !_checkpointer.IsSettled);
    }

    [Fact]
    public void A_backup_is_answered_before_the_sync_and_other_requests_after_it()
    {
        _checkpointer.Ask(new CheckpointNode(2), _client);
        Begin(CheckpointPurpose.Backup);
        var finish = Assert.IsType<CheckpointWriter.Finish>(HandOver());
        Assert.True(finish.Offers);
        Assert.False(_client.HasMessages);

        _checkpointer.Offered();
        AssertReply(1, true);

        _checkpointer.Done(_kit.Now, new CheckpointWriter.Done(finish.Head, 1));
        AssertReply(2, true);
    }

    [Fact]
    public void A_backup_does_not_get_a_checkpoint_that_began_before_its_request_and_does_not_delay_the_next()
    {
        Begin(CheckpointPurpose.Backup);
        Write(100);
        _checkpointer.Ask(new CheckpointNode(2, CheckpointPurpose.Backup), _client);
        _checkpointer.Offered();
        Finish();
        AssertReply(1, true);

        _checkpointer.Tick(_kit.Now);
        _writer.ExpectMsg<CheckpointWriter.Begin>();
        Assert.Equal(U(400), Assert.IsType<CheckpointWriter.Finish>(HandOver()).Head.Base.Applied);
        _checkpointer.Offered();
        AssertReply(2, true);
    }

    [Theory]
    [InlineData("nothing")]
    [InlineData("write")]
    [InlineData("damage")]
    [InlineData("restart")]
    public void A_backup_writes_no_checkpoint_if_nothing_has_changed(string change)
    {
        MakeOne();
        if (change == "write") Write(100);
        if (change == "damage") _checkpointer.CheckpointIsDamaged(new FormatException("key k is damaged"));
        // The checkpoint that a start finds may have an earlier format.
        var checkpointer = change == "restart" ? Create(_kit, last: U(300)) : _checkpointer;

        checkpointer.Ask(new CheckpointNode(2, CheckpointPurpose.Backup), _client);
        checkpointer.Tick(_kit.Now);

        if (change == "nothing") AssertReply(2, true);
        else _writer.ExpectMsg<CheckpointWriter.Begin>();
        Assert.False(_writer.HasMessages || _client.HasMessages);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_erase_is_answered_only_after_the_journal_has_been_rewritten(bool succeeds)
    {
        MakeOne();
        _kit.Receive(3, new FetchState(E(1), 1, U(300), null));
        Begin(CheckpointPurpose.Erase);
        Finish();
        Assert.Null(_kit.Core.RepairSource.Receivers.KeptAfter);
        Assert.False(_client.HasMessages);

        _rewritten.SetResult(new ReplicaJournal.Rewritten(succeeds ? null : new IOException("the disk failed")));

        var reply = _client.ExpectMsg<AdminReply>(Poll.Limit);
        Assert.Equal(succeeds, reply.Done);
        Assert.EndsWith(succeeds ? CheckpointNode.Erased : "the disk failed", reply.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_failed_one_is_reported_and_tried_again_later_and_the_one_before_stays_in_effect()
    {
        MakeOne();
        Write(100);
        Begin();

        _checkpointer.Failed(_kit.Now, new IOException("the disk failed"));

        AssertReply(1, false);
        Assert.EndsWith("the disk failed", _checkpointer.Trouble, StringComparison.Ordinal);
        Assert.Equal(U(300), _kit.Core.Checkpoints.SavedUid);
        _checkpointer.Tick(_kit.Now + TimeSpan.FromSeconds(9));
        Assert.False(_writer.HasMessages);
        _checkpointer.Tick(_kit.Now + TimeSpan.FromSeconds(10));
        _writer.ExpectMsg<CheckpointWriter.Begin>();
        Finish();
        Assert.Equal((U(400), null), (_kit.Core.Checkpoints.SavedUid, _checkpointer.Trouble));
    }

    [Fact]
    public void Damage_is_reported_until_a_checkpoint_that_began_after_it_is_durable()
    {
        Begin();
        _checkpointer.CheckpointIsDamaged(new FormatException("key k is damaged"));
        Finish();
        Assert.Contains("damaged", _checkpointer.Trouble, StringComparison.Ordinal);

        _checkpointer.Tick(_kit.Now);
        _writer.ExpectMsg<CheckpointWriter.Begin>();
        Finish();

        Assert.Null(_checkpointer.Trouble);
    }

    [Theory]
    [InlineData(4000, 2000)]
    [InlineData(1_500_000, 30)]
    public void The_parts_that_wait_for_the_writer_are_counted_and_bounded(int valueBytes, int keys)
    {
        for (var i = 0; i < keys; i++) _kit.Core.State.Keys.Put($"bulk/{i}", new byte[valueBytes], 300, 1);
        Begin();

        var waiting = new Queue<long>();
        do
        {
            _checkpointer.Next();
            while (_writer.HasMessages && _writer.ReceiveOne() is CheckpointWriter.Write write)
                waiting.Enqueue(write.Part.Bytes - write.Part.Sessions.Sum(session => session.Bytes));
            Assert.InRange(_checkpointer.HeldBytes, waiting.Sum(), 10 << 20);
        }
        while (waiting.TryDequeue(out _));
        Assert.Equal(0, _checkpointer.HeldBytes);
    }

    [Fact]
    public void Deleted_keys_that_wait_for_the_writer_are_counted()
    {
        var (state, keys) = (_kit.Core.State, _kit.Core.State.Keys);
        for (var i = 0; i < 2000; i++) keys.Put($"bulk/{i}", new byte[4000], 300, state.Revision);
        Begin();

        for (var i = 0; i < 2000; i++) keys.Delete(keys.Keys.Find($"bulk/{i}"), state.Revision);

        Assert.InRange(keys.Captured.HeldBytes, 8_000_000, 9_000_000);
        _checkpointer.Next();
        Assert.InRange(keys.Captured.HeldBytes + _checkpointer.HeldBytes, 8_000_000, 9_500_000);
    }

    [Fact]
    public void Key_history_that_waits_for_the_writer_is_counted_once_it_is_compacted()
    {
        var (state, keys) = (_kit.Core.State, _kit.Core.State.Keys);
        for (var i = 0; i < 2000; i++) keys.Put("bulk", new byte[4000], 300, state.Revision);
        Begin();
        Assert.Equal(0, state.CapturedBytes);

        keys.History.Compact(state.Revision + 1);
        keys.Sweep(int.MaxValue);

        Assert.InRange(state.CapturedBytes, 7_700_000, 8_300_000);
        Assert.IsType<CheckpointWriter.Finish>(HandOver());
        Assert.Equal(0, state.CapturedBytes);
    }

    [Fact]
    public void Who_waits_for_this_one_or_the_next_is_told_when_the_replica_stops()
    {
        Begin();
        _checkpointer.Ask(new CheckpointNode(2), _client);
        _checkpointer.Stop();
        Assert.Equal([(1L, false), (2L, false)], _client.ReceiveN(2).Cast<AdminReply>().Select(r => (r.Id, r.Done)));
    }

    [Fact]
    public void Who_waits_for_one_is_told_that_the_journal_is_not_written()
    {
        MakeOne();
        _kit.Receive(1, Append(1, 301, 400));
        _kit.Core.DiskTrouble(_kit.Now, "the disk is full");
        Begin();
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
        Begin();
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
        checkpointer.Next();
        Assert.Equal(
            isThrottled ? DiskPace.Throttled : DiskPace.Steady, _writer.ExpectMsg<CheckpointWriter.Write>().Pace);
    }

    [Fact]
    public void It_catches_up_when_a_stop_waits_for_it()
    {
        var checkpointer = BeginLarge(100_000);
        // A damaged file makes a last checkpoint worthwhile.
        checkpointer.CheckpointIsDamaged(new FormatException("key k is damaged"));
        checkpointer.BeginLast(() => Assert.Fail("stopped before the checkpoint was written"));
        checkpointer.Next();
        Assert.Equal(DiskPace.Steady, _writer.ExpectMsg<CheckpointWriter.Write>().Pace);
    }

    // The writer does all that it was given, and only then the replica hears of it; how many parts each time.
    private List<int> Turns(Checkpointer checkpointer, int most = 1000)
    {
        var turns = new List<int>();
        for (var done = 1; turns.Count < most; turns.Add(done))
        {
            for (var i = 0; i < done; i++) checkpointer.Next();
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
        checkpointer.Failed(_kit.Now, new IOException("the disk failed"));
        checkpointer.Tick(_kit.Now + TimeSpan.FromSeconds(10));
        _writer.ExpectMsg<CheckpointWriter.Begin>();
        Assert.Equal([2, 4, 8], Turns(checkpointer)[..3]);
    }
}
