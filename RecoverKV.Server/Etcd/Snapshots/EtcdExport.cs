using System.Buffers;
using Google.Protobuf;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Server.Etcd.Snapshots;

/// <summary>Writes a backup as a database of etcd. etcd orders by revision and a backup by key, so a first pass gives
/// each version its place, and a second writes it there. No value stays in memory. Use it once.</summary>
/// <param name="totals">Those of the backup.</param>
/// <param name="report">Gets the progress.</param>
internal sealed class EtcdExport(StateTotals totals, StepReport report)
{
    // etcd's defaults.
    private const long Quota = 2L << 30, MaxRequestBytes = 1536 * 1024;

    private readonly Dictionary<long, long> _newLeaseIds = [];
    private readonly Api.KeyValue _message = new();

    /// <summary>Replaces the password of the user root.</summary>
    public string? RootPassword { get; init; }

    /// <summary>What does not carry over as it is.</summary>
    public List<string> Warnings { get; } = [];

    /// <summary>The current keys that were written.</summary>
    public long Keys { get; private set; } = totals.Keys;

    private readonly record struct Slot(long Revision, int Order, int Index, int Length, bool IsDeletion)
        : IComparable<Slot>
    {
        public int CompareTo(Slot other) => Revision != other.Revision ? Revision.CompareTo(other.Revision)
            : Order != other.Order ? Order - other.Order
            : Index - other.Index;
    }

    /// <summary>Writes the database, without a hash, to an empty file.</summary>
    public void Write(string path, Stream file)
    {
        using var backup = CheckpointReader.OpenForReading(path, SqliteOpenMode.ReadOnly);
        var bolt = new BoltWriter(file);
        WriteLeases(backup, bolt);
        WriteKeys(backup, bolt, file);
        var access = CheckpointRows.Access(backup).Aggregate(AccessState.Empty, (state, record) => state.With(record));
        Warnings.AddRange(ExportedUsers.Write(bolt, access, RootPassword));
        var compacted = EtcdLayout.Revision(Math.Abs(totals.Compacted));
        bolt.Add(EtcdLayout.Meta, totals.Compacted == 0
            ? []
            : [(EtcdLayout.CompactionFinished, compacted), (EtcdLayout.CompactionScheduled, compacted)]);
        foreach (var bucket in EtcdLayout.OfCluster) bolt.Add(bucket);
        bolt.Finish();
        if (file.Length > 0.8 * Quota)
            Warnings.Add($"the database has {file.Length} bytes; start etcd with a larger --quota-backend-bytes");
    }

    private static IEnumerable<(byte[] Key, int Length)> Numbered(List<Slot> slots)
    {
        for (int i = 0, first = 0; i < slots.Count; i++)
        {
            if (slots[i].Revision != slots[first].Revision) first = i;
            yield return (EtcdLayout.Revision(slots[i].Revision, i - first, slots[i].IsDeletion), slots[i].Length);
        }
    }

    // The TTL of a key is a lease with a negative id, which etcd 3.4 does not load.
    private void WriteLeases(SqliteConnection backup, BoltWriter bolt)
    {
        var leases = CheckpointRows.Leases(backup).ToList();
        var (taken, spare) = (leases.Select(lease => lease.Id).ToHashSet(), 1L << 62);
        foreach (var lease in leases.Where(lease => lease.Id < 0))
        {
            while (!taken.Add(spare)) spare++;
            _newLeaseIds[lease.Id] = spare;
        }

        bolt.Add(EtcdLayout.Leases, leases
            .Select(lease => new Api.StoredLease { Id = IdOf(lease.Id), Seconds = (lease.TimeToLive + 999) / 1000 })
            .Select(lease => (EtcdLayout.Number(lease.Id), lease.ToByteArray())));
        if (leases.Count > 0) Warnings.Add($"the TTLs of {leases.Count} leases start again, in whole seconds");
        if (_newLeaseIds.Count > 0) Warnings.Add($"{_newLeaseIds.Count} keys with a TTL get a lease with a new id");
    }

    private long IdOf(long lease) => lease < 0 ? _newLeaseIds.GetValueOrDefault(lease) : lease;

    private void WriteKeys(SqliteConnection backup, BoltWriter bolt, Stream file)
    {
        var slots = new List<Slot>((int)(totals.Keys + totals.Changes + 1));
        slots.AddRange(Versions(backup, "reading the keys").Select((version, index) => new Slot(
            version.Revision, version.Order, index, MessageOf(version).CalculateSize(), version.Record is null)));
        slots.Sort();
        var (offsets, next, buffer) = (new long[slots.Count], 0, new ArrayBufferWriter<byte>());
        bolt.Reserve(EtcdLayout.Keys, Numbered(slots), offset =>
        {
            if (next % 64 == 0) report("placing the keys", (double)next / slots.Count);
            offsets[slots[next++].Index] = offset;
        });
        foreach (var (index, version) in Versions(backup, "writing the keys").Index())
        {
            buffer.ResetWrittenCount();
            MessageOf(version).WriteTo(buffer);
            file.Position = offsets[index];
            file.Write(buffer.WrittenSpan);
        }

        Keys -= CheckpointRows.Keys(backup, null).TakeWhile(record => record.Key.Span[0] == 0)
            .Count(record => ReservedKeys.Holds(new(record.Key)));
        if (Keys < totals.Keys)
            Warnings.Add(
                $"{totals.Keys - Keys} internal keys are left out, such as the list of key spaces; export each key "
                + "space with --space");
        if (slots.Select(slot => slot.Length).DefaultIfEmpty().Max() is var largest && largest > MaxRequestBytes)
            Warnings.Add($"a key and its value have {largest} bytes; start etcd with a larger --max-request-bytes");
    }

    private IEnumerable<KeyVersion> Versions(SqliteConnection backup, string step)
    {
        var (count, last) = (0L, 1L);
        foreach (var version in KeyVersions.Of(backup, totals).Where(version => !ReservedKeys.Holds(version.Key)))
        {
            if (count++ % 64 == 0) report(step, Math.Min(1, (double)count / Math.Max(totals.Keys, totals.Changes)));
            last = Math.Max(last, version.Revision);
            yield return version;
        }

        // etcd takes its revision from its last change.
        if (last < totals.Revision) yield return new KeyVersion(totals.Revision, 0, ReservedKeys.Probe, null);
    }

    private Api.KeyValue MessageOf(KeyVersion version)
    {
        var (_, value, fields) = version.Record ?? default;
        (_message.Key, _message.Value) = (Responses.Bytes(version.Key.Bytes), Responses.Bytes(value));
        (_message.CreateRevision, _message.ModRevision) = (fields.Created, fields.Modified);
        (_message.Version, _message.Lease) = (fields.Version, IdOf(fields.Lease));
        return _message;
    }
}
