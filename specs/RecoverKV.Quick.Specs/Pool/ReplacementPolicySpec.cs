using RecoverKV.Actors.Pool;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Pool.Views;

namespace RecoverKV.Specs.Pool;

/// <summary>Member c of zone east is unreachable in the pool; it may be for ten seconds.</summary>
public sealed class ReplacementPolicySpec
{
    private static readonly PoolMember Far = Node("far", "west", isSpare: true), Near = Far with
    {
        Node = "near",
        Address = "near:1",
        Zone = "east",
    };

    private static readonly PoolMember[] Gossip = [Node("a"), Node("b"), Node("c", "east", isReachable: false)];
    private readonly ReplacementPolicy _policy = new(At(10));

    private ReplacementStep? Decide(double now, ClusterView view, string running = "", PoolMember[]? spares = null) =>
        _policy.Decide(At(now), view, Gossip, running.Split(' ').ToHashSet(), spares ?? [Far, Near]);

    private static MembershipRequest Conditional(MembershipAction action, string node) =>
        new(0, action) { Node = node, Version = 7, Cluster = Cluster };

    private static MembershipRequest ReplaceBy(string spare) =>
        Conditional(MembershipAction.Replace, spare) with { Address = $"{spare}:1", Replaces = "c" };

    private void StartReplacement()
    {
        Assert.Null(Decide(0, Of("ab")));
        Assert.Null(Decide(9.9, Of("ab")));
        Assert.Equal(ReplaceBy("near"), Decide(10, Of("ab"))?.Request);
    }

    [Fact]
    public void A_spare_of_the_same_zone_replaces_it_once()
    {
        StartReplacement();
        Assert.Null(Decide(100, Of("ab", ("near", "c")), running: "near"));
    }

    [Fact]
    public void A_spare_of_another_zone_is_better_than_none()
    {
        Decide(0, Of("ab"));
        Assert.Equal(ReplaceBy("far"), Decide(10, Of("ab"), spares: [Far])?.Request);
    }

    [Fact]
    public void A_spare_at_the_address_of_a_member_is_the_first_choice_for_it_and_replaces_no_other()
    {
        var successor = Far with { Address = "c:1" };
        var expected = ReplaceBy("far") with { Address = "c:1" };
        Decide(0, Of("a"));
        Assert.Equal(expected, Decide(10, Of("a"), spares: [successor])?.Request);
        Assert.Equal(expected, Decide(10, Of("ab"), spares: [Near, successor])?.Request);
    }

    [Fact]
    public void A_spare_whose_name_or_address_is_taken_does_not_count()
    {
        Decide(0, Of("ab"));
        var step = Decide(10, Of("ab", ("far", null)), spares: [Far, Near with { Address = "b:1" }])!;
        Assert.Null(step.Request);
        Assert.EndsWith("but the pool has no spare", step.Reason);
    }

    [Theory]
    [InlineData("abc", "")]
    [InlineData("ab", "c")]
    public void A_member_that_is_in_sync_or_runs_is_not_replaced_whatever_gossip_says(string inSync, string running)
    {
        Assert.Null(Decide(0, Of(inSync), running));
        Assert.Null(Decide(1000, Of(inSync), running));
    }

    [Fact]
    public void An_observer_that_is_down_is_neither_replaced_nor_removed()
    {
        var view = Of("abc") with { Learners = [new NodeAddress("o", "o", 1, false) { IsObserver = true }] };
        Assert.Null(Decide(0, view));
        Assert.Null(Decide(1000, view));
    }

    [Fact]
    public void The_time_starts_again_after_a_sign_of_life_and_after_a_time_without_leading()
    {
        Decide(0, Of("ab"));
        Decide(9, Of("ab"), running: "c");
        Assert.Null(Decide(10, Of("ab")));
        _policy.Pause();
        Assert.Null(Decide(20, Of("ab")));
        Assert.NotNull(Decide(30, Of("ab")));
    }

    [Theory]
    [InlineData("abc", "near")]
    [InlineData("ab", "c near")]
    public void A_member_that_is_back_keeps_its_place_also_outside_the_in_sync_set(string inSync, string running)
    {
        StartReplacement();
        Assert.Null(Decide(11, Of("ab", ("near", "c")), running: "near"));
        Assert.Equal(
            Conditional(MembershipAction.Remove, "near"), Decide(12, Of(inSync, ("near", "c")), running)?.Request);
    }

    [Fact]
    public void A_spare_that_dies_or_goes_to_another_cluster_is_removed_and_the_next_one_is_used()
    {
        StartReplacement();
        Assert.Null(Decide(11, Of("ab", ("near", "c")), spares: [Far]));
        Assert.Equal(
            Conditional(MembershipAction.Remove, "near"), Decide(21, Of("ab", ("near", "c")), spares: [Far])?.Request);
        Assert.Equal(ReplaceBy("far"), Decide(22, Of("ab"), spares: [Far])?.Request);
    }

    [Fact]
    public void An_operator_may_replace_a_healthy_member_by_a_node_that_starts_later()
    {
        Assert.Null(Decide(0, Of("abc", ("new", "c"))));
        Assert.Null(Decide(1000, Of("abc", ("new", "c"))));
    }

    [Fact]
    public void The_replacement_of_another_controller_is_left_alone_until_it_is_stuck_and_a_spare_is_free()
    {
        var view = Of("ab", ("near", "c"));
        Decide(0, view, running: "near");
        Assert.Null(Decide(100, view, running: "near"));
        Decide(101, view);
        Assert.Null(Decide(111, view, spares: []));
        Assert.Equal(Conditional(MembershipAction.Remove, "near"), Decide(112, view, spares: [Far])?.Request);
    }
}
