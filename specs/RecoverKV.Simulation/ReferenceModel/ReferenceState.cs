using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Simulation.ReferenceModel;

/// <summary>A lease. Keys say by themselves that they end with it.</summary>
/// <param name="Id">Below 0: it was made with a single key, and goes when that has no use of it any more.</param>
/// <param name="Granted">The uid of the write that made it.</param>
/// <param name="TimeToLive">In milliseconds.</param>
/// <param name="CountedFrom">The reading of the lease clock at which its age is 0; 0 if its age is unknown.</param>
internal sealed record ReferenceLease(long Id, long Granted, long TimeToLive, long CountedFrom);

/// <summary>A change of a key; null: it was, or is, absent.</summary>
internal sealed record ReferenceChange(long Revision, Key Key, KeyValue? Before, KeyValue? After);

/// <summary>How a request went that was executed.</summary>
/// <param name="Status">Whether it was done.</param>
/// <param name="Revision">The revision that it made, or found.</param>
/// <param name="Previous">What the keys of its operations had before.</param>
/// <param name="Outcome">Of a transaction that was done.</param>
internal sealed record ReferenceResult(
    WriteStatus Status, long Revision, KeyValue?[] Previous, TransactionOutcome? Outcome = null);

/// <summary>
/// What requests mean, once more and as plainly as can be: the specification in code, which has nothing in common with
/// the nodes' own state. Every revision is kept as a whole. Sessions are the log's
/// (<see cref="Cluster.CommittedLog"/>).
/// </summary>
internal sealed class ReferenceState
{
    /// <summary>The most that one entry adds to the lease clock, except at a takeover.</summary>
    public const long MaxClockStep = 1250;

    private static readonly ImmutableSortedDictionary<Key, KeyValue> Nothing =
        ImmutableSortedDictionary<Key, KeyValue>.Empty;

    private readonly List<ImmutableSortedDictionary<Key, KeyValue>> _revisions = [Nothing, Nothing];

    /// <summary>The keys as they are.</summary>
    public ImmutableSortedDictionary<Key, KeyValue> Keys { get; private set; } = Nothing;

    /// <summary>The leases.</summary>
    public ImmutableSortedDictionary<long, ReferenceLease> Leases { get; private set; } =
        ImmutableSortedDictionary<long, ReferenceLease>.Empty;

    /// <summary>The reading of the lease clock; 0 until it starts.</summary>
    public long LeaseClock { get; private set; }

    /// <summary>The users and roles.</summary>
    public ReferenceAccess Access { get; private set; } = ReferenceAccess.None;

    /// <summary>All changes that there ever were.</summary>
    public List<ReferenceChange> Changes { get; } = [];

    /// <summary>1 while there was no change.</summary>
    public long Revision => _revisions.Count - 1;

    /// <summary>The first revision that may be read.</summary>
    public long Compacted { get; private set; }

    /// <summary>The keys as they were in a revision.</summary>
    public ImmutableSortedDictionary<Key, KeyValue> KeysIn(long revision) => _revisions[(int)revision];

    /// <summary>Executes a request: all that it changes is one revision.</summary>
    public ReferenceResult Apply(WriteRequest request, long uid)
    {
        if (request.Session > 0 && !Access.Allows(request, request.Principal, Keys.Values))
            return new ReferenceResult(WriteStatus.Invalid, Revision, []);
        KeyValue?[] previous = [.. request.Operations.Select(o => Keys.GetValueOrDefault(o.Key))];
        TransactionOutcome? outcome = null;
        var status = request.Command switch
        {
            null => Do(request.Operations, uid),
            Transaction m => new ReferenceTransaction(this, uid).Run(m, out outcome),
            GrantLease m => Do(m, uid),
            RevokeLease m => Do(m),
            EndLeases m => Do(m),
            Compact m => Do(m),
            AdvanceLeaseClock m => Do(m),
            ChangeAccess m => Do(m, uid),
            _ => throw new ArgumentException($"{request.Command} has no meaning", nameof(request)),
        };
        if (Changes.Count > 0 && Changes[^1].Revision > Revision) _revisions.Add(Keys);
        return new ReferenceResult(status, Revision, previous, outcome);
    }

    /// <summary>Stores a value.</summary>
    public void Put(Key key, ReadOnlyMemory<byte> value, long uid, long lease = 0)
    {
        var before = Keys.GetValueOrDefault(key);
        var revision = Revision + 1;
        Change(key, new KeyValue(
            key, value, before?.CreateRevision ?? revision, revision, (before?.Version ?? 0) + 1, lease, uid));
    }

    /// <summary>Removes a key, which must be there.</summary>
    public void Delete(Key key) => Change(key, null);

    /// <summary>Makes a lease.</summary>
    public void Grant(long id, long uid, long timeToLive) =>
        Leases = Leases.Add(
            id, new ReferenceLease(id, uid, timeToLive, LeaseClock == 0 ? 0 : LeaseClock + MaxClockStep));

    private void Change(Key key, KeyValue? after)
    {
        var before = Keys.GetValueOrDefault(key);
        Changes.Add(new ReferenceChange(Revision + 1, key, before, after));
        Keys = after is null ? Keys.Remove(key) : Keys.SetItem(key, after);
        if (before is { Lease: < 0 } && before.Lease != after?.Lease) Leases = Leases.Remove(before.Lease);
    }

    private WriteStatus Do(IReadOnlyList<WriteOperation> operations, long uid)
    {
        if (!operations.All(Holds)) return WriteStatus.ConditionFailed;
        foreach (var operation in operations)
        {
            var before = Keys.GetValueOrDefault(operation.Key);
            if (operation.Kind == OperationKind.Put) Put(operation.Key, operation.Value, uid);
            else if (operation.Kind == OperationKind.Delete && before is not null) Delete(operation.Key);
            else if (operation.Kind == OperationKind.Increment)
                Put(operation.Key, Sum(before, operation.Value)!, uid, before?.Lease ?? 0);
        }

        return WriteStatus.Done;
    }

    private bool Holds(WriteOperation operation)
    {
        var before = Keys.GetValueOrDefault(operation.Key);
        return (operation.ExpectedUid is not { } expected || expected == (before?.Uid ?? 0))
            && (operation.Kind != OperationKind.Increment || Sum(before, operation.Value) is not null);
    }

    /// <summary>Both as decimal numbers of 64 bits; null if one is none, or the sum.</summary>
    private static byte[]? Sum(KeyValue? counter, ReadOnlyMemory<byte> more)
    {
        if (Number(counter?.Value ?? "0"u8.ToArray()) is not { } a || Number(more) is not { } b) return null;
        return a + b >= long.MinValue && a + b <= long.MaxValue ? Encoding.UTF8.GetBytes($"{a + b}") : null;
    }

    private static Int128? Number(ReadOnlyMemory<byte> value)
    {
        var text = Encoding.UTF8.GetString(value.Span);
        return long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            && $"{number}" == text ? number : null;
    }

    private WriteStatus Do(GrantLease grant, long uid)
    {
        var id = grant.Lease == 0 ? uid : grant.Lease;
        if (Leases.ContainsKey(id)) return WriteStatus.LeaseExists;
        Grant(id, uid, grant.TimeToLive);
        return WriteStatus.Done;
    }

    private WriteStatus Do(RevokeLease revoke)
    {
        if (!Leases.TryGetValue(revoke.Lease, out var lease)) return WriteStatus.LeaseUnknown;
        if (revoke.Granted != 0 && revoke.Granted != lease.Granted) return WriteStatus.LeaseUnknown;
        End(revoke.Lease);
        return WriteStatus.Done;
    }

    private WriteStatus Do(EndLeases ended)
    {
        foreach (var (id, granted) in ended.Leases)
            if (Leases.TryGetValue(id, out var lease) && lease.Granted == granted) End(id);
        return WriteStatus.Done;
    }

    private WriteStatus Do(AdvanceLeaseClock advance)
    {
        var before = LeaseClock;
        var elapsed = advance.IsTakeover ? advance.Elapsed : Math.Min(advance.Elapsed, MaxClockStep);
        LeaseClock = Math.Max(1, before + elapsed);
        foreach (var lease in Leases.Values)
        {
            var from = lease.CountedFrom;
            if (advance.Renewed.Contains(lease.Id)) from = 0;
            else if (advance.IsTakeover && (from == 0 || from > before)) from = LeaseClock;
            else if (advance.IsTakeover && lease.Id > 0) from += elapsed;
            Leases = Leases.SetItem(lease.Id, lease with { CountedFrom = from });
        }

        return WriteStatus.Done;
    }

    private WriteStatus Do(ChangeAccess change, long uid)
    {
        if (Access.After(change, uid) is not { } next) return WriteStatus.Invalid;
        Access = next;
        return WriteStatus.Done;
    }

    private void End(long lease)
    {
        foreach (var item in Keys.Values.Where(k => k.Lease == lease)) Delete(item.Key);
        Leases = Leases.Remove(lease);
    }

    private WriteStatus Do(Compact compact)
    {
        if (compact.Revision > Revision) return WriteStatus.RevisionUnknown;
        if (compact.Revision <= Compacted) return WriteStatus.Compacted;
        Compacted = compact.Revision;
        return WriteStatus.Done;
    }
}
