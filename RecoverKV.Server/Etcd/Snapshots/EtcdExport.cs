using System.Runtime.InteropServices;
using Google.Protobuf;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage.Checkpoints;

namespace RecoverKV.Server.Etcd.Snapshots;

/// <summary>A value that is both in a checkpoint and in the database, with its position in each.</summary>
internal readonly record struct SharedValue(long InCheckpoint, int Length, long InDatabase);

/// <summary>Writes a checkpoint or backup as a database of etcd. etcd orders by revision and a checkpoint by key, so
/// <see cref="Prepare"/> makes an index of the versions, by which each is read again. No value stays in memory.
/// </summary>
/// <param name="file">The checkpoint.</param>
/// <param name="report">Gets the progress.</param>
internal sealed class EtcdExport(PartFile file, StepReport report)
{
    /// <summary>The memory that the index takes for each key and each change.</summary>
    public const int BytesPerVersion = 48;

    // etcd's defaults.
    private const long Quota = 2L << 30, MaxRequestBytes = 1536 * 1024;

    // Versions that are this close together in the file are read at once, up to the second size.
    private const int MaxDistance = 4 * 1024, MaxRead = 64 * 1024;

    private readonly StateTotals _totals = file.Head.Totals;
    private readonly Dictionary<long, long> _newLeaseIds = [];
    private readonly Api.KeyValue _message = new();
    private readonly BoltWriter _bolt = new();

    // In the order of KeyVersions, and in that of the database.
    private readonly List<Stored> _versions = [];
    private readonly List<Slot> _slots = [];

    // The bytes of the file that were read last, and their position.
    private byte[] _buffer = [];
    private (long Start, long End) _read;

    /// <summary>Replaces the password of the user root.</summary>
    public string? RootPassword { get; init; }

    /// <summary>What does not carry over as it is.</summary>
    public List<string> Warnings { get; } = [];

    /// <summary>The current keys that the database has.</summary>
    public long Keys { get; private set; }

    /// <summary>The length of the database.</summary>
    public long Length => _bolt.Length;

    /// <summary>The values of the key history and then those of the keys, each in the order of the checkpoint. Their
    /// positions in the database are known once that has been written.</summary>
    public IEnumerable<SharedValue> Values => _versions.Where(version => version.ValueLength > 0).Select(
        version => new SharedValue(
            version.Position + version.Length - version.ValueLength, version.ValueLength, version.ValueInDatabase));

    private record struct Stored(long Position, int Length, int ValueLength, int MessageLength, VersionKind Kind)
    {
        public long ValueInDatabase { get; set; }
    }

    private readonly record struct Slot(long Revision, int Order, int Index) : IComparable<Slot>
    {
        public int CompareTo(Slot other) => Revision != other.Revision ? Revision.CompareTo(other.Revision)
            : Order != other.Order ? Order - other.Order
            : Index - other.Index;
    }

    /// <summary>Reads the checkpoint, and lays out the database. Call it once, before all else.</summary>
    public void Prepare()
    {
        AddLeases();
        AddKeys();
        var access = file.Access().Aggregate(AccessState.Empty, (state, record) => state.With(record));
        Warnings.AddRange(ExportedUsers.Write(_bolt, access, RootPassword));
        var compacted = EtcdLayout.Revision(Math.Abs(_totals.Compacted));
        _bolt.Add(EtcdLayout.Meta, _totals.Compacted == 0
            ? []
            : [(EtcdLayout.CompactionFinished, compacted), (EtcdLayout.CompactionScheduled, compacted)]);
        foreach (var bucket in EtcdLayout.OfCluster) _bolt.Add(bucket);
        if (Length > 0.8 * Quota)
            Warnings.Add($"the database has {Length} bytes; start etcd with a larger --quota-backend-bytes");
    }

    /// <summary>Writes the database, without a hash.</summary>
    public void WriteTo(Stream database) => _bolt.WriteTo(database);

    // The TTL of a key is a lease with a negative id, which etcd 3.4 does not load.
    private void AddLeases()
    {
        var leases = file.Leases().ToList();
        var (taken, spare) = (leases.Select(lease => lease.Id).ToHashSet(), 1L << 62);
        foreach (var lease in leases.Where(lease => lease.Id < 0))
        {
            while (!taken.Add(spare)) spare++;
            _newLeaseIds[lease.Id] = spare;
        }

        _bolt.Add(EtcdLayout.Leases, leases
            .Select(lease => new Api.StoredLease { Id = IdOf(lease.Id), Seconds = (lease.TimeToLive + 999) / 1000 })
            .Select(lease => (EtcdLayout.Number(lease.Id), lease.ToByteArray())));
        if (leases.Count > 0) Warnings.Add($"the TTLs of {leases.Count} leases start again, in whole seconds");
        if (_newLeaseIds.Count > 0) Warnings.Add($"{_newLeaseIds.Count} keys with a TTL get a lease with a new id");
    }

    private long IdOf(long lease) => lease < 0 ? _newLeaseIds.GetValueOrDefault(lease) : lease;

    private void AddKeys()
    {
        var (most, last, reserved) = (_totals.Keys + _totals.Changes + 1, 1L, 0L);
        _versions.Capacity = _slots.Capacity = (int)most;
        foreach (var version in KeyVersions.Of(file))
        {
            if (ReservedKeys.Holds(new(version.Record.Key)))
            {
                if (version.Kind == VersionKind.Current) reserved++;
                continue;
            }

            if (_slots.Count % 64 == 0) report("reading the keys", Math.Min(1, (double)_slots.Count / most));
            last = Math.Max(last, version.Revision);
            Add(version);
        }

        // etcd takes its revision from its last change.
        if (last < _totals.Revision) Add(new KeyVersion(_totals.Revision, 0, VersionKind.Deletion, 0, 0, Probe));
        _slots.Sort();
        _bolt.Add(EtcdLayout.Keys, Numbered(), WriteVersion);
        Keys = _totals.Keys - reserved;
        if (reserved > 0)
            Warnings.Add(
                $"{reserved} internal keys are left out, such as the list of key spaces; export each key space with "
                + "--space");
        if (_versions.Select(one => one.MessageLength).DefaultIfEmpty().Max() is > (int)MaxRequestBytes and var largest)
            Warnings.Add($"a key and its value have {largest} bytes; start etcd with a larger --max-request-bytes");
    }

    private static KeyRecord Probe => new(ReservedKeys.Probe.Bytes, default, default);

    private void Add(in KeyVersion version)
    {
        _slots.Add(new Slot(version.Revision, version.Order, _versions.Count));
        _versions.Add(new Stored(
            version.Position, version.Length, version.Record.Value.Length, MessageOf(version.Record).CalculateSize(),
            version.Kind));
    }

    private IEnumerable<(byte[] Key, int Length)> Numbered()
    {
        for (int i = 0, first = 0; i < _slots.Count; i++)
        {
            if (_slots[i].Revision != _slots[first].Revision) first = i;
            var version = _versions[_slots[i].Index];
            yield return (
                EtcdLayout.Revision(_slots[i].Revision, i - first, version.Kind == VersionKind.Deletion),
                version.MessageLength);
        }
    }

    private void WriteVersion(int slot, Span<byte> message, long position)
    {
        if (slot % 64 == 0) report("writing the keys", (double)slot / _slots.Count);
        ref var version = ref CollectionsMarshal.AsSpan(_versions)[_slots[slot].Index];
        if (version.Position < _read.Start || version.Position + version.Length > _read.End) ReadFrom(slot);
        var stored = _buffer.AsMemory((int)(version.Position - _read.Start), version.Length);
        MessageOf(stored.IsEmpty ? Probe : KeyVersions.Read(version.Kind, stored)).WriteTo(message);
        // Only the lease follows the value.
        var lease = _message.Lease == 0 ? 0 : 1 + CodedOutputStream.ComputeInt64Size(_message.Lease);
        version.ValueInDatabase = position + message.Length - lease - version.ValueLength;
    }

    private void ReadFrom(int slot)
    {
        var first = _versions[_slots[slot].Index];
        var (start, end) = (first.Position, first.Position + first.Length);
        while (++slot < _slots.Count && _versions[_slots[slot].Index] is var next
            && next.Position - end is >= 0 and <= MaxDistance && next.Position + next.Length - start <= MaxRead)
            end = next.Position + next.Length;
        if (_buffer.Length < end - start) _buffer = new byte[Math.Max(end - start, MaxRead)];
        file.Read(start, _buffer.AsSpan(0, (int)(end - start)));
        _read = (start, end);
    }

    private Api.KeyValue MessageOf(in KeyRecord record)
    {
        var (key, value, fields) = record;
        (_message.Key, _message.Value) = (Responses.Bytes(key), Responses.Bytes(value));
        (_message.CreateRevision, _message.ModRevision) = (fields.Created, fields.Modified);
        (_message.Version, _message.Lease) = (fields.Version, IdOf(fields.Lease));
        return _message;
    }
}
