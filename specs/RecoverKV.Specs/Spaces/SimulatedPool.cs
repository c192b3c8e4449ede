using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Specs.Spaces;

/// <summary>Nodes in three zones, and spaces that are only their member lists. Each round runs the reconciler, lets
/// every space with a quorum make its membership changes, and checks the invariants.</summary>
internal sealed class SimulatedPool
{
    public const long MiB = 1024 * 1024, Capacity = 16 * 1024 * MiB;

    private readonly Dictionary<Guid, ReplicaReport> _groups = [];

    public Catalogue Catalogue { get; private set; } = Catalogue.Empty;

    public HashSet<string> Dead { get; } = [];

    /// <summary>Nodes that run, but that the controller cannot reach.</summary>
    public HashSet<string> Slandered { get; } = [];

    public IEnumerable<SpaceRecord> Spaces => Catalogue.Spaces.Values;

    /// <summary>The members of a space. The first live one is its sequencer.</summary>
    public string[] MembersOf(SpaceRecord space) => _groups[space.Id].Members;

    public void AddNodes(int count) => Commit(
        Enumerable.Range(Catalogue.Nodes.Count, count).Select(i => new NodeRecord($"n{i}", $"n{i}:1", $"z{i % 3}")));

    /// <summary>Places spaces of 16 to 112 MiB with one plan, which moves them off their first nodes.</summary>
    public void AddSpaces(int count)
    {
        string[] first = ["n0", "n1", "n2"];
        Commit(Enumerable.Range(0, count).Select(
            i => new SpaceRecord(Guid.NewGuid(), $"s{i}", SpacePhase.Open, (1 + i % 7) * 16 * MiB, first)));
        var placement = new Placement(Survey());
        placement.Rebalance();
        Commit(placement.Changed.Select(space => space with { Nodes = space.Target, Planned = null }));
        foreach (var space in Spaces) SetMembers(space, space.Nodes);
    }

    public List<SpaceMove> Run(PoolCommand command)
    {
        var plan = Plans.Of(Survey(), command);
        Commit(plan.Changes);
        foreach (var space in Spaces.Where(space => space.Phase == SpacePhase.Founding))
        {
            SetMembers(space, space.Nodes);
            Commit([space with { Phase = SpacePhase.Open }]);
        }

        return plan.Placement.Moves;
    }

    public PoolSurvey Survey()
    {
        var reports = _groups.Values.Where(group => HasQuorum(group.Members))
            .Select(group =>
                group.Members.Any(Dead.Contains) ? group with { InSync = [.. group.Members.Except(Dead)] } : group)
            .ToLookup(group => group.InSync[0]);
        return new PoolSurvey(Catalogue,
        [
            .. Catalogue.Nodes.Values.Select(node => Dead.Contains(node.Name) || Slandered.Contains(node.Name)
                ? new SurveyedNode(node, true, null, "down", TimeSpan.FromHours(1))
                : new SurveyedNode(
                    node, true, new(Catalogue.Version, node.Zone, Capacity, 0, [], [.. reports[node.Name]])
                    {
                        Free = new(Capacity, long.MaxValue, long.MaxValue),
                    })),
        ]);
    }

    public void Settle(TimeSpan? replaceAfter = null)
    {
        for (var round = 0; Reconciler.Decide(Survey(), replaceAfter) is [_, ..] changes; round++)
        {
            Assert.True(round < 1000, "the pool does not settle");
            Commit(changes);
            var moving = changes.FindAll(space => space.Nodes.Except(MembersOf(space)).Any());
            Assert.InRange(moving.Count, 0, Reconciler.MaxMoves);
            if (moving.Count == Reconciler.MaxMoves && round == 0)
                Assert.Empty(Reconciler.Decide(Survey(), replaceAfter));
            foreach (var space in changes)
            {
                for (var steps = 0; Step(space); steps++) Assert.True(steps < 20, $"{space.Name} does not arrive");
            }
        }

        Assert.All(Survey().DescribeNodes(), node => Assert.InRange(node.ReservedBytes, 0, Capacity));
    }

    /// <summary>Makes one membership change towards a wish, which may be an old one.</summary>
    public bool Step(SpaceRecord wish)
    {
        var members = MembersOf(wish);
        var view = new ClusterView(
            0, 1, members[0], [.. members.Select(node => new NodeAddress(node, node, 1, !Dead.Contains(node)))], 1, 1);
        if (Reconciler.NextChange(Catalogue, wish, view) is not { } change) return false;
        SetMembers(wish, change.Action == MembershipAction.Remove
            ? [.. members.Except([change.Node])]
            : [.. members.Except([change.Replaces]), change.Node]);
        Assert.True(
            HasQuorum(MembersOf(wish)) && MembersOf(wish).Length >= Math.Min(members.Length, wish.Nodes.Length));
        return true;
    }

    public void SetMembers(SpaceRecord space, string[] members) => _groups[space.Id] =
        new ReplicaReport(space.Id) { Leads = true, IsServing = true, Members = members, InSync = members };

    private bool HasQuorum(string[] members) => 2 * members.Count(Dead.Contains) < members.Length;

    private void Commit(IEnumerable<CatalogueRecord> records) =>
        Catalogue = Catalogue.With(Catalogue.Next(Guid.AllBitsSet, records));
}
