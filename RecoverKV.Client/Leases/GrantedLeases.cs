namespace RecoverKV.Client.Leases;

/// <summary>Which cluster has granted each open lease of a client that follows its cluster through restores. In the
/// next cluster, such an id names a lease from the backup, or that of another client. Thread-safe.</summary>
internal sealed class GrantedLeases
{
    // An application need not dispose a lease that it lets expire.
    private const int MaxRemembered = 65_536;

    private readonly Lock _gate = new();
    private readonly Dictionary<long, (Guid Cluster, long Number)> _leases = [];
    private long _count;

    internal void Add(long lease, Guid cluster)
    {
        lock (_gate)
        {
            _leases[lease] = (cluster, ++_count);
            if (_leases.Count <= MaxRemembered) return;
            foreach (var (id, grant) in _leases)
                if (grant.Number <= _count - MaxRemembered / 2) _leases.Remove(id);
        }
    }

    internal void Remove(long lease, Guid cluster)
    {
        lock (_gate)
        {
            if (!IsForeign(lease, cluster)) _leases.Remove(lease);
        }
    }

    /// <summary>Whether another cluster than this one has granted the lease.</summary>
    internal bool IsForeign(long lease, Guid cluster)
    {
        lock (_gate) return _leases.TryGetValue(lease, out var grant) && grant.Cluster != cluster;
    }
}
