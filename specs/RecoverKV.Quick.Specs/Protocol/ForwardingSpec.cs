using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Protocol.Forwards;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Writes;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol;

/// <summary>R17: a follower forwards the calls of its fronts.</summary>
public sealed class ForwardingSpec
{
    // Its first entry opens session 1.
    private readonly CoreKit _kit = Roles.Follower(log: 1, committed: 1);

    [Fact]
    public void A_write_ends_when_this_replica_applies_it()
    {
        var request = Open(new Call());
        Assert.Empty(Ends(Store(2, request)));

        Assert.Equal(2, Ends(_kit.Receive(1, new Commit(E(1), U(2)))).Single().Answer!.Uid);
    }

    [Fact]
    public void The_result_of_another_principal_with_the_same_number_is_not_taken()
    {
        var request = Open(new Call());
        Store(2, WriteRequestCodec.Stamp(request, Principal.Named("bob")));

        Assert.Empty(Ends(_kit.Receive(1, new Commit(E(1), U(2)))));
        Assert.Empty(Ends(Answer(request, WriteStatus.Done, 2, Principal.Named("bob"))));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_sequencers_answer_waits_for_this_replica_only_if_the_front_needs_that(bool needs)
    {
        var request = Open(new Call(needs ? WritePromise.AppliedHere : WritePromise.None));

        Assert.Equal(needs ? 0 : 1, Ends(Answer(request, WriteStatus.Done, 2)).Length);
        Store(2, request);
        Assert.Equal(needs ? 1 : 0, Ends(_kit.Receive(1, new Commit(E(1), U(2)))).Length);
    }

    [Fact]
    public void Writes_travel_just_ahead_of_an_acknowledgement_that_is_due()
    {
        _kit.Receive(1, new Append(E(1), new Batch(E(1), U(2), [Open(new Call())]), U(1)));
        Assert.Empty(Submit(new Call()).Concat(Submit(new Call())));

        var effects = _kit.DiskCatchesUp();

        Assert.Equal([typeof(Forward), typeof(Appended)], effects.SentTo(1).Select(message => message.GetType()));
        Assert.Equal([2, 3], Sent(effects).Select(request => request.Number));
    }

    [Fact]
    public void A_small_write_passes_large_ones_that_wait_for_their_window()
    {
        var large = new Call(Bytes: 1_500_000);
        var first = Open(large);
        Assert.Single(Sent(Submit(large, large, large)));

        Assert.Single(Sent(Submit(new Call())));
        Assert.Single(Sent(Answer(first, WriteStatus.Done, 2)));
    }

    [Fact]
    public void Writes_that_are_held_up_delay_no_other()
    {
        Open(new Call());
        Submit(new Call(), new Call(), new Call());
        _kit.Wait(40);

        Assert.Single(Sent(Submit(new Call())));
    }

    [Fact]
    public void A_refusal_is_final_only_if_no_other_copy_may_be_applied()
    {
        Assert.Equal(WriteStatus.Full, Ends(Answer(Open(new Call()), WriteStatus.Full)).Single().Answer!.Status);
        var request = Sent(Submit(new Call())).Single();
        Assert.Same(request, Sent(WaitWithHeartbeats(1200)).Single());

        Assert.Empty(Ends(Answer(request, WriteStatus.Full)));

        Assert.True(Ends(WaitWithHeartbeats(2200)).Single() is { Answer: null, MayBeApplied: true });
    }

    [Fact]
    public void Without_a_sequencer_a_write_fails_with_a_known_outcome()
    {
        Assert.Empty(Submit(new Call()));

        Assert.True(Ends(_kit.Wait(10_100)).Single() is { Answer: null, MayBeApplied: false });
    }

    [Fact]
    public void A_keep_alive_is_repeated_and_fails_in_time_while_only_heartbeats_arrive()
    {
        Hear();
        Assert.Single(Submit(new KeepAlive()).SentTo(1));

        var effects = WaitWithHeartbeats(3000);

        Assert.Equal(5, effects.SentTo(1).OfType<Forward>().Count());
        Assert.Equal("the sequencer did not respond in time", Ends(effects).Single().Failure);
    }

    [Fact]
    public void A_refused_keep_alive_is_repeated_once_for_each_heartbeat()
    {
        Hear();
        var sent = (Forwarded)Submit(new KeepAlive()).SentTo(1).OfType<Forward>().Single().Request;
        var reply = new LeaseReply(((LeaseRequest)sent.Message).Id, ReadStatus.NotAlive, []);
        var refusal = new ForwardReply(E(1), new Forwarded(Principal.Anonymous, reply));

        Effect[][] steps = [_kit.Receive(1, refusal), Hear(), Hear(), _kit.Receive(1, refusal)];

        Assert.Equal([0, 1, 0, 1], steps.Select(effects => effects.SentTo(1).OfType<Forward>().Count()));
    }

    private static Effect.CallEnded[] Ends(Effect[] effects) => [.. effects.OfType<Effect.CallEnded>()];

    private static WriteRequest[] Sent(Effect[] effects) =>
    [
        .. effects.SentTo(1).OfType<Forward>().SelectMany(message => ((ForwardedWrites)message.Request).Batches)
            .SelectMany(batch => ((WriteBatch)batch.Message).Requests),
    ];

    private Effect[] Hear() => _kit.Receive(1, Beat(1, _kit.Now, 1));

    private Effect[] WaitWithHeartbeats(int milliseconds) =>
        [.. Enumerable.Range(0, milliseconds / 100).SelectMany(_ => _kit.Wait(100).Concat(Hear()))];

    private Effect[] Submit(params IFrontCall[] calls)
    {
        _kit.Core.Forward(_kit.Now, calls);
        return _kit.Take();
    }

    private WriteRequest Open(Call first)
    {
        Hear();
        return Sent(Answer(Sent(Submit(first)).Single(), WriteStatus.Done, 1)).Single();
    }

    private Effect[] Answer(WriteRequest request, WriteStatus status, long uid = 0, Principal? to = null)
    {
        var replies = new WriteReplies([new(request.Session, request.Number, status, uid, [])]);
        return _kit.Receive(1, new ForwardReply(E(1), new Forwarded(to ?? Principal.Anonymous, replies)));
    }

    private Effect[] Store(long uid, WriteRequest request) =>
        [.. _kit.Receive(1, new Append(E(1), new Batch(E(1), U(uid), [request]), U(1))), .. _kit.DiskCatchesUp()];

    private sealed record Call(WritePromise Promise = WritePromise.None, int Bytes = 100) : IFrontWrite
    {
        public Principal Principal => Principal.Anonymous;
        public TimeSpan Timeout => TimeSpan.FromSeconds(10);
        public bool IsAbandoned => false;
        public CallerNumber? Number => null;

        public WriteRequest Encode(long session, long number, long lowWater) =>
            WriteRequestCodec.Create(session, number, lowWater, [Put("k", "v")]);
    }

    private sealed class KeepAlive : IFrontQuestion
    {
        public Principal Principal => Principal.Anonymous;
        public TimeSpan Timeout => TimeSpan.FromSeconds(3);
        public bool IsAbandoned => false;
        public LeaseQuestion Question => LeaseQuestion.KeepAlive;
        public long Lease => 7;
    }
}
