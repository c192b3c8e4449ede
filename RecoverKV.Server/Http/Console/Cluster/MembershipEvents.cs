using RecoverKV.Server.Monitoring;


namespace RecoverKV.Server.Http.WebConsole;

/// <summary>Finds the nodes that were added, promoted or removed between two samples, and the spares that came or
/// went.</summary>
internal sealed class MembershipEvents
{
    private Dictionary<string, string>? _before;
    private HashSet<string> _spares = [];

    /// <summary>The events that led to this sample.</summary>
    public List<ClusterEvent> Detect(double time, StatusOverview overview)
    {
        // Without a view, as while all nodes are down, nothing is known about the membership.
        if (overview.Nodes.All(node => node.Epoch == 0)) return [];
        var now = overview.Nodes.ToDictionary(node => node.Node, overview.RoleOf);
        var before = _before ?? now;
        _before = now;
        return
        [
            .. from node in now.Keys.Union(before.Keys)
               let text = Describe(before.GetValueOrDefault(node), now.GetValueOrDefault(node))
               where text is not null
               select new ClusterEvent(time, Tone.Info, $"{node} {text}"),
            .. DetectSpares(time, overview),
        ];
    }

    private List<ClusterEvent> DetectSpares(double time, StatusOverview overview)
    {
        if (overview.Pool.Count == 0) return [];
        var now = overview.Pool.Where(member => member.IsReachable && overview.RoleOf(member) == "spare")
            .Select(member => member.Node).ToHashSet();
        var before = _spares;
        _spares = now;
        return
        [
            .. now.Except(before).Select(node => new ClusterEvent(time, Tone.Info, $"{node} is waiting as a spare")),
            .. before.Except(now).Except(overview.Nodes.Select(node => node.Node))
                .Select(node => new ClusterEvent(time, Tone.Warning, $"The spare {node} is no longer reachable")),
        ];
    }

    private static string? Describe(string? before, string? now) => (before, now) switch
    {
        _ when before == now => null,
        ("learner" or "observer", "member") => "was promoted to a member",
        ("observer", "learner") => "is being promoted",
        (_, "member" or "learner") => $"was added as a {now}",
        (_, "observer") => "was added as an observer",
        ("member" or "learner" or "observer", _) => "was removed",
        _ => null,
    };
}
