using System.Buffers.Binary;
using System.IO.Hashing;

namespace RecoverKV.Actors.State;

/// <summary>R13: a lease of a client: keys that end with it. Not thread-safe.</summary>
/// <param name="record">What all replicas know of it.</param>
internal sealed class Lease(LeaseRecord record)
{
    /// <summary>What all replicas know of it.</summary>
    public LeaseRecord Record { get; set; } = record;

    /// <summary>The latest capture after which its record changed, and what that capture must show as
    /// <see cref="LeaseRecord.CountedFrom"/>. It is not part of the state.</summary>
    public (long Capture, long CountedFrom) Captured { get; set; }

    /// <summary>Whether the sequencer has logged that it is being renewed. It is not part of the state.</summary>
    public Renewal Renewal { get; set; }

    /// <summary>Its keys, by their slots; null while it never had one.</summary>
    public HashSet<int>? Slots { get; set; }

    /// <summary>R16: rights that are known to cover writing all of its keys. It is not part of the state.</summary>
    public Rights? WritableBy { get; set; }

    /// <summary>When it ends, by the clock of the sequencer: no part of the state.</summary>
    public TimeSpan Ends { get; set; }

    /// <summary>The sequencer has let it end: it cannot be kept alive any more.</summary>
    public bool IsEnding { get; set; }

    /// <summary>Its place in <see cref="LeaseOrder"/>: no part of the state.</summary>
    public long Number { get; set; }

    /// <summary>The one before it there.</summary>
    public Lease? Before { get; set; }

    /// <summary>The one behind it there.</summary>
    public Lease? Behind { get; set; }
}

/// <summary>R13: the leases. Their ids are above 0; one below it was made with a key, and ends when that has no use of
/// it any more. Changes only by applying the log. Not thread-safe.</summary>
/// <param name="mostChanged">Beyond so many changes nothing is remembered: the next capture has all leases.</param>
internal sealed class LeaseTable(int mostChanged)
{
    /// <summary>Roughly what one takes in memory.</summary>
    public const long BytesOfLease = 256;

    private readonly Dictionary<long, Lease> _leases = [];
    private readonly LeaseOrder _order = new();

    // What became of each: null if it has ended.
    private Dictionary<long, Lease?> _changed = [];
    private long _capture = 1;

    /// <summary>The clock on which their ages are counted.</summary>
    public LeaseClock Clock => field ??= new LeaseClock(this);

    /// <summary>How many there are.</summary>
    public int Count => _leases.Count;

    /// <summary>A sum over all of them, which is part of the state's digest.</summary>
    public ulong Digest { get; private set; }

    /// <summary>Told of each that is granted.</summary>
    public Action<Lease>? Granted { get; set; }

    /// <summary>R16: the rights under which the current write was allowed; null if it was not checked.</summary>
    public Rights? Writer { get; set; }

    /// <summary>The lease with this id.</summary>
    public Lease? Find(long id) => _leases.GetValueOrDefault(id);

    /// <summary>All of them, in no order.</summary>
    public IEnumerable<Lease> All => _leases.Values;

    /// <summary>Those of clients with this id or a higher one, by their ids.</summary>
    public IEnumerable<Lease> From(long id) =>
        _leases.Values.Where(l => l.Record.Id >= Math.Max(id, 1)).OrderBy(l => l.Record.Id);

    /// <summary>Makes one whose id no other one has.</summary>
    public Lease Grant(LeaseRecord record)
    {
        var lease = Restore(record with { CountedFrom = Clock.AfterGrant });
        Change(record.Id, lease);
        Granted?.Invoke(lease);
        return lease;
    }

    /// <summary>R10: puts one of a checkpoint back.</summary>
    public Lease Restore(LeaseRecord record)
    {
        var lease = new Lease(record);
        _leases.Add(record.Id, lease);
        _order.Add(lease);
        Digest += DigestOf(record);
        return lease;
    }

    /// <summary>Sets <see cref="LeaseRecord.CountedFrom"/>. A capture in progress keeps the previous value.</summary>
    public void CountFrom(Lease lease, long reading)
    {
        if (lease.Record.CountedFrom == reading) return;
        if (lease.Captured.Capture != _capture) lease.Captured = (_capture, lease.Record.CountedFrom);
        lease.Record = lease.Record with { CountedFrom = reading };
        Change(lease.Record.Id, lease);
    }

    /// <summary>Ends one that has no keys any more.</summary>
    public void Remove(Lease lease)
    {
        _leases.Remove(lease.Record.Id);
        _order.Remove(lease);
        Digest -= DigestOf(lease.Record);
        Change(lease.Record.Id, null);
    }

    /// <summary>The key at a slot ends with this lease from now on; 0: with none.</summary>
    public void Bind(int slot, long id)
    {
        if (id == 0) return;
        var lease = _leases[id];
        (lease.Slots ??= []).Add(slot);
        if (lease.WritableBy != Writer) lease.WritableBy = null;
    }

    /// <summary>The key at a slot does not end with this lease any more.</summary>
    public void Release(int slot, long id)
    {
        if (id == 0) return;
        var lease = _leases[id];
        lease.Slots!.Remove(slot);
        if (id < 0 && lease.Slots.Count == 0) Remove(lease);
    }

    /// <summary>R10: what became of those that changed since the last capture, null if they have ended; all that there
    /// are, if an earlier capture was lost. It does not change any more.</summary>
    public IEnumerable<(long Id, LeaseRecord? Record)> Capture()
    {
        var captured = IsAll ? _order.Walk().Select(l => new KeyValuePair<long, Lease?>(l.Record.Id, l)) : _changed;
        (_changed, IsAll) = ([], false);
        _capture++;
        return captured.Select(pair => (pair.Key, AsCaptured(pair.Value)));
    }

    private LeaseRecord? AsCaptured(Lease? lease) => lease?.Captured.Capture == _capture
        ? lease.Record with { CountedFrom = lease.Captured.CountedFrom }
        : lease?.Record;

    /// <summary>R10: whether the next capture has all of them.</summary>
    public bool IsAll { get; private set; }

    /// <summary>R10: what was captured last is of no use.</summary>
    public void Forget()
    {
        _order.EndWalk();
        (_changed, IsAll) = ([], true);
    }

    private void Change(long id, Lease? lease)
    {
        if (IsAll) return;
        _changed[id] = lease;
        // What is under way is not touched by it.
        if (_changed.Count > mostChanged) (_changed, IsAll) = ([], true);
    }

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
