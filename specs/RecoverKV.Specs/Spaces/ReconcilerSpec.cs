using RecoverKV.Client;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Specs.Spaces;

public sealed class ReconcilerSpec
{
    private static readonly TimeSpan Soon = TimeSpan.FromMinutes(1);

    private readonly SimulatedPool _pool = new();

    [Fact]
    public void A_space_needs_the_node_that_it_is_moving_to_as_well_as_the_one_that_it_is_on()
    {
        var pool = new SimulatedPool();
        pool.AddNodes(3);
        pool.Run(new PoolCommand.Create("a", new(new SpaceOptions { Replicas = 1 })));
        pool.Run(new PoolCommand.Move("a", "n0", "n1"));

        Assert.Equal(
            ["n0", "n1"],
            pool.Catalogue.Nodes.Keys.Order().Where(node => Impact.OfRemoving(pool.Survey(), [node], []) is [_]));
    }

    [Fact]
    public void A_pool_of_100_nodes_and_5000_spaces_is_rebalanced_drained_and_repaired()
    {
        _pool.AddNodes(99);
        _pool.AddSpaces(5000);
        _pool.AddNodes(1);

        Assert.InRange(_pool.Run(new PoolCommand.Rebalance()).Count, 50, 400);
        _pool.Settle();
        var loads = _pool.Survey().DescribeNodes().ConvertAll(node => node.ReservedBytes);
        Assert.InRange((double)loads.Max() / loads.Min(), 1, 1.1);

        _pool.Run(new PoolCommand.Drain("n7"));
        _pool.Dead.Add("n50");
        _pool.Settle(Soon);

        Assert.DoesNotContain(_pool.Spaces.SelectMany(_pool.MembersOf), node => node is "n7" or "n50");
        AssertSpread();
    }

    [Fact]
    public void New_spaces_are_spread_with_their_sequencers_until_the_memory_is_reserved()
    {
        _pool.AddNodes(6);

        for (var i = 0; i < 30; i++) Create($"s{i}");

        Assert.All(_pool.Survey().DescribeNodes(), node => Assert.Equal((15, 5), (node.Replicas, node.Sequencers)));
        AssertSpread();
        Assert.Equal(SpaceError.NoCapacity, Assert.Throws<SpaceException>(() => Create("more")).Reason);
        Assert.Empty(_pool.Run(new PoolCommand.Rebalance()));
    }

    [Fact]
    public void Sequencers_on_one_node_are_handed_over_until_they_are_even()
    {
        _pool.AddNodes(3);
        _pool.AddSpaces(30);

        while (Reconciler.Handovers(_pool.Survey(), _ => true) is [_, ..] moves)
        {
            foreach (var (space, to) in moves.Select(move => (_pool.Catalogue.Spaces[move.Space], move.To)))
                _pool.SetMembers(space, [.. space.Nodes.OrderBy(node => node != to)]);
        }

        Assert.Equal([10, 10, 10], _pool.Survey().DescribeNodes().Select(node => node.Sequencers));
    }

    [Fact]
    public void Nothing_moves_for_wrong_gossip_without_the_setting_or_without_a_quorum()
    {
        _pool.AddNodes(6);
        var nodes = Create("a").Nodes;

        _pool.Slandered.Add(nodes[2]);
        Assert.Empty(Reconciler.Decide(_pool.Survey(), Soon));
        _pool.Dead.Add(nodes[2]);
        Assert.Empty(Reconciler.Decide(_pool.Survey(), null));
        Assert.Single(Reconciler.Decide(_pool.Survey(), Soon));
        _pool.Dead.Add(nodes[1]);
        Assert.Empty(Reconciler.Decide(_pool.Survey(), Soon));
    }

    [Fact]
    public void Two_reconcilers_with_different_wishes_never_shrink_a_space_and_the_last_one_wins()
    {
        _pool.AddNodes(6);
        var (old, random) = (Create("a"), new Random(1));
        var wish = old with { Nodes = [.. _pool.Catalogue.Nodes.Keys.Except(old.Nodes)] };

        for (var i = 0; i < 200; i++) _pool.Step(random.Next(2) == 0 ? old : wish);
        for (var i = 0; i < 7; i++) _pool.Step(wish);

        Assert.Equal(wish.Nodes.Order(), _pool.MembersOf(wish).Order());
    }

    [Fact]
    public void A_catalogue_takes_no_old_foreign_or_incomplete_changes()
    {
        _pool.AddNodes(3);
        Create("a");
        var old = _pool.Catalogue;
        _pool.Run(new PoolCommand.Delete("a"));
        var (again, now) = (Create("a"), _pool.Catalogue);

        Assert.Same(now, now.With(old.After(0)));
        Assert.Same(old, old.With(now.After(old.Version + 1)));
        Assert.Same(old, old.With(now.After(0) with { Pool = Guid.NewGuid() }));
        Assert.Equal([again], old.With(now.After(old.Version)).Spaces.Values);
    }

    private SpaceRecord Create(string name)
    {
        _pool.Run(new PoolCommand.Create(name));
        return _pool.Catalogue.Spaces[name];
    }

    private void AssertSpread() => Assert.All(_pool.Spaces, space => Assert.Equal(
        ["z0", "z1", "z2"], _pool.MembersOf(space).Select(node => _pool.Catalogue.Nodes[node].Zone).Order()));
}
