using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Importing;

/// <summary>
/// The leases of an import, by their ids in etcd. etcd keeps no history of leases, so they are read as they are now,
/// and one that a copied key refers to may be gone. Not thread-safe.
/// </summary>
/// <param name="uid">The uid at which they count as granted.</param>
internal sealed class ImportedLeases(long uid)
{
    /// <summary>The TTL of a lease that is gone. Its keys are copied, and expire once the new cluster runs.</summary>
    public const long GoneSeconds = 2;

    private const int MaxWarnings = 10;

    private readonly Dictionary<long, LeaseRecord> _bySourceId = [];
    private readonly HashSet<long> _ids = [], _gone = [];

    // Far above the uids, which are the ids of the leases that the new cluster grants.
    private long _spareId = 1L << 62;

    /// <summary>All leases, by their ids in etcd.</summary>
    public IReadOnlyDictionary<long, LeaseRecord> All => _bySourceId;

    /// <summary>The ids in etcd of those that had expired or were revoked when they were read.</summary>
    public IReadOnlySet<long> Gone => _gone;

    /// <summary>The TTL in a record, for one of etcd's.</summary>
    public static long Milliseconds(long seconds) => 1000 * Math.Min(seconds, ClientLimits.TimeToLive / 1000);

    /// <summary>The new cluster's id for a key's lease; 0 for none.</summary>
    public long IdOf(long sourceId) => _bySourceId.GetValueOrDefault(sourceId).Id;

    /// <summary>Reads those of these leases that are not known yet.</summary>
    public async Task AddAsync(EtcdSource source, IEnumerable<long> sourceIds, CancellationToken cancellation)
    {
        // Positive ids come first, so that none of them is given away as a spare one.
        List<long> unknown = [.. sourceIds.Where(id => id != 0 && !All.ContainsKey(id)).Distinct().OrderDescending()];
        await foreach (var (sourceId, seconds) in source.GrantedAsync(unknown, cancellation)) Add(sourceId, seconds);
    }

    /// <summary>Adds a lease, which is gone if it has no seconds.</summary>
    public void Add(long sourceId, long seconds)
    {
        // Negative ids belong to keys with a TTL, and the state machine would hand this one out again.
        var id = sourceId;
        while (id < 0 || !_ids.Add(id)) id = _spareId++;
        if (seconds == 0) _gone.Add(sourceId);
        _bySourceId[sourceId] = new LeaseRecord(id, uid, Milliseconds(seconds == 0 ? GoneSeconds : seconds));
    }

    /// <summary>What is not copied exactly.</summary>
    public IEnumerable<string> Warnings()
    {
        if (Gone.Count > 0)
            yield return $"{Gone.Count} of the leases expired or were revoked during the copy; they expire "
                + $"{GoneSeconds} s after the new cluster starts";
        var renumbered = All.Where(lease => lease.Key != lease.Value.Id).ToList();
        foreach (var (id, lease) in renumbered.Take(MaxWarnings))
            yield return $"RecoverKV cannot use the lease id {id}; that lease has the id {lease.Id} now";
        if (renumbered.Count > MaxWarnings) yield return $"{renumbered.Count - MaxWarnings} more leases have a new id";
    }
}
