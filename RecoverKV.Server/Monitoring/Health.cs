using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Monitoring;

/// <summary>From the best to the worst.</summary>
internal enum HealthLevel
{
    Healthy,

    /// <summary>Nothing is known to be wrong, but something could not be checked.</summary>
    Unknown,
    Degraded,
    Full,

    /// <summary>Another key space than the one that was asked serves no client.</summary>
    Impaired,
    Starting,
    Unavailable,
}

/// <summary>The verdict of <c>status</c>, <c>pool list</c> and the console. For the default space it covers the whole
/// pool, and for another space only that one. No exit code or probe depends on it.</summary>
/// <param name="Level">That of the worst reason.</param>
/// <param name="Reasons">What is wrong or was not checked, the worst first.</param>
internal sealed record Health(HealthLevel Level, IReadOnlyList<string> Reasons)
{
    private const int MaxSpacesOfKind = 3;

    public string Verdict => Level.ToString().ToLowerInvariant();

    /// <param name="overview">The nodes of the space that was asked.</param>
    /// <param name="list">The pool's list, if the caller may read it. It adds the names of spaces.</param>
    public static Health Of(StatusOverview overview, PoolResult? list = null)
    {
        var reasons = OfCluster(overview).Concat(OfPool(overview, list)).Distinct()
            .OrderByDescending(reason => reason.Level).ToList();
        return new Health(
            reasons is [var worst, ..] ? worst.Level : HealthLevel.Healthy,
            reasons.ConvertAll(reason => Printable.Line(reason.Text)));
    }

    /// <summary>The lines that end the output of a command.</summary>
    public string ToText() =>
        $"\nhealth: {Verdict}\n" + string.Concat(Reasons.Select(reason => TextTable.Wrap($"- {reason}")));

    private static IEnumerable<Reason> OfCluster(StatusOverview overview)
    {
        var members = overview.Nodes.Where(node => overview.StandingOf(node) == NodeStanding.Member).ToList();
        if (overview.Nodes.Count > 0 && members.Count == 0)
            return [Unchecked("the cluster, because this node is not a member")];
        if (members.TrueForAll(node => overview.StateOf(node) is NodeState.Starting or NodeState.Pending))
            return [new(HealthLevel.Starting, "no member has finished its start")];
        var absent = overview.Nodes.Select(node => Absence(node, overview)).OfType<Reason>().ToList();
        if (overview.IsStalled) return [new(HealthLevel.Unavailable, "the cluster takes no writes"), .. absent];
        // The others would only repeat that they cannot reach an absent node.
        var troubles = members.Where(node => node.IsServing).Select(node => node switch
        {
            { Figures.IsFull: true } => new Reason(HealthLevel.Full, $"{node.Node} cannot store more data"),
            { Reason: [_, ..] text } when absent is [] => new Reason(HealthLevel.Degraded, $"{node.Node}: {text}"),
            _ => null,
        });
        return [.. absent, .. troubles.Append(OfArchive(overview)).OfType<Reason>()];
    }

    private static Reason? Absence(NodeStatus node, StatusOverview overview) => overview.StateOf(node) switch
    {
        NodeState.Dead or NodeState.Pending => Describe(new PoolFault(PoolFaultKind.NodeDown, node.Node)),
        NodeState.Zombie or NodeState.Starting => new(HealthLevel.Degraded, $"{node.Node} is not serving"),
        NodeState.Ready when !overview.IsStalled => new(HealthLevel.Degraded, $"{node.Node} is not serving"),
        _ => null,
    };

    private static Reason? OfArchive(StatusOverview overview) =>
        overview.Nodes.Any(node => node.Figures?.Archive is not null)
        && overview.Nodes.FirstOrDefault(overview.IsSequencer) is
        { Figures.Archive: null or { Problem: not null } or { Age.TotalMinutes: >= 1 } } sequencer
            ? new(HealthLevel.Degraded, $"the archive is failing or behind on {sequencer.Node}")
            : null;

    private static IEnumerable<Reason> OfPool(StatusOverview overview, PoolResult? list)
    {
        var surveyed = list?.Faults ?? overview.PoolFaults;
        if (surveyed is null && overview.Nodes.Any(node => node.Figures is { HasSpaces: true }))
            yield return Unchecked("the other key spaces, because no node has a recent survey of the pool");
        var faults = surveyed ?? overview.Pool
            .Where(node => !node.IsReachable && overview.RoleOf(node) == "spare")
            .Select(node => new PoolFault(PoolFaultKind.NodeDown, node.Node));
        foreach (var kind in faults.GroupBy(fault => fault.Kind).OrderBy(kind => kind.Key))
        {
            var shown = kind.Where((fault, i) => fault.IsOfNode || i < MaxSpacesOfKind).Select(Describe).ToList();
            foreach (var reason in shown) yield return reason;
            if (kind.Count() - shown.Count is > 0 and var more)
                yield return shown[0] with { Text = $"and {more} more {Condition(kind.Key).Text}" };
        }
    }

    private static Reason Describe(PoolFault fault)
    {
        var (level, condition) = Condition(fault.Kind);
        var subject = fault.IsOfNode ? fault.Name
            : fault.Name.Length > 0 ? $"key space {fault.Name}"
            : "at least one key space";
        return new Reason(level, $"{subject} is {condition}" + (fault.Cause is { } cause ? $": {cause}" : ""));
    }

    private static Reason Condition(PoolFaultKind kind) => kind switch
    {
        PoolFaultKind.NodeDown => new(HealthLevel.Degraded, "down"),
        PoolFaultKind.ShortOfMemory => new(HealthLevel.Full, "short of memory, so its key spaces cannot grow"),
        PoolFaultKind.ShortOfDisk => new(HealthLevel.Full, "short of disk space, so its key spaces cannot grow"),
        PoolFaultKind.SpaceUnavailable => new(HealthLevel.Impaired, "unavailable"),
        PoolFaultKind.SpaceOrphaned => new(HealthLevel.Impaired, "orphaned"),
        PoolFaultKind.SpaceFull => new(HealthLevel.Full, "full"),
        PoolFaultKind.SpaceDegraded => new(HealthLevel.Degraded, "degraded"),
        PoolFaultKind.ArchiveBehind => new(HealthLevel.Degraded, "behind with the archive"),
        _ => new(HealthLevel.Degraded, "in a state that this release does not know"),
    };

    private static Reason Unchecked(string what) => new(HealthLevel.Unknown, $"not checked: {what}");

    private sealed record Reason(HealthLevel Level, string Text);
}
