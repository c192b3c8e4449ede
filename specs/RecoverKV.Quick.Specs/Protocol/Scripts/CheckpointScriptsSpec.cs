using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Bugs;
using static RecoverKV.Specs.Protocol.Given;
using static RecoverKV.Specs.State.StateKit;

namespace RecoverKV.Specs.Protocol.Scripts;

/// <summary>R10: a replica restarts from its own checkpoint, or from that of a peer.</summary>
public sealed class CheckpointScriptsSpec
{
    private static readonly Synchronize Election =
        new(E(4), View(3, 2, 3, [1, 2], (1, 1), (2, 3), (3, 5)), U(6), Node(2));

    [Fact]
    [ScriptOf(InjectedBugs.CheckpointBeforeJournal)]
    public void A_crash_just_after_a_checkpoint_is_not_a_loss_of_data()
    {
        var kit = Roles.Follower(log: 2, committed: 2);
        kit.Receive(1, Append(1, 3, 3, committed: 2));
        var checkpoint = kit.Core.Checkpoints.Begin()!;
        Assert.True(checkpoint.Base.Fact > kit.OnDisk.Length);

        if (!kit.Core.Checkpoints.MayFinish(checkpoint)) kit.DiskCatchesUp();
        Assert.True(kit.Core.Checkpoints.MayFinish(checkpoint));
        Script.Forbid("the withdrawal of a sound replica", Restart(kit, checkpoint.Base, Rs(1, 2)).HasLostData);
    }

    [Fact]
    [ScriptOf(InjectedBugs.CheckpointCommitsEarly)]
    public void A_replay_does_not_apply_an_orphan_whose_uid_was_committed_later()
    {
        var deletion = WriteRequestCodec.Create(1, 4, 0, [], command: Then(ADelete(KeyRange.Prefix("k"))));
        WriteRequest[] log = [.. Rs(1, 3), deletion, .. Rs(5, 6)];
        var kit = CoreKit.Start(
            3, 3, Journal(View1(), new Batch(E(1), U(1), log)), o => o with { DeletesPerStep = 1 });
        kit.Receive(2, new InstallView(View(2, 2, 3, [1, 2], (1, 1), (2, 6))));
        kit.DiskCatchesUp();
        kit.Receive(2, new Commit(E(2), U(6)));
        while (kit.Core.IsPaused) kit.ApplyMore();

        // Uid 5 is not applied yet, so the replay includes its batch, which ends with the orphan.
        var from = kit.Core.Checkpoints.Begin()!.Base;
        Assert.Equal((U(4), U(5), U(6)), (from.Applied, kit.Core.Contiguous, from.Committed));
        Script.Forbid("an applied orphan", Restart(kit, from, log).State.Find("k6") is not null);
    }

    [Fact]
    public void A_voter_that_needed_a_state_transfer_finishes_its_synchronization()
    {
        var effects = AfterTransferInElection(Election);
        Assert.Contains(new Synchronized(Election.Epoch, Election.Target), effects.SentTo(2));
    }

    [Fact]
    public void A_state_from_views_that_a_replica_has_missed_does_not_contradict_the_next_view()
    {
        var effects = AfterTransferInElection(new InstallView(View(5, 2, 3, [1, 2], (1, 1), (2, 3), (3, 5), (5, 7))));
        Assert.Contains(effects, effect => effect is Effect.Journal { Fact: ViewAccepted });
    }

    [Fact]
    public void A_state_does_not_replace_a_log_that_has_passed_it_during_the_transfer()
    {
        var kit = Roles.Zombie([Batch(1, 1, 2)]);
        var effects = kit.Receive(1, new Commit(E(1), U(9)));
        for (var peer = 1; peer <= 2; peer++)
            effects = kit.Receive(peer, new Compacted(E(1), effects.SentTo(peer).OfType<Fetch>().Single().Id, U(7)));
        var request = effects.SentTo(1).OfType<FetchState>().Single();
        kit.Receive(1, new StatePage(E(1), request.Id, new StateChunk(new StatePart(), null, kit.Core.State.Totals)));
        kit.Receive(1, Append(1, 3, 9, committed: 9));
        kit.DiskCatchesUp();
        Assert.True(kit.Core.TakesState && kit.Core.Applied > request.At);

        kit.Core.StateTaken(kit.Now, isWritten: true);
        kit.Take().Exactly(new Effect.DropState());
    }

    // n3 is still in view 1 when it restarts from the donor's state, which has entries of two later views.
    private static Effect[] AfterTransferInElection(PeerMessage next)
    {
        var kit = Roles.Zombie([Batch(1, 1, 2)]).PromiseTo(2, Election.Epoch.Value);
        var fetch = kit.Receive(2, Election).SentTo(2).OfType<Fetch>().Single();
        var request = kit.Receive(2, new Compacted(E(4), fetch.Id, U(6))).SentTo(2).OfType<FetchState>().Single();
        kit.Receive(2, new StatePage(E(4), request.Id, new StateChunk(new StatePart(), null, kit.Core.State.Totals)));
        kit.Core.StateTaken(kit.Now, isWritten: true);
        var core = Restart(kit, kit.Take().OfType<Effect.InstallState>().Single().Base, Rs(1, 6));
        Assert.Equal((E(1), U(6)), (core.View.Epoch, core.Committed));

        core.Receive(kit.Now, core.HeaderTo(Node(3)) with { From = Member(2) }, next);
        return [.. core.Effects];
    }

    private static ReplicaCore Restart(CoreKit kit, LogBase from, WriteRequest[] log)
    {
        var state = ReplicaCore.NewState(kit.Core.Options);
        foreach (var request in log.Take((int)from.Applied.Value)) state.Apply(state.Applied.Next, request);
        var core = new ReplicaCore(kit.Core.Options, from, state);
        foreach (var fact in kit.OnDisk.Skip((int)from.ReplayFrom - 1)) core.Replay(fact);
        core.Start(kit.Now);
        return core;
    }
}
