using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Pool;

/// <summary>
/// Completes etcd's <c>MemberAdd</c>, which reserves an address but names no node. A new node with <c>join</c> claims
/// the address itself. A removed node, a spare and a node without contacts never ask, so the sequencer's node probes
/// the address and adds the node that it finds there. Used by one task.
/// </summary>
internal sealed class ReservedAddresses(GatewayLink gateway, Contacts contacts, Action<LoggedEvent> log)
{
    // Longer than the pause of a Joiner, which goes first because it checks its settings and may be an observer.
    private static readonly TimeSpan JoinerHeadStart = TimeSpan.FromSeconds(5);

    private readonly Absences _unclaimed = new();
    private readonly RepeatedProblem _problems = new(LogEvents.ReservationDelayed, log);

    /// <summary>Adds at most one node.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="view">The replica's view if this node is the sequencer; otherwise null.</param>
    /// <param name="stop">Ends all waits.</param>
    public async Task StepAsync(TimeSpan now, ClusterView? view, CancellationToken stop)
    {
        var reserved = view?.Learners.Where(node => node.IsUnnamed).ToList() ?? [];
        var found = reserved.Count == 0 ? [] : (await contacts
            .ProbeAsync(reserved.Select(node => new ContactPoint(node.Host, node.Port)), stop)
            .ConfigureAwait(false)).Nodes;
        _unclaimed.Observe(now, found.Select(node => node.Member.Endpoint));
        foreach (var node in found)
        {
            var isWaiting = node.Standing == NodeStanding.Waiting;
            if (isWaiting && !_unclaimed.Lasts(node.Member.Endpoint, JoinerHeadStart)) continue;
            var problem = !isWaiting && node.Cluster != view!.Cluster ? "its data directory belongs to another cluster"
                : !reserved.Exists(entry => node.Member.IsAt(entry.Host, entry.Port))
                    ? "the reserved address is not spelled like its own; correct it with `etcdctl member update`"
                : await AddAsync(node, view!, stop).ConfigureAwait(false);
            if (problem is null) return;
            _problems.Report($"Cannot add {node.Member}, which runs at a reserved address: {problem}");
        }
    }

    /// <summary>Returns why the cluster refused; null if it did not, or if the next step has to try again.</summary>
    private async Task<string?> AddAsync(NodeIdentity node, ClusterView view, CancellationToken stop)
    {
        var add = new MembershipRequest(0, MembershipAction.Add)
        {
            Node = node.Member.Node.Name,
            Address = node.Member.Endpoint,
            Version = view.MembershipVersion,
            Cluster = view.Cluster,
        };
        var reply = await gateway.SendAsync(add, stop).ConfigureAwait(false);
        return reply is { Status: MembershipStatus.InUse or MembershipStatus.Invalid } ? reply.Reason : null;
    }
}
