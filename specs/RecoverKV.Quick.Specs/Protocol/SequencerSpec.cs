using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol;

/// <summary>The sequencer and the replica of one node, with delays between them.</summary>
public sealed class SequencerSpec
{
    private readonly Caller _ann = Ann;

    // Uid 2 is committed, and the sequencer knows this client's session.
    private SplitKit AfterFirstWrite(Func<ProtocolOptions, ProtocolOptions>? options = null)
    {
        var kit = new SplitKit(log: 1, options);
        kit.Submit(_ann, R(2));
        kit.Settle();
        kit.AllAcknowledge(2);
        kit.Settle().Exactly(Answers(_ann, 2));
        return kit;
    }

    private static IEnumerable<long> Numbers(Effect[] effects) =>
        effects.SentTo(2).OfType<Append>().SelectMany(append => append.Batch.Requests).Select(r => r.Number);

    private static Effect[] Ask(SplitKit kit, LeaseQuestion question, long lease)
    {
        kit.Replica.Core.Ask(kit.Replica.Now, Bob, new LeaseRequest(1, question, [lease]));
        var effects = kit.Route(kit.Replica.Take());
        return effects is [Effect.Send(_, Confirm confirm), Effect.Send(_, Confirm)]
            ? kit.Route(kit.Replica.Receive(2, new ConfirmReply(E(2), confirm.Run, confirm.Number)))
            : effects;
    }

    [Fact]
    public void A_write_goes_to_all_replicas_and_is_answered_after_the_own_one_has_applied_it()
    {
        var kit = AfterFirstWrite();
        kit.Submit(_ann, R(3)).Exactly(To(2, Append(2, 3, 3, committed: 2)), To(3, Append(2, 3, 3, committed: 2)));
        kit.Receive(2, Appended(2, 3)).Nothing();
        kit.Receive(3, Appended(2, 3)).Nothing();
        kit.ToReplica().Exactly(Journals(Batch(2, 3, 3), committed: 2));
        kit.ToSequencer().Nothing();
        kit.Route(kit.Replica.DiskCatchesUp()).Nothing();
        kit.ToSequencer().Exactly(To(2, new Commit(E(2), U(3))), To(3, new Commit(E(2), U(3))));
        kit.ToReplica().Nothing();
        kit.ToSequencer().Exactly(Answers(_ann, 3));
    }

    [Fact]
    public void A_retry_on_a_new_connection_is_answered_from_the_state_machine_without_a_new_uid()
    {
        var kit = AfterFirstWrite();
        kit.Submit(Bob, R(2)).Nothing();
        kit.Settle().Exactly(Answers(Bob, 2));
    }

    [Fact]
    public void A_retry_that_arrives_while_its_write_is_being_applied_gets_the_response_once()
    {
        var kit = AfterFirstWrite();
        kit.Submit(_ann, R(3));
        kit.ToReplica();
        kit.AllAcknowledge(3);
        kit.Submit(Bob, R(3)).Nothing();
        kit.Settle().Exactly(Answers(_ann, 3), Answers(Bob, 3));
        Assert.Equal(U(3), kit.Replica.Core.Contiguous);
    }

    [Fact]
    public void A_retry_of_an_executed_write_is_not_refused_for_lack_of_space()
    {
        var kit = AfterFirstWrite();
        var other = Bob;
        kit.Submit(other, R(3));
        kit.Settle();
        kit.AllAcknowledge(3);
        kit.Route(kit.Replica.DiskRoom("no space"));
        kit.Settle();

        // To the sequencer both look new, because this client's last write was number 2.
        kit.Submit(_ann, R(3), R(4)).Nothing();
        kit.Settle().Exactly(
            Answers(_ann, 3), Refuses(_ann, R(4), WriteStatus.Full, "the disk of n1 is full: no space"));
    }

    [Fact]
    public void Writes_of_a_client_do_not_overtake_one_that_waits_for_a_lookup()
    {
        var kit = AfterFirstWrite();
        var put = new TransactionOperation.Put("k2", default, KeepValue: true);
        var keep = WriteRequestCodec.Create(1, 3, 0, [], command: new Transaction([], [put], []));
        kit.Submit(_ann, keep).Nothing();
        kit.Submit(_ann, R(4)).Nothing();
        Assert.Equal([3], Numbers(kit.Settle()));
        Assert.Equal([4], Numbers(kit.AllAcknowledge(3)));
    }

    [Fact]
    public void Writes_that_arrive_between_two_views_get_their_uids_in_the_order_of_arrival()
    {
        var kit = Roles.Sequencer(log: 1);
        var view = kit.Core.View;
        kit.Submit(_ann, Rs(2, 9));
        kit.AllAcknowledge(9);
        kit.Receive(3, new Leaving(E(2), CoreKit.Run));
        kit.Receive(2, new CanvassReply(E(3), true, E(2)));
        kit.Submit(_ann, Rs(10, 17)).Nothing();
        var effects = kit.Succeed(3, [Member(2)], [Member(2)], view, contiguous: 9);
        Assert.Equal(Rs(10, 17).Select(r => r.Number), Numbers(effects));
    }

    [Fact]
    public void A_round_grants_no_read_lease_until_the_own_replica_has_acknowledged_it()
    {
        var kit = new SplitKit(log: 1);
        TimeSpan EchoAfterRound()
        {
            var effects = kit.Wait(100);
            kit.AcknowledgeHeartbeats(effects, 1);
            return effects.SentTo(2).OfType<Heartbeat>().Single().LeaseFrom;
        }

        // Its replica has acknowledged the first round of the view, which these acknowledgements complete.
        kit.AcknowledgeHeartbeats(kit.Wait(100), 1);
        var first = EchoAfterRound();
        Assert.Equal([first, first], [EchoAfterRound(), EchoAfterRound()]);
        kit.Settle();
        Assert.True(EchoAfterRound() > first);
    }

    [Fact]
    public void The_replica_ignores_a_batch_of_its_own_sequencer_after_promising_a_higher_epoch()
    {
        var kit = AfterFirstWrite();
        kit.Submit(_ann, R(3));
        kit.Route(kit.Replica.Receive(2, new RequestPromise(E(3), Handover: E(2))));
        kit.ToReplica().Nothing();
        kit.ToSequencer().Exactly(Refuses(_ann, R(3), WriteStatus.NotSequencer));
    }

    [Fact]
    public void After_its_sequencer_fails_the_replica_waits_a_lease_time_before_it_canvasses()
    {
        var kit = AfterFirstWrite();
        kit.Replica.Core.SequencerFailed(kit.Replica.Now);
        Assert.False(kit.Replica.Core.IsSequencer);
        Assert.DoesNotContain(kit.Replica.Wait(990), Sends<Canvass>);
        Assert.Contains(kit.Replica.Wait(300), Sends<Canvass>);
    }

    [Theory]
    [InlineData(LeaseQuestion.KeepAlive)]
    [InlineData(LeaseQuestion.Show)]
    internal void A_request_about_a_lease_waits_for_a_revoke_that_the_sequencer_may_have_committed(
        LeaseQuestion question)
    {
        var kit = new SplitKit(log: 1);
        kit.Submit(_ann, WriteRequestCodec.Create(1, 2, 0, [], command: new GrantLease(7, 5000)));
        kit.Settle();
        kit.AllAcknowledge(2);
        kit.Settle();
        kit.Submit(_ann, WriteRequestCodec.Create(1, 3, 0, [], command: new RevokeLease(7)));
        kit.ToReplica();
        Assert.Contains(kit.AllAcknowledge(3), Sends<Commit>);

        Ask(kit, question, 7).Nothing();
        var reply = Assert.IsType<Effect.AnswerLeases>(Assert.Single(kit.ToReplica())).Reply;
        Assert.Equal((ReadStatus.Done, 0), (reply.Status, Assert.Single(reply.Leases).TimeToLive));
    }
}
