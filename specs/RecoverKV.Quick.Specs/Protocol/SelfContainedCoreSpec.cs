using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using static RecoverKV.Specs.Protocol.Given;
using static RecoverKV.Specs.State.StateKit;

namespace RecoverKV.Specs.Protocol;

/// <summary>The mode of the public API, in which a core runs its own sequencer. Nodes do not use it.</summary>
public sealed class SelfContainedCoreSpec
{
    private readonly LinkedCores _cluster = new(3, change: o => o with { IsSelfContained = true, DeletesPerStep = 1 });

    [Fact]
    public void It_is_the_default() =>
        Assert.True(new ProtocolOptions { Self = Member(1), Nodes = [Node(1)], Run = 1, Seed = 0 }.IsSelfContained);

    [Fact]
    public void Writes_are_committed_before_and_after_a_failover()
    {
        _cluster.Put("before");
        _cluster.FailOver();
        _cluster.Put("after");
        Assert.True(_cluster.Finds(3, "before") && _cluster.Finds(3, "after"));
    }

    [Fact]
    public void Ticks_alone_complete_a_large_deletion()
    {
        var kit = _cluster[1];
        _cluster.Execute(Then([.. Enumerable.Range(0, 20).Select(key => APut($"bulk/{key}"))]));
        _cluster.Begin(Then(ADelete(KeyRange.Prefix("bulk/"))));
        _cluster.Until(() => kit.Core.IsPaused);
        kit.WaitFor(effect => effect is Effect.AnswerWrite);
        Assert.Equal(kit.Core.Committed, kit.Core.Applied);
    }
}
