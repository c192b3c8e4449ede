using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.State;

/// <summary>
/// The simplest model of the state machine: a full copy of all keys for every revision. It has no sessions.
/// </summary>
internal sealed class ReferenceStore
{
    private static readonly ImmutableSortedDictionary<Key, KeyValue> Empty =
        ImmutableSortedDictionary<Key, KeyValue>.Empty;

    private readonly List<ImmutableSortedDictionary<Key, KeyValue>> _at = [Empty, Empty];
    private readonly Dictionary<Transaction, bool> _holds = new(ReferenceEqualityComparer.Instance);
    private ImmutableSortedDictionary<Key, KeyValue> _now = Empty;
    private long _uid;
    private int _operation;

    public long Revision => _at.Count - 1;

    public long Compacted { get; private set; }

    /// <summary>The leases, each with the uid of its grant.</summary>
    public Dictionary<long, long> Leases { get; } = [];

    /// <summary>All changes that there ever were.</summary>
    public List<WatchChange> Changes { get; } = [];

    /// <summary>The oldest revision that the last request asked for, and read; if it did.</summary>
    public long OldestRead { get; private set; }

    /// <summary>The keys at a revision.</summary>
    public IEnumerable<KeyValue> At(long revision) => _at[(int)revision].Values;

    public (WriteStatus Status, TransactionOutcome? Outcome) Apply(long uid, WriteRequest request)
    {
        (_uid, _operation, OldestRead) = (uid, 0, long.MaxValue);
        var changes = Changes.Count;
        TransactionOutcome? outcome = null;
        var status = request.Command switch
        {
            null => Write(request.Operations),
            Transaction m => Run(m, out outcome),
            GrantLease m =>
                Leases.TryAdd(m.Lease == 0 ? uid : m.Lease, uid) ? WriteStatus.Done : WriteStatus.LeaseExists,
            RevokeLease m => (m.Granted == 0 || m.Granted == Leases.GetValueOrDefault(m.Lease)) && End(m.Lease)
                ? WriteStatus.Done
                : WriteStatus.LeaseUnknown,
            EndLeases m => End(m),
            Compact m => Compact(m.Revision),
            _ => throw new NotSupportedException(),
        };
        // One that was made with a key ends with it.
        foreach (var id in Leases.Keys.Where(id => id < 0 && !_now.Values.Any(i => i.Lease == id)).ToArray())
            Leases.Remove(id);
        if (Changes.Count > changes) _at.Add(_now);
        return (status, outcome is null ? null : outcome with { Changed = Changes.Count > changes });
    }

    private void Put(Key key, ReadOnlyMemory<byte> value, long lease)
    {
        var before = _now.GetValueOrDefault(key);
        var item = new KeyValue(
            key, value, before?.CreateRevision ?? _at.Count, _at.Count, (before?.Version ?? 0) + 1, lease, _uid);
        _now = _now.SetItem(key, item);
        Changes.Add(new WatchChange(item, before));
    }

    private void Delete(Key key)
    {
        if (_now.GetValueOrDefault(key) is not { } before) return;
        _now = _now.Remove(key);
        Changes.Add(new WatchChange(new KeyValue(key, default, 0, _at.Count, 0, 0, 0), before));
    }

    // ---- Operations on keys

    private WriteStatus Write(IReadOnlyList<WriteOperation> operations)
    {
        if (!operations.All(Holds)) return WriteStatus.ConditionFailed;
        foreach (var o in operations)
        {
            if (o.Kind == OperationKind.Put) Put(o.Key, o.Value, 0);
            else if (o.Kind == OperationKind.Delete) Delete(o.Key);
            else if (o.Kind == OperationKind.Increment)
                Put(o.Key, Encoding.UTF8.GetBytes($"{Sum(o)}"), _now.GetValueOrDefault(o.Key)?.Lease ?? 0);
        }

        return WriteStatus.Done;
    }

    private bool Holds(WriteOperation operation) =>
        (operation.ExpectedUid is not { } uid || uid == (_now.GetValueOrDefault(operation.Key)?.Uid ?? 0))
        && (operation.Kind != OperationKind.Increment
            || Sum(operation) is { } sum && sum >= long.MinValue && sum <= long.MaxValue);

    private Int128? Sum(WriteOperation operation)
    {
        var before = _now.GetValueOrDefault(operation.Key)?.Text ?? "0";
        return long.TryParse(before, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            ? (Int128)number + long.Parse(Encoding.UTF8.GetString(operation.Value.Span), CultureInfo.InvariantCulture)
            : null;
    }

    // ---- Leases and history

    private bool End(long lease)
    {
        if (!Leases.Remove(lease)) return false;
        foreach (var item in _now.Values.Where(i => i.Lease == lease).ToArray()) Delete(item.Key);
        return true;
    }

    private WriteStatus End(EndLeases ended)
    {
        foreach (var (id, granted) in ended.Leases)
            if (Leases.GetValueOrDefault(id) == granted) End(id);
        return WriteStatus.Done;
    }

    private WriteStatus Compact(long revision)
    {
        if (revision > Revision) return WriteStatus.RevisionUnknown;
        if (revision <= Compacted) return WriteStatus.Compacted;
        Compacted = revision;
        return WriteStatus.Done;
    }

    // ---- Transactions

    private WriteStatus Run(Transaction transaction, out TransactionOutcome? outcome)
    {
        outcome = null;
        Decide(transaction);
        // All puts are looked at before any read, as in etcd.
        var steps = Steps(transaction).OrderBy(o => o is TransactionOperation.Read);
        if (steps.Select(Refusal).FirstOrDefault(r => r != WriteStatus.Done) is var refusal and not 0)
            return refusal;
        outcome = Run(transaction);
        return WriteStatus.Done;
    }

    private void Decide(Transaction transaction)
    {
        _holds[transaction] = transaction.Conditions.All(Holds);
        foreach (var nested in Chosen(transaction).OfType<TransactionOperation.Nested>()) Decide(nested.Transaction);
    }

    private IReadOnlyList<TransactionOperation> Chosen(Transaction transaction) =>
        _holds[transaction] ? transaction.Then : transaction.Else;

    // Those that will be done, in their order.
    private IEnumerable<TransactionOperation> Steps(Transaction transaction) => Chosen(transaction)
        .SelectMany(o => o is TransactionOperation.Nested nested ? Steps(nested.Transaction) : [o]);

    private bool Holds(Condition condition)
    {
        var found = _now.Values.Where(i => condition.Range.Contains(i.Key)).ToList();
        return found.Count == 0
            ? condition.Target != ConditionTarget.Value
                && Holds(condition, new KeyValue(default, default, 0, 0, 0, 0, 0))
            : found.TrueForAll(i => Holds(condition, i));
    }

    private static bool Holds(Condition condition, KeyValue item)
    {
        var order = condition.Target switch
        {
            ConditionTarget.Version => item.Version.CompareTo(condition.Number),
            ConditionTarget.CreateRevision => item.CreateRevision.CompareTo(condition.Number),
            ConditionTarget.ModRevision => item.ModRevision.CompareTo(condition.Number),
            ConditionTarget.Lease => item.Lease.CompareTo(condition.Number),
            _ => string.CompareOrdinal(Hex(item.Value), Hex(condition.Value)),
        };
        return condition.Comparison switch
        {
            Comparison.Equal => order == 0,
            Comparison.Greater => order > 0,
            Comparison.Less => order < 0,
            _ => order != 0,
        };
    }

    private static string Hex(ReadOnlyMemory<byte> bytes) => Convert.ToHexString(bytes.Span);

    private WriteStatus Refusal(TransactionOperation operation) => operation switch
    {
        TransactionOperation.Put p when (p.KeepValue || p.KeepLease) && !_now.ContainsKey(p.Key) =>
            WriteStatus.KeyUnknown,
        TransactionOperation.Put p when p.Lease != 0 && !Leases.ContainsKey(p.Lease) => WriteStatus.LeaseUnknown,
        TransactionOperation.Read r when r.Query.Revision > Revision => WriteStatus.RevisionUnknown,
        TransactionOperation.Read r when r.Query.Revision > 0 && r.Query.Revision < Compacted => WriteStatus.Compacted,
        _ => WriteStatus.Done,
    };

    private TransactionOutcome Run(Transaction transaction) =>
        new(_holds[transaction], [.. Chosen(transaction).Select(Do)]);

    private OperationOutcome Do(TransactionOperation operation)
    {
        _operation++;
        switch (operation)
        {
            case TransactionOperation.Put p:
                var before = _now.GetValueOrDefault(p.Key);
                var lease = p.KeepLease ? before!.Lease : p.Lease;
                if (p.TimeToLive > 0) Leases.Add(lease = -(_uid * 4096 + _operation), _uid);
                Put(p.Key, p.KeepValue ? before!.Value : p.Value, lease);
                return new OperationOutcome(p.ReturnPrevious && before is not null ? [before] : []);
            case TransactionOperation.Delete d:
                var gone = _now.Values.Where(i => d.Range.Contains(i.Key) && !IsKept(i.Key, d.Range)).ToArray();
                foreach (var item in gone) Delete(item.Key);
                return new OperationOutcome(d.ReturnPrevious ? gone : [], gone.Length);
            case TransactionOperation.Read r:
                return Read(r.Query);
            default:
                return new OperationOutcome([], Transaction: Run(((TransactionOperation.Nested)operation).Transaction));
        }
    }

    private static bool IsKept(Key key, KeyRange range) =>
        $"{key}".StartsWith("\0grpc-", StringComparison.Ordinal)
        && !Encoding.UTF8.GetString(range.From.Span).StartsWith("\0grpc-", StringComparison.Ordinal);

    private OperationOutcome Read(RangeQuery query)
    {
        if (query.Revision > 0) OldestRead = Math.Min(OldestRead, query.Revision);
        var all = (query.Revision > 0 ? _at[(int)query.Revision] : _now).Values
            .Where(i => query.Range.Contains(i.Key)).ToList();
        if (query.CountOnly) return new OperationOutcome([], all.Count);
        var items = all.Where(i =>
            (query.MinModRevision == 0 || i.ModRevision >= query.MinModRevision)
            && (query.MaxModRevision == 0 || i.ModRevision <= query.MaxModRevision)
            && (query.MinCreateRevision == 0 || i.CreateRevision >= query.MinCreateRevision)
            && (query.MaxCreateRevision == 0 || i.CreateRevision <= query.MaxCreateRevision));
        // Numbers in a form that has their order.
        string By(KeyValue item) => query.SortBy switch
        {
            SortTarget.Key => Hex(item.Key.Bytes),
            SortTarget.Value => Hex(item.Value),
            SortTarget.Version => $"{item.Version:D19}",
            SortTarget.CreateRevision => $"{item.CreateRevision:D19}",
            _ => $"{item.ModRevision:D19}",
        };
        var sorted = (query.Descending
            ? items.OrderByDescending(By, StringComparer.Ordinal)
            : items.OrderBy(By, StringComparer.Ordinal)).ToList();
        var shown = query.Limit > 0 ? sorted.Take((int)query.Limit) : sorted;
        return new OperationOutcome(
            [.. shown.Select(i => query.KeysOnly ? i with { Value = default } : i)], all.Count,
            query.Limit > 0 && sorted.Count > query.Limit);
    }
}
