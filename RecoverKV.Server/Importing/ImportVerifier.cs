using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Server.Importing;

/// <summary>Reads etcd a second time, and compares it with the files that an import has written.</summary>
/// <param name="source">etcd.</param>
/// <param name="revision">The revision that was copied.</param>
/// <param name="leases">The new ids of etcd's leases.</param>
internal sealed class ImportVerifier(EtcdSource source, long revision, ImportedLeases leases)
{
    /// <summary>The number of keys that are compared so far.</summary>
    public long Keys { get; private set; }

    /// <summary>Checks that a node's checkpoint has the same keys and leases as the backup that was compared.</summary>
    /// <exception cref="ImportException">It differs.</exception>
    public static void CheckNode(string checkpoint, StateTotals expected)
    {
        using var file = CheckpointFile.Open(checkpoint);
        if (expected.Differs(file.Sum()) is { } wrong) throw Differs($"{checkpoint}: {wrong}");
    }

    /// <summary>Compares every key and lease of a backup with etcd's.</summary>
    /// <param name="backup">The file.</param>
    /// <param name="count">The number of keys that etcd counted at the revision.</param>
    /// <param name="cancellation">Ends it.</param>
    /// <exception cref="ImportException">They differ, or etcd cannot be read.</exception>
    public async Task CompareAsync(string backup, long count, CancellationToken cancellation)
    {
        using var file = CheckpointFile.Open(backup);
        await CompareKeysAsync(file, cancellation);
        if (Keys != count) throw Differs($"etcd counted {count} keys, but sent {Keys}");

        var written = file.Leases().ToDictionary(lease => lease.Id);
        await foreach (var (id, seconds) in source.GrantedAsync(leases.All.Keys, cancellation))
        {
            // A lease that has expired since the copy has no TTL to compare.
            if (!written.TryGetValue(leases.IdOf(id), out var lease)
                || seconds > 0 && lease.TimeToLive != ImportedLeases.Milliseconds(seconds))
                throw Differs($"the lease {id:x} differs from etcd's");
        }
    }

    private static ImportException Differs(string what) => new($"the verification found a difference: {what}");

    private async Task CompareKeysAsync(CheckpointFile file, CancellationToken cancellation)
    {
        using var written = file.Keys().GetEnumerator();
        await foreach (var page in source.PagesAsync(revision, cancellation))
        {
            foreach (var item in page)
            {
                if (!written.MoveNext() || !IsSame(item, written.Current))
                    throw Differs($"the key {Printable.Quote(item.Key.Span)} differs from etcd's");
                Keys++;
            }
        }

        if (written.MoveNext())
            throw Differs($"etcd does not have the key {Printable.Quote(written.Current.Key.Span)}");
    }

    private bool IsSame(KeyValue item, KeyRecord record) =>
        item.Key.Span.SequenceEqual(record.Key.Span) && item.Value.Span.SequenceEqual(record.Value.Span)
        && (item.Lease == 0 || leases.All.ContainsKey(item.Lease))
        && (item.CreateRevision, item.ModRevision, item.Version, leases.IdOf(item.Lease))
        == (record.Fields.Created, record.Fields.Modified, record.Fields.Version, record.Fields.Lease);
}
