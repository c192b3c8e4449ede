using RecoverKV.Client;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>What happens to each space without some nodes, judged by the spaces' own views. It has no state, clock or
/// I/O.</summary>
internal static class Impact
{
    private static readonly SpaceRecord Default = new(Guid.Empty, SpaceName.Default, SpacePhase.Open, 0, []);

    /// <summary>The spaces that need these nodes, including the default one.</summary>
    public static List<SpaceRisk> OfStopping(PoolSurvey survey, IReadOnlyCollection<string> nodes) =>
    [
        .. Risks(Copies(survey, []).Prepend(CopiesOf(survey, Default, null)), nodes, nodes)
            .UnionBy(HistoryRisks(survey, nodes), risk => risk.Space),
    ];

    /// <summary>The spaces that need nodes which leave for good. Those that were removed earlier count as gone, even if
    /// they still run. The default space makes its own check, with its smaller quorum.</summary>
    /// <param name="survey">The pool.</param>
    /// <param name="nodes">The nodes.</param>
    /// <param name="moved">The spaces whose planned moves count as done.</param>
    public static List<SpaceRisk> OfRemoving(
        PoolSurvey survey, IReadOnlyCollection<string> nodes, IEnumerable<SpaceRecord> moved) => Risks(
        Copies(survey, moved.DistinctBy(space => space.Id).ToDictionary(space => space.Id, space => space.Target)),
        nodes, [.. nodes, .. survey.Nodes.Values.Where(n => n.Record.Role == NodeRole.Outside).Select(n => n.Name)]);

    /// <summary>One line about the first few.</summary>
    public static string Describe(List<SpaceRisk> risks) => string.Join("; ", risks.Take(5).Select(risk => risk.Text))
        + (risks.Count > 5 ? $"; and {risks.Count - 5} more" : "");

    // Without a sequencer no replica serves, and any with data counts as a copy.
    private sealed record Group(string Space, string[] Members, string[] Copies, bool HasQuorum);

    private static List<SpaceRisk> Risks(
        IEnumerable<Group> groups, IReadOnlyCollection<string> nodes, IReadOnlyCollection<string> gone) =>
    [
        .. from space in groups
           where space.Members.Intersect(nodes).Any()
           let left = space.Copies.Except(gone).Count()
           where !space.HasQuorum || 2 * left <= space.Members.Length
           group new SpaceRisk(space.Space, space.Members.Length, left, space.HasQuorum) by space.Space into risks
           select risks.MinBy(risk => risk.Remaining),
    ];

    // A node that stops may lose its history files, and they may be the only ones.
    private static IEnumerable<SpaceRisk> HistoryRisks(PoolSurvey survey, IReadOnlyCollection<string> nodes) =>
        from space in survey.Catalogue.Spaces.Values.Prepend(Default)
        let copies = CopiesOf(survey, space, null)
        where copies.Members.Intersect(nodes).Any()
        let left = copies.Copies.Except(nodes).ToList()
        let reports = survey.ReportsOf(space)
        from node in left
        where reports.GetValueOrDefault(node) is { History.IsCopying: true }
        select new SpaceRisk(space.Name, copies.Members.Length, left.Count, copies.HasQuorum) { CopiesHistory = node };

    // A space that is moving needs both the members that it has and those that it is about to have.
    private static IEnumerable<Group> Copies(PoolSurvey survey, Dictionary<Guid, string[]> targets) =>
        survey.Catalogue.Spaces.Values
            .SelectMany<SpaceRecord, Group>(space => targets.TryGetValue(space.Id, out var target)
                ? [CopiesOf(survey, space, target)]
                : [CopiesOf(survey, space, null), CopiesOf(survey, space, space.Target)])
            .Concat(survey.Orphans.Select(o => new Group(o.Space.Name, o.Holders, o.Holders, HasQuorum: false)));

    private static Group CopiesOf(PoolSurvey survey, SpaceRecord space, string[]? target)
    {
        var reports = survey.ReportsOf(space);
        if (survey.LeaderOf(space)?.Report is not { } leader)
        {
            var newest = reports.Values.Where(report => report.Epoch > 0).MaxBy(report => report.Epoch);
            string[] all = newest?.Members is [_, ..] known ? known
                : space.Id == Guid.Empty ? [.. survey.Nodes.Keys]
                : [.. space.Nodes.Union(space.Leaving)];
            return new Group(space.Name, all, [.. all.Where(n => reports.GetValueOrDefault(n)?.Epoch > 0)], false);
        }

        var members = target ?? leader.Members;
        return new Group(space.Name, members, [.. members.Where(survey.Responds).Where(Serves)], HasQuorum: true);

        bool Serves(string node) =>
            !leader.Members.Contains(node) || reports.GetValueOrDefault(node) is { IsServing: true };
    }
}
