using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>Finds what is wrong with the nodes and spaces of a survey. It has no state, clock or I/O.</summary>
internal static class SurveyFaults
{
    /// <param name="survey">The pool.</param>
    /// <param name="spaces">Its <see cref="PoolSurvey.DescribeAll">spaces</see>.</param>
    public static List<PoolFault> Of(PoolSurvey survey, IReadOnlyList<SpaceInfo> spaces)
    {
        var hosts = spaces.SelectMany(space => space.Replicas).Select(replica => replica.Node).ToHashSet();
        return
        [
            .. survey.Nodes.Values.OrderBy(node => node.Name, StringComparer.Ordinal)
                .SelectMany(node => OfNode(node, hosts.Contains(node.Name))),
            .. spaces.SelectMany(OfSpace),
        ];
    }

    /// <summary>What anybody may know of them: neither the names nor the number of spaces, and no cause, which may
    /// name one.</summary>
    public static List<PoolFault> Anonymize(IEnumerable<PoolFault> faults) =>
    [
        .. faults.Select(fault => new PoolFault(fault.Kind, fault.IsOfNode ? fault.Name : "")).Distinct()
            .OrderByDescending(fault => fault.Kind).Take(ClientLimits.Nodes),
    ];

    private static IEnumerable<PoolFault> OfSpace(SpaceInfo space)
    {
        if (space.State == SpaceState.Creating) yield break;
        var own = space.Replicas.FirstOrDefault(replica => replica.IsSequencer)?.Problem;
        var cause = space.Replicas.Where(replica => replica.Problem is not null).OrderBy(replica => replica.IsServing)
            .Select(replica => $"{replica.Node}: {replica.Problem}").FirstOrDefault();
        var hasOtherProblem =
            cause is not null && space is { State: SpaceState.Ready, IsFull: false, IsArchiveBehind: false };
        if (space.IsOrphaned) yield return new(PoolFaultKind.SpaceOrphaned, space.Name, Orphan.AdviceOn(space));
        else if (space.State == SpaceState.Unavailable)
            yield return new(PoolFaultKind.SpaceUnavailable, space.Name, cause);
        else if (space.MissingReplicas > 0 || hasOtherProblem)
            yield return new(PoolFaultKind.SpaceDegraded, space.Name, cause);
        if (space.IsFull)
            yield return new(
                PoolFaultKind.SpaceFull, space.Name, own?.Replace("the store is full: ", "", StringComparison.Ordinal));
        if (space.IsArchiveBehind) yield return new(PoolFaultKind.ArchiveBehind, space.Name, own);
    }

    private static IEnumerable<PoolFault> OfNode(SurveyedNode node, bool hasReplicas)
    {
        if (node.Report is null && (hasReplicas || node is { TakesReplicas: true, Record.IsVacated: false }))
            yield return new(PoolFaultKind.NodeDown, node.Name);
        if (!hasReplicas) yield break;
        if (node.Report?.Free.Memory == 0) yield return new(PoolFaultKind.ShortOfMemory, node.Name);
        if (node.Report?.Free.Disk == 0) yield return new(PoolFaultKind.ShortOfDisk, node.Name);
    }
}
