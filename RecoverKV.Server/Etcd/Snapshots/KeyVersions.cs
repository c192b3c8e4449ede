using Microsoft.Data.Sqlite;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;

namespace RecoverKV.Server.Etcd.Snapshots;

/// <summary>What a change has written.</summary>
/// <param name="Revision">The change's revision.</param>
/// <param name="Order">Its place among the changes of that revision; 0 if the revision is compacted.</param>
/// <param name="Key">The key.</param>
/// <param name="Record">Null for a deletion.</param>
internal readonly record struct KeyVersion(long Revision, int Order, Key Key, KeyRecord? Record);

/// <summary>etcd stores what each change wrote, and the key history what it replaced. A version is therefore found in
/// the key's next change, or else among the current keys.</summary>
internal static class KeyVersions
{
    /// <summary>All versions in a backup, in an order that is the same each time.</summary>
    public static IEnumerable<KeyVersion> Of(SqliteConnection backup, StateTotals totals)
    {
        var (latest, order) = (new Dictionary<Key, (long Revision, int Order)>(), 0);
        foreach (var change in Changes(backup, totals))
        {
            if (Written(change.Key, change.Before) is { } version) yield return version;
            latest[change.Key.Bytes.ToArray()] = (change.Revision, ++order);
        }

        foreach (var record in CheckpointRows.Keys(backup, null))
            yield return Written(new Key(record.Key), record)!.Value;
        foreach (var (key, change) in latest.OrderBy(deleted => deleted.Value))
            yield return new KeyVersion(change.Revision, change.Order, key, null);

        KeyVersion? Written(Key key, KeyRecord? record) =>
            latest.Remove(key, out var change) ? new(change.Revision, change.Order, key, record)
            : record is { } old ? new(old.Fields.Modified, 0, key, old)
            : null;
    }

    private static IEnumerable<Change> Changes(SqliteConnection backup, StateTotals totals)
    {
        foreach (var row in CheckpointRows.History(backup, totals.FirstChange))
        {
            var rest = row.Bytes;
            for (var number = row.First; !rest.IsEmpty; number++, rest = rest[Change.Measure(rest.Span).Length..])
                if (number >= totals.FirstChange) yield return Change.Read(rest);
        }
    }
}
