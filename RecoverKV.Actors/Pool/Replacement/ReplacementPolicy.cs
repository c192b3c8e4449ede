using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Pool;

/// <summary>What the controller should do about an unreachable member.</summary>
/// <param name="Request">The change, conditional on the view; null if none is possible.</param>
/// <param name="Reason">Why, for the log.</param>
internal sealed record ReplacementStep(MembershipRequest? Request, string Reason);

/// <summary>
/// Decides when a spare replaces a member. A member that still responds to the sequencer or the pool is never replaced,
/// and a new sequencer restarts the timer. A spare that fails is removed after the same time, and the next one is used.
/// It has no clock and does no I/O.
/// </summary>
/// <param name="after">The value of <c>auto-replace-after</c>.</param>
internal sealed class ReplacementPolicy(TimeSpan after)
{
    private readonly Absences _absences = new();

    // Only these are cancelled when the member returns, because an operator may replace a healthy member.
    private readonly HashSet<(string Spare, string Member)> _started = [];

    /// <summary>The nodes of a view that may be down. An in-sync member never is.</summary>
    public static IEnumerable<NodeAddress> Suspects(ClusterView view) =>
        view.Nodes.Where(node => !node.InSync).Concat(view.Learners.Where(node => node.Replaces is not null));

    /// <summary>The next step, or null if nothing is due.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="view">The view of a sequencer that is in service.</param>
    /// <param name="pool">The pool, which supplies the zones.</param>
    /// <param name="running">The suspects that are known to run.</param>
    /// <param name="spares">The spares that are known to run and to have no view.</param>
    public ReplacementStep? Decide(
        TimeSpan now, ClusterView view, IReadOnlyList<PoolMember> pool, IReadOnlySet<string> running,
        IReadOnlyList<PoolMember> spares)
    {
        _absences.Observe(now, Suspects(view).Select(node => node.Node).Where(node => !running.Contains(node)));
        _started.RemoveWhere(s => !view.Learners.Any(learner => (learner.Node, learner.Replaces) == s));
        var cancel = view.Learners
            .Select(learner => Cancel(view, learner, running, SparesFor(view, learner.Replaces, spares).Any()))
            .FirstOrDefault(s => s is not null);
        if (cancel is not null) return cancel;
        ReplacementStep? delay = null;
        foreach (var member in view.Nodes)
        {
            var step = Replace(view, member, pool, SparesFor(view, member.Node, spares));
            if (step?.Request is not null) return step;
            delay ??= step;
        }

        return delay;
    }

    /// <summary>This node is not the sequencer, so it does not know which members are absent.</summary>
    public void Pause() => _absences.Observe(default, []);

    // A spare at the address of a member can replace only that member.
    private static IEnumerable<PoolMember> SparesFor(
        ClusterView view, string? member, IEnumerable<PoolMember> spares) =>
        spares.Where(spare =>
            !view.AllNodes.Any(node => node.Node == spare.Node || (node.Node != member && IsAt(spare, node))));

    private static bool IsAt(PoolMember spare, NodeAddress node) =>
        node.Endpoint.Equals(spare.Address, StringComparison.OrdinalIgnoreCase);

    private ReplacementStep? Cancel(
        ClusterView view, NodeAddress learner, IReadOnlySet<string> running, bool hasOtherSpare)
    {
        if (learner.Replaces is not { } member) return null;
        var isOwn = _started.Contains((learner.Node, member));
        var isBack = running.Contains(member) || view.Nodes.Any(node => node.Node == member && node.InSync);
        var reason = isOwn && isBack ? $"{member} is back"
            : _absences.Lasts(learner.Node, after) && (isOwn || hasOtherSpare && _absences.Lasts(member, after))
                ? $"{learner.Node} is unreachable"
            : null;
        return reason is null ? null : new ReplacementStep(
            Request(MembershipAction.Remove, view) with { Node = learner.Node },
            $"Cancelling the replacement of {member} by {learner.Node}: {reason}");
    }

    private ReplacementStep? Replace(
        ClusterView view, NodeAddress member, IReadOnlyList<PoolMember> pool, IEnumerable<PoolMember> spares)
    {
        if (!_absences.Lasts(member.Node, after) || view.Learners.Any(node => node.Replaces == member.Node))
            return null;
        var problem = $"{member.Node} has been unreachable for longer than recoverkv.auto-replace-after";
        var zone = pool.FirstOrDefault(node => node.Node == member.Node)?.Zone;
        var spare = spares.OrderByDescending(s => IsAt(s, member)).ThenByDescending(s => s.Zone == zone)
            .ThenBy(s => s.Node, StringComparer.Ordinal).FirstOrDefault();
        if (spare is null) return new ReplacementStep(null, $"{problem}, but the pool has no spare");
        _started.Add((spare.Node, member.Node));
        var request = Request(MembershipAction.Replace, view) with
        {
            Node = spare.Node,
            Address = spare.Address,
            Replaces = member.Node,
        };
        return new ReplacementStep(request, $"{problem}; replacing it by {spare.Node}@{spare.Address}");
    }

    private static MembershipRequest Request(MembershipAction action, ClusterView view) =>
        new(0, action) { Version = view.MembershipVersion, Cluster = view.Cluster };
}
