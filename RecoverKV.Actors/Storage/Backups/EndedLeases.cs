using Microsoft.Data.Sqlite;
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
/// <param name="source">The backup.</param>
/// <param name="start">Where the new cluster starts. The new numbers count down from there.</param>
internal sealed class EndedLeases(SqliteConnection source, BackupInfo start)
{
    private const int PartBytes = 1024 * 1024;

    /// <summary>Passes on the changes, and returns what they add to the digest.</summary>
    public ulong Write(Action<StatePart> write)
    {
        var old = CheckpointRows.Leases(source).ToList();
        var ids = NewIds(old);
        var leases = old.ConvertAll(lease => lease with { Id = ids[lease.Id], Granted = start.At.Value });
        write(new StatePart { EndedLeases = [.. ids.Keys], Leases = leases });
        var digest = new StatePart { Leases = leases }.ComputeDigest() - new StatePart { Leases = old }.ComputeDigest();

        var (creations, part, bytes) = (Creations(), new StatePart(), 0);
        CheckpointRows.ForEachKey(source, (key, value, fields, oldDigest) =>
        {
            if (fields.Lease == 0) return;
            var later = creations.Length - 1 - Array.BinarySearch(creations, fields.Created);
            var revision = start.Totals.Revision - later;
            fields = new RecordFields(start.At.Value - later, revision, revision, 1, ids[fields.Lease]);
            digest += KeySpace.DigestOf(key, value, fields) - oldDigest;
            part.Keys.Add(new KeyRecord(key.ToArray(), value.ToArray(), fields));
            if ((bytes += key.Length + value.Length + RecordFields.MaxBytes) < PartBytes) return;
            write(part);
            (part, bytes) = (new StatePart(), 0);
        });
        write(part);
        return digest;
    }

    // The sign marks the lease of a key with a TTL. Later leases take their ids from later uids.
    private Dictionary<long, long> NewIds(List<LeaseRecord> leases)
    {
        var (ids, next) = (leases.ToDictionary(lease => lease.Id, _ => 0L), start.At.Value);
        foreach (var id in leases.Select(lease => lease.Id))
        {
            do ids[id] = Math.Sign(id) * next--;
            while (ids.ContainsKey(ids[id]));
        }

        return ids;
    }

    private long[] Creations()
    {
        HashSet<long> revisions = [];
        CheckpointRows.ForEachKey(source, (_, _, fields, _) =>
        {
            if (fields.Lease != 0) revisions.Add(fields.Created);
        });
        return [.. revisions.Order()];
    }
}
