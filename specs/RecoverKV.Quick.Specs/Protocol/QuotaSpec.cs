using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;
using static RecoverKV.Specs.Protocol.Roles;

namespace RecoverKV.Specs.Protocol;

/// <summary>What adds data is taken only while every in-sync member has room for it; what does not is taken
/// always.</summary>
public sealed class QuotaSpec
{
    private const string NoMemory = "the memory quota of n1 is used up (recoverkv.quota.memory)";

    private const string InFlight = "waiting for writes in flight";

    // Each of the keys that are put here, with a value of two bytes, takes at most so much.
    private const long KeyBytes = 44 + 13 + 2 + 2 + 50;

    private static WriteRequest Delete(long number) =>
        WriteRequestCodec.Create(1, number, 0, [new WriteOperation(OperationKind.Delete, new("k2"), default)]);

    private static Func<ProtocolOptions, ProtocolOptions> Quota(long bytes) => o => o with { MemoryQuota = bytes };

    [Fact]
    public void What_is_under_way_counts_until_it_is_applied()
    {
        var kit = Sequencer(log: 1, options: Quota(2 * KeyBytes));
        kit.Submit(Ann, R(2), R(3));
        kit.Submit(Bob, R(4)).Exactly(Refuses(Bob, R(4), WriteStatus.Busy, InFlight));
        kit.AllAcknowledge(2);
        kit.AllAcknowledge(3);
        // What it takes in truth is less than the most that it could.
        Assert.InRange(kit.Core.State.Bytes, 1, 2 * KeyBytes - 1);
        kit.Submit(Bob, R(4)).Exactly(Refuses(Bob, R(4), WriteStatus.Full, NoMemory));
        Assert.Equal($"the store is full: {NoMemory}", Sequencer(log: 1, options: Quota(0)).Trouble);
    }

    [Fact]
    public void A_full_store_takes_its_first_users_and_more_only_within_its_quota()
    {
        var (kit, uid) = (Sequencer(log: 1, options: Quota(0)), 1L);
        foreach (var node in new[] { 2, 3 }) kit.Receive(node, Ack(kit, 2, round: 1, contiguous: 1));
        WriteStatus Change(AccessAction action, string user)
        {
            var command = new ChangeAccess(action) { User = user };
            var answer = kit.Submit(Ann, WriteRequestCodec.Create(1, uid + 1, 0, [], command: command))
                .OfType<Effect.AnswerWrite>().SingleOrDefault();
            return (answer ?? kit.AllAcknowledge(++uid).OfType<Effect.AnswerWrite>().Single()).Answer.Status;
        }

        var users = Enumerable.Range(0, 1000).TakeWhile(i => Change(AccessAction.AddUser, $"u{i}") == WriteStatus.Done);

        Assert.InRange(users.Count(), 100, 300);
        Assert.Equal(WriteStatus.Full, Change(AccessAction.AddUser, "one more"));
        Assert.Equal(0, kit.Core.State.Bytes);
        Assert.Equal(WriteStatus.Done, Change(AccessAction.SetPassword, "u0"));
        Assert.Equal(WriteStatus.Done, Change(AccessAction.DeleteUser, "u0"));
    }

    [Fact]
    public void Deletions_are_taken_and_make_room()
    {
        var kit = Sequencer(log: 1, options: Quota(2 * KeyBytes));
        kit.Submit(Ann, R(2), R(3));
        kit.AllAcknowledge(2);
        kit.AllAcknowledge(3);
        kit.Submit(Ann, R(4)).Exactly(Refuses(Ann, R(4), WriteStatus.Full, NoMemory));
        kit.Submit(Ann, Delete(5));
        Assert.Contains(kit.AllAcknowledge(4), e => e is Effect.AnswerWrite { Answer.Status: WriteStatus.Done });
        Assert.DoesNotContain(kit.Submit(Ann, R(4)), e => e is Effect.AnswerWrite);
    }

    [Fact]
    public void Key_history_beyond_its_allowance_makes_writes_wait_but_not_deletions()
    {
        var kit = Sequencer(log: 1, options: o => o with { MemoryQuota = 2 * KeyBytes, HistoryBesideQuota = 0 });
        kit.Submit(Ann, R(2), R(3));
        kit.AllAcknowledge(2);
        kit.AllAcknowledge(3);
        Assert.DoesNotContain(kit.Submit(Ann, Delete(5)), e => e is Effect.AnswerWrite);
        kit.AllAcknowledge(4);

        kit.Submit(Ann, R(4))
            .Exactly(Refuses(Ann, R(4), WriteStatus.Busy, "waiting for the key history to be compacted"));
    }

    [Fact]
    public void Small_writes_have_room_when_the_queue_is_full_of_bytes()
    {
        var size = R(2).Encoded.Length;
        var large = WriteRequestCodec.Create(1, 9, 0, [new WriteOperation(OperationKind.Put, new("k"), new byte[99])]);
        var kit = Sequencer(log: 1, options: o => o with
        {
            BatchRequests = 1,
            BatchesInFlight = 1,
            WaitingBytes = 2 * size,
            SmallWriteBytes = size,
        });
        var ann = Ann;
        Assert.DoesNotContain(kit.Submit(ann, R(2), R(3)), e => e is Effect.AnswerWrite);

        kit.Submit(ann, large).Exactly(Refuses(ann, large, WriteStatus.Busy));
        kit.Submit(ann, R(4)).Nothing();
    }

    [Fact]
    public void The_small_writes_of_one_client_do_not_keep_out_the_large_ones_of_others()
    {
        var size = R(2).Encoded.Length;
        var large = WriteRequestCodec.Create(1, 99, 0, [new WriteOperation(OperationKind.Put, new("k"), new byte[99])]);
        var kit = Sequencer(log: 1, options: o => o with
        {
            BatchRequests = 1,
            BatchesInFlight = 1,
            WaitingBytes = 8 * size,
            SmallWriteBytes = 2 * size,
        });
        Assert.Contains(kit.Submit(new Caller("greedy"), Rs(2, 20)), e => e is Effect.AnswerWrite);

        kit.Submit(new Caller("other"), large).Nothing();
    }

    [Fact]
    public void A_retry_of_what_was_taken_gets_its_answer()
    {
        var kit = Sequencer(log: 1);
        kit.Submit(Ann, R(2));
        kit.DiskRoom("1 MiB is left").Nothing();
        // It is under way, and then done.
        kit.Submit(Ann, R(2)).Nothing();
        Assert.Contains(Text.Of(Answers(Ann, 2)), kit.AllAcknowledge(2).Select(Text.Of));
        kit.Submit(Ann, R(2)).Exactly(Answers(Ann, 2));
    }

    [Fact]
    public void The_disk_of_the_sequencer_counts_and_reads_go_on()
    {
        var kit = Sequencer(log: 1);
        kit.DiskRoom("1 MiB is left").Nothing();
        kit.Submit(Ann, R(2)).Exactly(Refuses(Ann, R(2), WriteStatus.Full, "the disk of n1 is full: 1 MiB is left"));
        Assert.Equal("the store is full: the disk of n1 is full: 1 MiB is left", kit.Trouble);
        kit.Run(500, contiguous: 1, 2, 3);
        Assert.Equal(NodeMode.Alive, kit.Mode);
        kit.DiskRoom(null).Nothing();
        Assert.Null(kit.Trouble);
        Assert.DoesNotContain(kit.Submit(Ann, R(2)), e => e is Effect.AnswerWrite);
    }

    /// <summary>A host looks at its disk now and then only; meanwhile much can be written.</summary>
    [Fact]
    public void What_a_checkpoint_has_room_for_counts_with_every_write()
    {
        var kit = Sequencer(log: 1);
        kit.DiskRoom(null, most: kit.Core.State.FileBytes + 2 * KeyBytes).Nothing();
        kit.Submit(Ann, R(2), R(3));
        kit.Submit(Bob, R(4)).Exactly(Refuses(Bob, R(4), WriteStatus.Busy, InFlight));
        kit.AllAcknowledge(3);
        kit.DiskRoom(null, most: kit.Core.State.FileBytes + KeyBytes - 1);
        kit.Submit(Bob, R(4)).Exactly(Refuses(
            Bob, R(4), WriteStatus.Full, "the disk of n1 is full: a larger checkpoint would not fit"));
        kit.Submit(Ann, Delete(5));
        var follower = Follower(2, log: 3, committed: 3);
        follower.DiskRoom(null, most: follower.Core.State.FileBytes + 1);
        Assert.Equal(Lack.None, Told(follower));
        follower.DiskRoom(null, most: follower.Core.State.FileBytes);
        Assert.Equal(Lack.Disk, Told(follower));
    }

    [Theory]
    [InlineData(1, "the disk of n1 is full: 1 MiB is left")]
    [InlineData(2, "the disk of n2 is full")]
    public void After_heavy_writing_a_full_disk_slows_writes_and_refuses_them_only_if_it_stays_full(
        int node, string reason)
    {
        var kit = Sequencer(log: 1);
        kit.Wait(10);
        var large = new string('v', 600_000);
        kit.Submit(Ann, Write(1, 100, Put("a", large), Put("a", large), Put("a", large)));
        kit.AllAcknowledge(2);
        Effect[] SubmitWhenFull()
        {
            if (node == 1) kit.DiskRoom("1 MiB is left");
            else kit.Receive(2, Ack(kit, 2, round: 1000, contiguous: 2) with { Lacks = Lack.Disk });
            return kit.Submit(Ann, R(3));
        }

        kit.Run(20, 2, 2, 3);
        SubmitWhenFull().Exactly(
            Refuses(Ann, R(3), WriteStatus.Busy, $"waiting for a checkpoint to free space, because {reason}"));
        Assert.StartsWith("writes wait for a checkpoint", kit.Trouble, StringComparison.Ordinal);

        kit.Later((int)RecentWrites.Window.TotalMilliseconds);
        SubmitWhenFull().Exactly(Refuses(Ann, R(3), WriteStatus.Full, reason));
    }

    [Fact]
    public void A_disk_that_is_too_tight_for_a_write_is_relieved_like_a_full_one()
    {
        var kit = Sequencer(log: 9);
        kit.Run(120, 9, 2, 3);
        kit.DiskRoom(null, most: kit.Core.State.FileBytes + KeyBytes - 1);
        Assert.False(kit.Core.IsDiskFull);
        kit.Submit(Ann, R(10));
        Assert.True(kit.Core.IsDiskFull);
        kit.Run(20, 9, 2, 3);
        kit.AllAcknowledge(10);
        Assert.Equal(kit.Core.State.Revision, kit.Core.State.Compacted);
        kit.Run(1000, 10, 2, 3);
        Assert.False(kit.Core.IsDiskFull);
    }

    [Fact]
    public void A_disk_that_is_small_beside_the_memory_is_not_full_for_that()
    {
        var kit = Sequencer(log: 1, options: Quota(1L << 40));
        kit.DiskRoom(null, most: 100 * KeyBytes).Nothing();
        Assert.Null(kit.Trouble);
        kit.DiskRoom(null, most: kit.Core.State.FileBytes - 1).Nothing();
        Assert.Contains("a larger checkpoint would not fit", kit.Trouble, StringComparison.Ordinal);
    }

    /// <summary>What a deletion of many keys leaves in history is given up behind the next revision only.</summary>
    [Fact]
    public void On_a_full_disk_a_write_is_taken_that_gives_more_room_than_it_takes()
    {
        var kit = Sequencer(log: 40);
        var deletions = Enumerable.Range(1, 40).Select(i => new WriteOperation(OperationKind.Delete, $"k{i}", default));
        kit.Submit(Ann, WriteRequestCodec.Create(1, 41, 0, [.. deletions]));
        kit.AllAcknowledge(41);
        Assert.Equal(0, kit.Core.State.Count);
        kit.DiskRoom("1 MiB is left");
        kit.Submit(Ann, R(43)).Exactly(Refuses(Ann, R(43), WriteStatus.Full, "the disk of n1 is full: 1 MiB is left"));
        kit.Run(1000, contiguous: 41, 2, 3);
        kit.AllAcknowledge(42);
        Assert.Equal(kit.Core.State.Revision, kit.Core.State.Compacted);
        var ack = Ack(kit, 2, round: 1, contiguous: 42);
        kit.Receive(2, ack with { Lacks = Lack.Memory | Lack.Disk });
        kit.Submit(Ann, R(43)).Exactly(Refuses(
            Ann, R(43), WriteStatus.Full, "the memory quota of n2 is used up (recoverkv.quota.memory)"));
        kit.Receive(2, ack with { Lacks = Lack.Disk });
        Assert.DoesNotContain(kit.Submit(Ann, R(43)), e => e is Effect.AnswerWrite);
        kit.Receive(2, ack);
        kit.AllAcknowledge(43);
        kit.Submit(Ann, R(44)).Exactly(Refuses(Ann, R(44), WriteStatus.Full, "the disk of n1 is full: 1 MiB is left"));
    }

    [Theory]
    [InlineData(Lack.Memory, "the memory quota of n2 is used up (recoverkv.quota.memory)")]
    [InlineData(Lack.Disk, "the disk of n2 is full")]
    [InlineData(Lack.Memory | Lack.Disk, "the disk of n2 is full")]
    internal void An_in_sync_member_without_room_counts(Lack lack, string reason)
    {
        var kit = Sequencer(log: 1);
        kit.Receive(2, Ack(kit, 2, round: 1, contiguous: 1) with { Lacks = lack });
        kit.Submit(Ann, R(2)).Exactly(Refuses(Ann, R(2), WriteStatus.Full, reason));
        kit.Receive(2, Ack(kit, 2, round: 2, contiguous: 1));
        Assert.DoesNotContain(kit.Submit(Ann, R(2)), e => e is Effect.AnswerWrite);
    }

    [Fact]
    public void Writes_wait_while_an_in_sync_member_has_too_much_key_history()
    {
        var kit = Sequencer(log: 1);
        kit.Receive(2, Ack(kit, 2, round: 1, contiguous: 1) with { Lacks = Lack.History });
        kit.Submit(Ann, R(2)).Exactly(Refuses(Ann, R(2), WriteStatus.Busy, SpaceReport.WaitsForHistory));
        kit.Receive(2, Ack(kit, 2, round: 2, contiguous: 1));
        Assert.DoesNotContain(kit.Submit(Ann, R(2)), e => e is Effect.AnswerWrite);
    }

    [Fact]
    public void A_member_that_is_not_in_sync_holds_up_nobody()
    {
        var kit = Sequencer(inSync: [1, 2], log: 1);
        kit.Receive(3, Ack(kit, 2, round: 1, contiguous: 0) with { Lacks = Lack.Disk });
        Assert.DoesNotContain(kit.Submit(Ann, R(2)), e => e is Effect.AnswerWrite);
    }

    [Fact]
    public void A_follower_says_what_it_lacks()
    {
        var kit = Follower(2, log: 3, committed: 3, options: Quota(1));
        Assert.Equal(Lack.Memory, Told(kit));
        kit.DiskRoom("1 MiB is left").Nothing();
        Assert.Equal(Lack.Memory | Lack.Disk, Told(kit));
        Assert.Equal("its disk is full: 1 MiB is left", kit.Trouble);
    }

    private static Lack Told(CoreKit kit) =>
        kit.Receive(1, Beat(1, committed: 3)).SentTo(1).OfType<HeartbeatAck>().Single().Lacks;

    [Fact]
    public void What_the_disk_keeps_for_peers_is_given_up_where_it_is_full()
    {
        var kit = Sequencer(log: 10, options: o => o with { LogBytesInMemory = 0, PieceBytes = 1 });
        kit.AllAcknowledge(10);
        Assert.Equal(Uid.Zero, Base(kit).Compacted);
        kit.DiskRoom("1 MiB is left");
        Assert.Equal(U(10), Base(kit).Compacted);
    }

    private static LogBase Base(CoreKit kit)
    {
        var made = kit.Core.Checkpoints.Begin()!;
        kit.Core.Checkpoints.Abandon();
        return made.Base;
    }
}
