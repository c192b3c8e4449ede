using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Pool;

/// <summary>
/// Decides which unreachable nodes the anchor takes out of the pool, where they would keep restarted nodes from joining
/// again. It follows the view: a side of a partition that has no sequencer downs nobody.
/// </summary>
internal sealed class DowningPolicy
{
    /// <summary>How long a node that is not in-sync may be unreachable.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <summary>The same for an in-sync member. The view shows that it runs, so only its place in the pool can be
    /// stale, as after a rollback to a release without the pool.</summary>
    public static readonly TimeSpan InSyncTimeout = TimeSpan.FromSeconds(30);

    private readonly Absences _absences = new();

    /// <summary>The nodes to down now.</summary>
    public List<PoolMember> Decide(TimeSpan now, string self, ClusterView view, IReadOnlyList<PoolMember> pool)
    {
        var unreachable = view.Sequencer is null ? [] : pool.Where(m => !m.IsReachable && m.Node != self).ToList();
        _absences.Observe(now, unreachable.Select(member => member.Address));
        return unreachable.FindAll(member => _absences.Lasts(
            member.Address, view.Nodes.Any(n => Runs(n, member)) ? InSyncTimeout : Timeout));

        // The entry of a member's old address must not hold the pool up.
        static bool Runs(NodeAddress node, PoolMember member) => node.InSync && node.Node == member.Node
            && node.Endpoint.Equals(member.Address, StringComparison.OrdinalIgnoreCase);
    }
}
