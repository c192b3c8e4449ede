using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;
using static RecoverKV.Specs.Protocol.Roles;

namespace RecoverKV.Specs.Protocol;

/// <summary>R14: a watch that waits for what may be committed, and is ended before it begins.</summary>
public sealed class EndedWatchesSpec
{
    private static readonly WatchRequest Watch = new(7, KeyRange.All);

    private static CoreKit Waiting()
    {
        var kit = Alive(2, log: 4, committed: 3);
        kit.Core.Watch(kit.Now, Ann, Watch);
        Assert.Empty(kit.Core.Effects);
        return kit;
    }

    private static WatchAnswer[] Commit(CoreKit kit, long uid = 4) =>
        [.. kit.Receive(1, new Commit(E(1), U(uid))).OfType<Effect.AnswerWatch>().Select(e => e.Answer)];

    [Fact]
    public void R14_a_watch_waits_for_what_may_be_committed()
    {
        var kit = Waiting();
        Assert.Equal((7, WatchStatus.Done, 4), Commit(kit) is [var a] ? (a.Id, a.Status, a.Revision) : default);
        Assert.Equal(1, kit.Core.WatchCount);
    }

    [Fact]
    public void R14_a_watch_that_was_ended_meanwhile_does_not_begin()
    {
        var kit = Waiting();
        kit.Core.CancelWatch(Ann, Watch.Id);
        Assert.Empty(Commit(kit));
        Assert.Equal(0, kit.Core.WatchCount);
    }

    [Fact]
    public void R14_nothing_is_watched_for_who_went_meanwhile()
    {
        var kit = Waiting();
        kit.Core.Watch(kit.Now, Bob, Watch);
        kit.Core.EndWatches(Ann);
        Assert.Single(Commit(kit));
        Assert.Equal(1, kit.Core.WatchCount);
    }

    [Fact]
    public void R14_who_missed_nothing_is_told_so_when_history_is_given_up()
    {
        var kit = Alive(2, log: 4, committed: 4);
        kit.Core.Watch(kit.Now, Ann, Watch);
        kit.Core.Effects.Clear();
        var compact = WriteRequestCodec.Create(1, 9, 0, [], command: new Compact(kit.Core.State.Revision));
        kit.Receive(1, new Append(E(1), new Batch(E(1), U(5), [compact]), U(4)));
        kit.DiskCatchesUp();
        var told = Assert.Single(Commit(kit, 5));
        Assert.Equal((0, WatchStatus.Done, kit.Core.State.Compacted), (told.Id, told.Status, told.Revision));
    }

    [Fact]
    public void R14_an_id_that_is_used_again_means_the_last_watch()
    {
        var kit = Waiting();
        kit.Core.CancelWatch(Ann, Watch.Id);
        kit.Core.Watch(kit.Now, Ann, Watch with { Range = KeyRange.Prefix("other") });
        Assert.Single(Commit(kit));
        Assert.Equal(1, kit.Core.WatchCount);
        kit.Receive(1, Append(1, 5, 5, committed: 4));
        kit.DiskCatchesUp();
        Assert.DoesNotContain(kit.Receive(1, new Commit(E(1), U(5))), e => e is Effect.AnswerWatch);
    }
}
