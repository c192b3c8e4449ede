using RecoverKV.Actors.Gateway;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Replica;

/// <summary>
/// R12: refuses requests that are meant for another cluster, whose sessions, uids and cursors mean nothing here. A
/// client sends the id of the cluster that it first reached. If the id differs, no part of the request is executed.
/// </summary>
internal static class ClusterIdMismatch
{
    /// <summary>The answer to requests for another store; null if they are for this one, or either side knows no id.
    /// </summary>
    /// <param name="message">Any message of a client.</param>
    /// <param name="own">The store of this node; empty while it has none.</param>
    /// <param name="view">Says whose store this node is of.</param>
    public static IClientMessage? Refusal(object message, Guid own, Func<ClusterView> view)
    {
        var wanted = message switch
        {
            WriteBatch writes => writes.Cluster,
            ReadBatch reads => reads.Cluster,
            ScanRequest scan => scan.Cluster,
            WatchRequest watch => watch.Cluster,
            LeaseRequest leases => leases.Cluster,
            AccessRequest query => query.Cluster,
            _ => Guid.Empty,
        };
        if (wanted == own || wanted == Guid.Empty || own == Guid.Empty) return null;
        return RequestRefusal.OtherCluster.To(message, view());
    }
}
