using RecoverKV.Client;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>Handles <c>space move</c>, and <c>pool drain</c>, <c>undrain</c>, <c>vacate</c> and <c>rebalance</c>. They
/// only plan moves, which the <see cref="Reconciler"/> then starts.</summary>
internal sealed class ReplicaMoves(IPoolNode host, PoolController controller) : CommandHandler(host, controller)
{
    public async Task<PoolResult> RunAsync(PoolCommand command)
    {
        if (command is PoolCommand.Drain or PoolCommand.Undrain) await CheckUpgradedAsync();
        return await (command is PoolCommand.Vacate vacate ? VacateAsync(vacate) : ApplyAsync(command, Plan));
    }

    public static CommandPlan Plan(PoolSurvey survey, PoolCommand command)
    {
        var result = CommandPlan.Of(survey, command, plan => command switch
        {
            PoolCommand.Move move => Move(survey, move, plan.Placement),
            PoolCommand.Drain drain => Drain(survey, survey.RequireNode(drain.Node), plan.Placement),
            PoolCommand.Undrain undrain =>
                [survey.RequireNode(undrain.Node).Record with { IsDrained = false, IsVacated = false }],
            PoolCommand.Vacate vacate => Vacate(survey, vacate.Nodes, vacate.IsLasting, plan.Placement),
            PoolCommand.Rebalance => plan.Placement.Rebalance(),
            _ => throw new ArgumentOutOfRangeException(nameof(command)),
        });
        // A retry reports the move that an earlier sequencer has planned.
        if (command is PoolCommand.Move retry && survey.Catalogue.ChangedBy(retry.Token) is { } done)
            result.Placement.Moves.Add(new SpaceMove(retry.Space, retry.From, done.Target[^1]));
        return result;
    }

    private static IEnumerable<CatalogueRecord> Move(PoolSurvey survey, PoolCommand.Move command, Placement placement)
    {
        var space = NamedStore.Resolve(survey, command).Space.RequireOpen();
        var from = survey.RequireNode(command.From).Name;
        if (!space.Target.Contains(from))
            throw CommandChecks.Invalid(
                $"{space.Name} has no replica on {from}; its nodes are {string.Join(", ", space.Target)}");
        if (command.To is not null && survey.RequireNode(command.To) is var to)
        {
            if (space.Target.Contains(to.Name))
                throw CommandChecks.Invalid($"{space.Name} already has a replica on {to.Name}");
            if (!to.IsCandidate)
                throw new SpaceException(
                    SpaceError.Unavailable,
                    $"{to.Name} takes no replicas: {to.Problem ?? "it is drained, or is not a member or a spare"}");
            if (!placement.Fits(space, to.Name) && !placement.HasRoom(to.Name, placement.RepairOf(space, from)))
                throw new SpaceException(
                    SpaceError.NoCapacity,
                    $"{to.Name} has no room for {space.Name}, which needs {placement.Needs(space)}"
                    + Placement.QuotaHint(placement.LargestQuota(1, survey.Nodes.Keys.Except([to.Name])))
                    + $"; {placement.Advice}");
        }

        return placement.TryMove(space, from, command.To) ? placement.Changed : throw NoNodeFor(space, placement);
    }

    private static List<CatalogueRecord> Drain(PoolSurvey survey, SurveyedNode node, Placement placement)
    {
        placement.Exclude(node.Name);
        foreach (var space in survey.Catalogue.Spaces.Values.OrderByDescending(space => space.Quota))
        {
            if (space.Target.Contains(node.Name) && !placement.TryMove(space.RequireOpen(), node.Name))
                throw NoNodeFor(space, placement);
        }

        return [node.Record with { IsDrained = true }, .. placement.Changed];
    }

    private Task<PoolResult> VacateAsync(PoolCommand.Vacate command) => ApplyAsync(command, Plan, (result, after) =>
    {
        var kept = string.Join(", ", after.Kept.Where(store => store.Holders.Intersect(command.Nodes).Any())
            .Select(store => store.Space.Name).Distinct().Take(20));
        var warning = $"deleted data does not move, so an undo may need these nodes: {kept}";
        return kept.Length == 0 ? result : result with { Warnings = [.. result.Warnings!, warning] };
    }, until: found => MoveOff(found, command.Nodes, new Placement(found)) is []);

    private static List<CatalogueRecord> Vacate(PoolSurvey survey, string[] nodes, bool isLasting, Placement placement)
    {
        if (MoveOff(survey, nodes, placement) is [_, ..] risks)
            throw new SpaceException(
                SpaceError.NoCapacity,
                $"the replicas of key spaces cannot move off {string.Join(", ", nodes)}: {Impact.Describe(risks)}. "
                + "Add a node, or use `recoverkv space set --replicas`; rescue or delete a space without a quorum");
        // A first catalogue needs all nodes, as for the first space.
        var isRecorded = isLasting && (survey.Catalogue.Version > 0 || survey.Nodes.Keys.All(survey.Responds));
        var vacated = nodes.Distinct().Select(node => survey.Nodes[node].Record with { IsVacated = true });
        return [.. isRecorded ? vacated : [], .. placement.Changed];
    }

    // Returns the spaces that would still need the nodes. A replica that cannot move may stay, if its space has a
    // quorum without it.
    private static List<SpaceRisk> MoveOff(PoolSurvey survey, string[] nodes, Placement placement)
    {
        placement.Exclude(survey.RequireNodes(nodes));
        var movable = survey.Catalogue.Spaces.Values
            .Where(space => space.Phase == SpacePhase.Open && survey.LeaderOf(space) is not null).ToList();
        foreach (var space in movable.OrderBy(space => (space.Target.Length, -space.Quota)))
        {
            foreach (var node in space.Target.Intersect(nodes)) placement.TryMove(space, node);
        }

        return Impact.OfRemoving(survey, nodes, placement.Changed.Concat(movable));
    }

    private static SpaceException NoNodeFor(SpaceRecord space, Placement placement) => new(
        SpaceError.NoCapacity,
        $"no other node can take a replica of {space.Name}, which needs {placement.Needs(space)}; add a node to the "
        + $"pool{Placement.QuotaHint(placement.LargestQuota(1, space.Target))}"
        + (placement.AtLimit.Length + placement.Short.Count > 0 ? $"; {placement.Advice}" : ""));
}
