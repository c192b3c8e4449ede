using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Pool;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Pool.Views;

namespace RecoverKV.Specs.Pool;

/// <summary>Which pool a node belongs in, and which nodes are downed or listed.</summary>
public sealed class PoolPoliciesSpec
{
    private static readonly PoolMember[] OnlyA =
        [Node("a"), Node("b", isReachable: false), Node("c", isReachable: false)];

    private static NodeIdentity Is(string name, bool leads = false, bool inPool = true) =>
        new(Member.Parse($"{name}@{name}:1")!, Cluster, NodeStanding.Member, leads, inPool);

    private static void AssertAllChoose(string? anchor, params NodeIdentity[] nodes) => Assert.All(
        nodes,
        self => Assert.Equal(anchor, Anchor.Choose(self, nodes.Except([self]), _ => false)?.Member.Node.Name));

    [Fact]
    public void Separate_pools_merge_into_that_of_the_sequencer() =>
        AssertAllChoose("c", Is("a"), Is("b"), Is("c", leads: true));

    [Fact]
    public void A_restarted_sequencer_joins_the_pool_that_exists() =>
        AssertAllChoose("b", Is("a", leads: true, inPool: false), Is("c"), Is("b"));

    [Fact]
    public void The_sequencer_founds_the_first_pool() =>
        AssertAllChoose("b", Is("a", inPool: false), Is("b", leads: true, inPool: false));

    [Fact]
    public void Spares_and_removed_nodes_are_no_anchors() => AssertAllChoose(
        null, Is("a") with { Standing = NodeStanding.Waiting }, Is("b") with { Standing = NodeStanding.Removed });

    [Fact]
    public void A_member_ignores_other_clusters_and_a_spare_stays_with_the_one_that_it_has()
    {
        var (ours, theirs) = (Is("z"), Is("a", leads: true) with { Cluster = Guid.NewGuid() });
        var spare = new NodeIdentity(Member.Parse("spare@spare:1")!);

        Assert.Equal(ours, Anchor.Choose(ours, [theirs], _ => false));
        Assert.Equal(ours, Anchor.Choose(spare, [theirs, ours], node => node == ours));
        Assert.Equal(theirs, Anchor.Choose(spare, [theirs, ours], _ => false));
    }

    [Fact]
    public void An_in_sync_member_is_downed_much_later_than_another_node()
    {
        var policy = new DowningPolicy();

        Assert.Empty(policy.Decide(At(0), "a", Of("ab"), OnlyA));
        Assert.Equal([OnlyA[2]], policy.Decide(DowningPolicy.Timeout, "a", Of("ab"), OnlyA));
        Assert.Equal(OnlyA[1..], policy.Decide(DowningPolicy.InSyncTimeout, "a", Of("ab"), OnlyA));
    }

    [Fact]
    public void A_side_without_a_sequencer_downs_nobody()
    {
        var (policy, view) = (new DowningPolicy(), Of("abc") with { Sequencer = null });

        Assert.Empty(policy.Decide(At(0), "a", view, OnlyA));
        Assert.Empty(policy.Decide(At(1000), "a", view, OnlyA));
    }

    [Fact]
    public void A_downed_member_stays_listed_with_its_zone_but_a_downed_spare_does_not()
    {
        var roll = new PoolRoll();
        roll.Update(Of("abc"), [Node("a"), Node("b"), Node("c", "east"), Node("spare", isSpare: true)]);

        Assert.Equal([Node("a"), Node("c", "east", isReachable: false)], roll.Update(Of("ab"), [Node("a")]));
    }

    [Fact]
    public void A_spare_lists_itself_as_one_until_it_has_a_view()
    {
        PoolMember[] pool = [Node("a", isSpare: true)];

        Assert.True(new PoolRoll().Update(Of("a") with { Epoch = 0 }, pool)[0].IsSpare);
        Assert.False(new PoolRoll().Update(Of("a"), pool)[0].IsSpare);
    }
}
