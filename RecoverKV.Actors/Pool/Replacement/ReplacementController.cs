using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Logs;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Pool;

/// <summary>
/// Carries out the <see cref="ReplacementPolicy"/> on the sequencer's node. Gossip only suggests: a member counts as
/// down when it also fails a probe, and a spare must answer one. Each change is conditional on the view that it was
/// decided in, so a second controller is refused like any concurrent request. Used by one task.
/// </summary>
internal sealed class ReplacementController(
    TimeSpan after, GatewayLink gateway, Contacts contacts, Action<LoggedEvent> log)
{
    private readonly ReplacementPolicy _policy = new(after);
    private readonly RepeatedProblem _problems = new(LogEvents.ReplacementDelayed, log);

    /// <summary>Does what is due.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="view">The replica's view if this node is the sequencer; otherwise null.</param>
    /// <param name="pool">The pool.</param>
    /// <param name="stop">Ends all waits.</param>
    public async Task StepAsync(TimeSpan now, ClusterView? view, IReadOnlyList<PoolMember> pool, CancellationToken stop)
    {
        if (view is null || !ReplacementPolicy.Suspects(view).Any())
        {
            _policy.Pause();
            return;
        }

        var (running, spares) = await SurveyAsync(view, pool, stop).ConfigureAwait(false);
        // The probes took their time, and only a sequencer that is in service answers this.
        var list = await gateway.SendAsync(new MembershipRequest(0, MembershipAction.List), stop).ConfigureAwait(false);
        if (list is not { Status: MembershipStatus.Done, View: { } current } || current.Epoch != view.Epoch) return;
        if (_policy.Decide(now, current, pool, running, spares) is not var (request, reason)) return;
        if (request is null)
        {
            _problems.Report(reason);
            return;
        }

        var reply = await gateway.SendAsync(request, stop).ConfigureAwait(false);
        var isStart = request.Action == MembershipAction.Replace;
        if (reply?.Status == MembershipStatus.Done)
            log(new LoggedEvent(isStart ? LogEvents.ReplacementStarted : LogEvents.ReplacementCancelled, reason));
        else if (reply is { Status: not (MembershipStatus.Conflict or MembershipStatus.NotSequencer) })
            _problems.Report($"{reason}. The change was not made: {reply.Reason}");
    }

    private async Task<(HashSet<string> Running, List<PoolMember> Spares)> SurveyAsync(
        ClusterView view, IReadOnlyList<PoolMember> pool, CancellationToken stop)
    {
        var running = pool.Where(member => member.IsReachable).Select(member => member.Node).ToHashSet();
        var silent = ReplacementPolicy.Suspects(view).Where(node => !running.Contains(node.Node)).ToList();
        if (silent.Count == 0) return (running, []);
        var offered = pool.Where(member => member is { IsSpare: true, IsReachable: true }).ToList();
        var found = await contacts.ProbeAsync(
            silent.Select(node => new ContactPoint(node.Host, node.Port))
                .Concat(offered.Select(spare => ContactPoint.TryParse(spare.Address)).OfType<ContactPoint>()),
            stop).ConfigureAwait(false);
        var waiting = found.Nodes.Where(node => node.Standing == NodeStanding.Waiting).Select(n => n.Member).ToList();
        // A spare that another cluster has taken is as good as down.
        var ours = found.Nodes.Where(node => node.Cluster == view.Cluster).Select(node => node.Member);
        running.UnionWith(ours.Concat(waiting).Select(member => member.Node.Name));
        return (running, offered.FindAll(s => waiting.Exists(m => (m.Node.Name, m.Endpoint) == (s.Node, s.Address))));
    }
}
