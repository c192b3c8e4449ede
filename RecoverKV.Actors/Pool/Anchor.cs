using RecoverKV.Actors.Network;

namespace RecoverKV.Actors.Pool;

/// <summary>
/// The node in whose pool all others belong: normally the sequencer. Nodes that reach each other choose the same
/// anchor, so separate pools merge into one.
/// </summary>
internal static class Anchor
{
    /// <summary>Chooses the anchor; null if a spare has found no cluster.</summary>
    /// <param name="self">This node.</param>
    /// <param name="others">The nodes that have answered a probe.</param>
    /// <param name="isInOwnPool">Whether one of them is in this node's pool. A spare that finds two clusters stays with
    /// the one that it has.</param>
    public static NodeIdentity? Choose(
        NodeIdentity self, IEnumerable<NodeIdentity> others, Func<NodeIdentity, bool> isInOwnPool)
    {
        var candidates = others.Append(self).Where(node => node.IsInCluster)
            .OrderByDescending(node => node.IsInPool)
            .ThenByDescending(node => node.IsSequencer)
            .ThenBy(node => node.Member.Node.Name, StringComparer.Ordinal)
            .ToList();
        var cluster = self.IsInCluster ? self.Cluster : candidates.Find(node => isInOwnPool(node))?.Cluster;
        return candidates.Find(node => cluster is null || node.Cluster == cluster);
    }
}
