using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;
using static RecoverKV.Specs.Protocol.Roles;

namespace RecoverKV.Specs.Protocol;

/// <summary>R5: linearizable reads outside the in-sync set.</summary>
public sealed class ReadIndexSpec
{
    [Fact]
    public void A_read_waits_for_the_index_and_then_until_it_is_applied()
    {
        var kit = Outside();
        kit.Read(Ann, "k4").Exactly(Request(1));
        kit.Receive(1, Reply(1, index: 4)).Nothing();
        Apply(kit, 4).Exactly(Reads(Ann, V(4)));
        Assert.DoesNotContain(kit.Wait(500), Sends<ReadIndexRequest>);
    }

    [Fact]
    public void Reads_that_arrive_after_a_request_was_sent_share_the_next_one()
    {
        var kit = Outside();
        kit.Read(Ann, "k2").Exactly(Request(1));
        kit.Read(Bob, "k2", id: 2).Nothing();
        kit.Read(Bob, "k3", id: 3).Nothing();
        kit.Receive(1, Reply(1, index: 3)).Exactly(Reads(Ann, V(2)), Request(2));
        kit.Receive(1, Reply(1, index: 3)).Nothing();
        kit.Receive(1, Reply(2, index: 3)).Exactly(Reads(Bob, V(2), id: 2), Reads(Bob, V(3), id: 3));
    }

    [Fact]
    public void A_read_does_not_wait_for_the_round_trip_of_an_earlier_one()
    {
        var kit = Outside();
        kit.Read(Ann, "k2").Exactly(Request(1));
        kit.Read(Bob, "k3").Nothing();
        kit.Wait(10).Exactly(Request(2));
        kit.Receive(1, Reply(2, index: 3)).Exactly(Reads(Ann, V(2)), Reads(Bob, V(3)));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void An_unanswered_request_is_followed_by_another_and_either_reply_serves(int answered)
    {
        var kit = Outside();
        kit.Read(Ann, "k2").Exactly(Request(1));
        kit.Wait(90).Nothing();
        kit.Wait(10).Exactly(Request(2));
        kit.Receive(1, Reply(answered, index: 3)).Exactly(Reads(Ann, V(2)));
    }

    [Fact]
    public void A_reply_for_another_run_or_to_a_request_that_was_not_sent_is_ignored()
    {
        var kit = Outside();
        kit.Read(Ann, "k2");
        kit.Receive(1, Reply(1, index: 3) with { Run = CoreKit.Run - 1 }).Nothing();
        kit.Receive(1, Reply(2, index: 3)).Nothing();
        kit.Receive(1, Reply(1, index: 3)).Exactly(Reads(Ann, V(2)));
    }

    [Fact]
    public void Reads_that_wait_for_an_index_count_towards_the_limit()
    {
        var kit = Outside(options => options with { WaitingReads = 2 });
        kit.Read(Ann, "k2");
        kit.Read(Bob, "k2").Nothing();
        kit.Read(Ann, "k2").Exactly(RefusesRead(Ann, status: ReadStatus.Busy));
        kit.Receive(1, Reply(1, index: 3));
        kit.Read(Ann, "k2").Nothing();
    }

    [Fact]
    public void A_replica_that_is_cut_off_refuses_after_two_lease_times()
    {
        var kit = Outside();
        kit.Read(Ann, "k2");
        Assert.Empty(kit.Wait(1990).OfType<Effect.AnswerRead>());
        kit.Wait(10).Where(e => e is not Effect.Send).ToArray().Exactly(RefusesRead(Ann));
        kit.Read(Bob, "k2").Exactly(RefusesRead(Bob));
        Assert.DoesNotContain(kit.Wait(500), Sends<ReadIndexRequest>);
    }

    [Fact]
    public void A_replica_that_is_far_behind_refuses_although_it_hears_the_sequencer()
    {
        var kit = Outside();
        for (var i = 0; i < 20; i++)
        {
            kit.Wait(100);
            kit.Receive(1, Beat(1, kit.Now, committed: 1000));
        }

        kit.Read(Ann, "k2").Exactly(RefusesRead(Ann));
    }

    [Fact]
    public void A_new_view_refuses_the_reads_that_wait_for_an_index()
    {
        var kit = Outside();
        kit.Read(Ann, "k2");
        var view = View(2, 2, 3, [1, 2], (1, 1), (2, 4));
        kit.Receive(2, new InstallView(view)).Exactly(RefusesRead(Ann), Journals(new ViewAccepted(view, [], U(3))));
    }

    [Fact]
    public void A_scan_waits_for_the_index()
    {
        var kit = Outside();
        kit.Scan(Ann, new ScanRequest(1, ReadConsistency.Linearizable, default, 10)).Exactly(Request(1));
        kit.Receive(1, Reply(1, index: 4)).Nothing();
        Assert.Equal(3, Assert.IsType<Effect.AnswerScan>(Assert.Single(Apply(kit, 4))).Reply.Items.Count);
    }

    [Fact]
    public void A_watch_begins_at_the_index_and_ends_when_the_replica_is_cut_off()
    {
        var kit = Outside();
        kit.Watch(Ann, new WatchRequest(7, KeyRange.All)).Exactly(Request(1));
        kit.Receive(1, Reply(1, index: 4)).Nothing();
        var begun = Assert.IsType<Effect.AnswerWatch>(Assert.Single(Apply(kit, 4))).Answer;
        Assert.Equal((WatchStatus.Done, 4, 0), (begun.Status, begun.Revision, begun.Changes.Count));
        Assert.Single(Assert.IsType<Effect.AnswerWatch>(Assert.Single(Apply(kit, 5))).Answer.Changes);
        kit.Wait(1990);
        Assert.Equal(1, kit.Core.WatchCount);
        Assert.Contains(kit.Wait(600), e => e is Effect.AnswerWatch { Answer.Status: WatchStatus.NotAlive });
    }

    [Fact]
    public void A_request_about_users_waits_for_the_index()
    {
        var kit = Outside();
        var point = kit.Core.AwaitAccessChanges(kit.Now, null);
        kit.Take().Exactly(Request(1));
        Assert.False(IsReached());
        kit.Receive(1, Reply(1, index: 4));
        Assert.False(IsReached());
        Apply(kit, 4);
        Assert.True(IsReached());
        kit.Later(2000);
        Assert.Null(kit.Core.AwaitAccessChanges(kit.Now, point));

        bool IsReached() => kit.Core.HasReached((point = kit.Core.AwaitAccessChanges(kit.Now, point))!.Value);
    }

    [Fact]
    public void The_index_covers_what_may_be_committed_and_is_given_only_under_a_read_lease()
    {
        var kit = Sequencer(inSync: [1, 2], log: 3);
        var request = new ReadIndexRequest(E(2), Run: 5, Number: 7);
        kit.Receive(3, request).Nothing();
        kit.Run(300, contiguous: 3, 2);
        kit.Submit(Ann, R(4));
        kit.DiskCatchesUp();
        kit.Receive(3, request).Exactly(To(3, new ReadIndexReply(E(2), 5, 7, U(4))));
        kit.Later(900);
        kit.Receive(3, request).Nothing();
    }

    // n3, outside the set of view 1, has applied the uids up to 3 and has just had a heartbeat.
    private static CoreKit Outside(Func<ProtocolOptions, ProtocolOptions>? options = null)
    {
        var kit = Zombie([Batch(1, 1, 3)], options);
        kit.Receive(1, Beat(1, kit.Now, committed: 3));
        return kit;
    }

    private static Effect Request(long number) => To(1, new ReadIndexRequest(E(1), CoreKit.Run, number));

    private static ReadIndexReply Reply(long number, long index) => new(E(1), CoreKit.Run, number, U(index));

    private static Effect[] Apply(CoreKit kit, long uid)
    {
        kit.Receive(1, Append(1, uid, uid, committed: uid - 1));
        kit.DiskCatchesUp();
        return kit.Receive(1, new Commit(E(1), U(uid)));
    }
}
