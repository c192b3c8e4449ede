using System.Buffers.Binary;
using System.IO.Hashing;

namespace RecoverKV.Actors.State;

/// <summary>R13: a client lease. Its keys are deleted when it expires or is revoked. Not thread-safe.</summary>
/// <param name="record">The replicated part of the lease.</param>
internal sealed class Lease(LeaseRecord record)
{
    /// <summary>The replicated part of the lease.</summary>
    public LeaseRecord Record { get; set; } = record;

    /// <summary>The latest capture after which its record changed, and what that capture must show as
    /// <see cref="LeaseRecord.CountedFrom"/>. It is not part of the state.</summary>
    public (long Capture, long CountedFrom) Captured { get; set; }

    /// <summary>Whether the sequencer has logged that it is being renewed. It is not part of the state.</summary>
    public Renewal Renewal { get; set; }

    /// <summary>The slots of its keys; null until the first key is attached.</summary>
    public HashSet<int>? Slots { get; set; }

    /// <summary>R16: rights that are known to cover writing all of its keys. It is not part of the state.</summary>
    public Rights? WritableBy { get; set; }

    /// <summary>When it expires, by the sequencer's clock. It is not part of the state.</summary>
    public TimeSpan Ends { get; set; }

    /// <summary>Whether the sequencer has proposed its expiry, after which it cannot be renewed.</summary>
    public bool IsEnding { get; set; }

    /// <summary>Its position in <see cref="LeaseOrder"/>. It is not part of the state.</summary>
    public long Number { get; set; }

    /// <summary>Its predecessor in <see cref="LeaseOrder"/>.</summary>
    public Lease? Previous { get; set; }

    /// <summary>Its successor in <see cref="LeaseOrder"/>.</summary>
    public Lease? Next { get; set; }
}

/// <summary>
/// R13: the client leases. Those that clients request have positive ids. A lease with a negative id implements the TTL
/// of one key, and is removed when that key is detached. Changes only by applying the log. Not thread-safe.
/// </summary>
internal sealed class LeaseTable
{
    /// <summary>The approximate memory used by one lease.</summary>
    public const long BytesOfLease = 256;

    // What the heap really has: a lease with its set of slots and its place in the queue of expiry times, an entry of a
    // dictionary, and a place in a set of slots.
    private const long HeldByLease = 288, HeldByEntry = 28, HeldBySlot = 16;

    // Tables below about this size are not worth shrinking.
    private const int MinCapacity = 8;

    private readonly Dictionary<long, Lease> _leases = [];
    private readonly LeaseOrder _order = new();

    private long _capture = 1;
    private long _slotCapacity;

    /// <summary>The clock on which their ages are counted.</summary>
    public LeaseClock Clock => field ??= new LeaseClock(this);

    public int Count => _leases.Count;

    /// <summary>An upper estimate of the memory that it really has.</summary>
    public long HeldBytes => HeldByLease * Count + HeldByEntry * _leases.Capacity + HeldBySlot * _slotCapacity;

    /// <summary>An upper estimate of their size in a checkpoint.</summary>
    public long FileBytes => 40L * Count;

    /// <summary>How many of them have an age on the clock. One that is being renewed has none.</summary>
    public int Aging { get; private set; }

    /// <summary>The sum of all leases' digests, which is part of the state's digest.</summary>
    public ulong Digest { get; private set; }

    /// <summary>Called for each granted lease.</summary>
    public Action<Lease>? Granted { get; set; }

    /// <summary>R16: the rights under which the current write was allowed; null if it was not checked.</summary>
    public Rights? Writer { get; set; }

    /// <summary>The lease with this id.</summary>
    public Lease? Find(long id) => _leases.GetValueOrDefault(id);

    /// <summary>All leases, unordered.</summary>
    public IEnumerable<Lease> All => _leases.Values;

    /// <summary>The leases with a positive id at or above this one, in id order.</summary>
    public IEnumerable<Lease> From(long id) =>
        _leases.Values.Where(l => l.Record.Id >= Math.Max(id, 1)).OrderBy(l => l.Record.Id);

    /// <summary>Creates a lease. Its id must not be in use.</summary>
    public Lease Grant(LeaseRecord record)
    {
        var lease = Restore(record with { CountedFrom = Clock.AfterGrant });
        Granted?.Invoke(lease);
        return lease;
    }

    /// <summary>R10: restores a lease from a checkpoint.</summary>
    public Lease Restore(LeaseRecord record)
    {
        var lease = new Lease(record);
        _leases.Add(record.Id, lease);
        _order.Add(lease);
        if (record.CountedFrom != 0) Aging++;
        Digest += DigestOf(record);
        return lease;
    }

    /// <summary>Sets <see cref="LeaseRecord.CountedFrom"/>. A capture in progress keeps the previous value.</summary>
    public void CountFrom(Lease lease, long reading)
    {
        if (lease.Record.CountedFrom == reading) return;
        Aging += reading == 0 ? -1 : lease.Record.CountedFrom == 0 ? 1 : 0;
        if (lease.Captured.Capture != _capture) lease.Captured = (_capture, lease.Record.CountedFrom);
        lease.Record = lease.Record with { CountedFrom = reading };
    }

    /// <summary>Removes a lease that has no keys left.</summary>
    public void Remove(Lease lease)
    {
        _leases.Remove(lease.Record.Id);
        _order.Remove(lease);
        // The lease may stay in the queue of expiry times.
        _slotCapacity -= lease.Slots?.Capacity ?? 0;
        lease.Slots = null;
        if (_leases.Count < _leases.Capacity / 4 - MinCapacity) _leases.TrimExcess();
        if (lease.Record.CountedFrom != 0) Aging--;
        Digest -= DigestOf(lease.Record);
    }

    /// <summary>Attaches the key in a slot to a lease. Does nothing for id 0.</summary>
    public void Bind(int slot, long id)
    {
        if (id == 0) return;
        var lease = _leases[id];
        var slots = lease.Slots ??= [];
        _slotCapacity -= slots.Capacity;
        slots.Add(slot);
        _slotCapacity += slots.Capacity;
        if (lease.WritableBy != Writer) lease.WritableBy = null;
    }

    /// <summary>Detaches the key in a slot from a lease.</summary>
    public void Release(int slot, long id)
    {
        if (id == 0) return;
        var lease = _leases[id];
        var slots = lease.Slots!;
        _slotCapacity -= slots.Capacity;
        slots.Remove(slot);
        if (slots.Count < slots.Capacity / 4 - MinCapacity) slots.TrimExcess();
        _slotCapacity += slots.Capacity;
        if (id < 0 && slots.Count == 0) Remove(lease);
    }

    /// <summary>R10: the leases as they are now, in any order. Later changes do not affect the result.</summary>
    public IEnumerable<LeaseRecord> Capture()
    {
        _capture++;
        return _order.Walk().Select(lease => lease.Captured.Capture == _capture
            ? lease.Record with { CountedFrom = lease.Captured.CountedFrom }
            : lease.Record);
    }

    /// <summary>R10: discards the rest of the latest capture.</summary>
    public void Abandon() => _order.EndWalk();

    /// <summary>The checksum of a lease in a checkpoint.</summary>
    public static ulong ChecksumOf(LeaseRecord lease) =>
        DigestOf(lease) + (ulong)lease.CountedFrom * 0x9E37_79B9_7F4A_7C15;

    /// <summary>What a lease adds to the digest. Its age is left out, so that a client that knows no ages can still
    /// take and verify a backup.</summary>
    public static ulong DigestOf(LeaseRecord lease)
    {
        Span<byte> numbers = stackalloc byte[3 * sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(numbers, lease.Id);
        BinaryPrimitives.WriteInt64LittleEndian(numbers[8..], lease.Granted);
        BinaryPrimitives.WriteInt64LittleEndian(numbers[16..], lease.TimeToLive);
        return XxHash3.HashToUInt64(numbers);
    }
}
