using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// R13: takes the leases of a backup from their holders, who may have lost them after it was made. Each lease gets a
/// new id, so no client renews it, and it expires with its keys. Each leased key is written anew, so no condition on
/// its revisions or its uid holds. The keys keep the order of their creation, which is the order of a lock's waiters.
/// </summary>
/// <remarks>
/// For example, <c>job/a</c> and <c>job/b</c> were created at revisions 7 and 9, and the new cluster starts at revision
/// 1,000. They are now created at 999 and 1,000, and the lock is free once both have expired.
/// </remarks>
internal sealed class EndedLeases
{
    private readonly BackupInfo _start;
    private readonly Dictionary<long, long> _ids;
    private readonly long[] _creations;

    /// <param name="source">The backup.</param>
    /// <param name="start">Where the new cluster starts. The new numbers count down from there.</param>
    public EndedLeases(CheckpointFile source, BackupInfo start)
    {
        var old = source.Leases().ToList();
        (_start, _ids, _creations) = (start, NewIds(old, start.At.Value), Creations(source));
        Leases = old.Select(lease => lease with { Id = _ids[lease.Id], Granted = start.At.Value }).OrderBy(l => l.Id);
    }

    /// <summary>The new leases, in id order.</summary>
    public IEnumerable<LeaseRecord> Leases { get; }

    /// <summary>The new fields of a key.</summary>
    /// <exception cref="FormatException">Its lease does not exist.</exception>
    public RecordFields Rewrite(RecordFields fields)
    {
        if (fields.Lease == 0) return fields;
        var later = _creations.Length - 1 - Array.BinarySearch(_creations, fields.Created);
        var revision = _start.Totals.Revision - later;
        return _ids.TryGetValue(fields.Lease, out var lease)
            ? new RecordFields(_start.At.Value - later, revision, revision, 1, lease)
            : throw new FormatException($"a key refers to lease {fields.Lease}, which does not exist");
    }

    // The sign marks the lease of a key with a TTL. Later leases take their ids from later uids.
    private static Dictionary<long, long> NewIds(List<LeaseRecord> leases, long next)
    {
        var ids = leases.ToDictionary(lease => lease.Id, _ => 0L);
        foreach (var id in leases.Select(lease => lease.Id))
        {
            do ids[id] = Math.Sign(id) * next--;
            while (ids.ContainsKey(ids[id]));
        }

        return ids;
    }

    private static long[] Creations(CheckpointFile source)
    {
        HashSet<long> revisions = [];
        source.ForEachKey((_, _, fields) =>
        {
            if (fields.Lease != 0) revisions.Add(fields.Created);
        });
        return [.. revisions.Order()];
    }
}
