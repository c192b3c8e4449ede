using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Pool;

/// <summary>The pool as a node reports it. Akka.Cluster forgets a downed member, but a node of the view stays listed
/// as unreachable, because its zone decides which spare replaces it.</summary>
internal sealed class PoolRoll
{
    private readonly Dictionary<string, PoolMember> _seen = [];

    /// <summary>Returns the list, ordered by name.</summary>
    public IReadOnlyList<PoolMember> Update(ClusterView view, IReadOnlyList<PoolMember> pool)
    {
        // A spare has no epoch, and lists itself although it is not a member.
        var nodes = view.Epoch == 0 ? [] : view.Nodes.Concat(view.Learners).ToList();
        foreach (var member in pool) _seen[member.Node] = member;
        foreach (var name in _seen.Keys.Where(name => !nodes.Exists(n => n.Node == name)).ToList()) _seen.Remove(name);
        if (pool.Count == 0) return [];
        var missing = nodes.Where(node => !node.InSync && pool.All(member => member.Node != node.Node))
            .Select(node => _seen.GetValueOrDefault(node.Node)).OfType<PoolMember>()
            .Select(member => member with { IsReachable = false });
        return
        [
            .. pool.Concat(missing)
                .Select(member => member with { IsSpare = member.IsSpare && !nodes.Exists(n => n.Node == member.Node) })
                .OrderBy(member => member.Node, StringComparer.Ordinal).Take(ClientLimits.Nodes),
        ];
    }
}
