using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Differential.Etcd;
using RecoverKV.Simulation;

namespace RecoverKV.Differential;

/// <summary>Draws requests: of few keys, values, leases and revisions, so that everything meets; a few of them are
/// bad.</summary>
/// <param name="random">Draws them.</param>
/// <param name="atPort">Adds what etcd's API takes and the native one refuses: ranges that end before they start, and
/// negative numbers. It also adds users and roles, large values, and more transactions that only read.</param>
internal sealed class Requests(Prng random, bool atPort)
{
    private const double Bad = 0.01;

    // Neighbours, prefixes of others, and the end of all keys. No more than twelve: see KnownDifferences.
    private static readonly Key[] Keys =
    [
        new byte[] { 1 }, "a", new byte[] { (byte)'a', 0 }, "aa", "ab", new byte[] { (byte)'a', 0xFF }, "b", "ba", "c",
        new byte[] { 0xFF }, new byte[] { 0xFF, 0xFF },
    ];

    private static readonly ReadOnlyMemory<byte>[] Values =
        [default, "0"u8.ToArray(), "1"u8.ToArray(), "10"u8.ToArray()];

    // A few of these make a result that exceeds the smallest frame size.
    private static readonly ReadOnlyMemory<byte> LargeValue = Enumerable.Repeat((byte)'x', 16 * 1024).ToArray();

    // Revisions of keys that were read: conditions on others hardly ever hold.
    private readonly Queue<long> _seen = new([1]);

    // Whether the request that is being drawn may have empty ranges: see KnownDifferences.
    private bool _hasEmptyRanges = true;

    private AccessRequests? Access => atPort ? field ??= new AccessRequests(random, Range) : null;

    /// <summary>The present revision.</summary>
    public long Revision { get; private set; } = 1;

    /// <summary>The first revision that can be read.</summary>
    public long Compacted { get; private set; }

    /// <summary>What was answered shapes what comes next.</summary>
    public void Learn(Request request, Answer answer)
    {
        Access?.Learn(request, answer);
        if (answer.Refusal is not null) return;
        Revision = answer.Revision;
        if (request is Request.Order { Command: Compact compact }) Compacted = compact.Revision;
        foreach (var item in answer.Outcome?.Items ?? [])
        {
            _seen.Enqueue(item.CreateRevision);
            _seen.Enqueue(item.ModRevision);
        }

        while (_seen.Count > 20) _seen.Dequeue();
    }

    public Request Next()
    {
        if (Access?.Next() is { } request) return request;
        var user = AnyUser();
        return KeysOrLeases() with { User = user };
    }

    /// <summary>Draws the user for whom the next request or watch is drawn.</summary>
    public string? AnyUser()
    {
        if (Access is null) return Request.Root;
        var user = Access.AnyUser();
        _hasEmptyRanges = !Access.Restricts(user);
        return user;
    }

    private Request KeysOrLeases() => random.Below(1000) switch
    {
        < 250 => new Request.Operate(WithLargeValue(Put(AnyKey()))),
        < 340 => new Request.Operate(new TransactionOperation.Delete(Range(), random.Chance(0.5))),
        < 600 => new Request.Operate(new TransactionOperation.Read(WithNegative(Query()))),
        < 920 => new Request.Operate(new TransactionOperation.Nested(
            Transaction(2, readsOnly: atPort && random.Chance(0.2)))),
        < 955 => new Request.Order(new GrantLease(Lease(), random.Chance(0.1)
            ? 9_000_000_001_000
            : 1000 * random.Between(100_000, 100_003))),
        < 970 => new Request.Order(new RevokeLease(Lease())),
        < 990 => new Request.ShowLease(Lease()),
        < 995 => new Request.ListLeases(),
        _ => new Request.Order(new Compact(random.Chance(0.2) ? Revision : AnyRevision())),
    };

    public WatchRequest Watch(long id)
    {
        var (range, from) = (Range(), random.Chance(0.5) ? 0 : AnyRevision());
        if (atPort && random.Chance(0.3)) from = Math.Max(0, Compacted - random.Below(2));
        var (withoutPuts, withoutDeletes) = (random.Chance(0.2), random.Chance(0.2));
        return new WatchRequest(
            id, KeyWithin(range).Length == 0 ? KeyRange.All : range, from, random.Chance(0.5), withoutPuts,
            withoutDeletes && !withoutPuts);
    }

    /// <summary>Some key of a range that has one.</summary>
    public Key KeyWithin(KeyRange range) =>
        Keys.Where(range.Contains).ToList() is { Count: > 0 } keys ? random.Pick(keys) : new Key(range.From);

    private Key AnyKey() => random.Chance(Bad) ? default : random.Pick(Keys);

    private KeyRange Range()
    {
        var range = AnyRange();
        return range.IsEmpty && !_hasEmptyRanges ? Range() : range;
    }

    private KeyRange AnyRange()
    {
        Key one = AnyKey(), other = AnyKey();
        if (atPort && other.Length > 0 && other < one && random.Chance(0.1))
            return KeyRange.OfBounds(one.Bytes, other.Bytes);
        return random.Below(10) switch
        {
            < 5 => KeyRange.Only(one),
            5 => KeyRange.Prefix(one),
            6 => KeyRange.Between(one, null),
            7 => KeyRange.All,
            _ => one < other ? KeyRange.Between(one, other) : KeyRange.Between(other, one),
        };
    }

    private long Lease() => random.Between(1, 4);

    // From a little before history to a little behind it.
    private long AnyRevision() => Math.Max(1, Compacted - 1 + random.Below((int)(Revision - Compacted) + 4));

    private TransactionOperation.Put Put(Key key)
    {
        var (keepValue, keepLease) = (random.Chance(0.1), random.Chance(0.1));
        return new TransactionOperation.Put(
            key, keepValue && !random.Chance(0.1) ? default : random.Pick(Values),
            random.Chance(keepLease ? 0.1 : 0.3) ? Lease() : 0, 0, random.Chance(0.4), keepValue, keepLease);
    }

    private TransactionOperation.Put WithLargeValue(TransactionOperation.Put put) =>
        atPort && !put.KeepValue && random.Chance(0.7) ? put with { Value = LargeValue } : put;

    private RangeQuery Query() => new()
    {
        Range = Range(),
        Limit = random.Chance(0.4) ? random.Between(1, 5) : 0,
        Revision = random.Chance(0.4) ? AnyRevision() : 0,
        SortBy = random.Chance(0.4) ? random.Pick(Enum.GetValues<SortTarget>()) : SortTarget.Key,
        Descending = random.Chance(0.3),
        KeysOnly = random.Chance(0.1),
        CountOnly = random.Chance(0.1),
        MinModRevision = Bound(),
        MaxModRevision = Bound(),
        MinCreateRevision = Bound(),
        MaxCreateRevision = Bound(),
    };

    private RangeQuery WithNegative(RangeQuery query) => !atPort ? query : random.Below(100) switch
    {
        0 => query with { Limit = -2 },
        1 => query with { Revision = -1 },
        2 => query with { MinModRevision = -1 },
        3 => query with { MaxModRevision = -1 },
        4 => query with { MinCreateRevision = -1 },
        5 => query with { MaxCreateRevision = -1 },
        _ => query,
    };

    private long Bound() => random.Chance(0.1) ? Seen() : 0;

    private long Seen() => random.Pick([.. _seen]) + random.Below(2);

    private Transaction Transaction(int depth, bool readsOnly)
    {
        if (atPort && !readsOnly && random.Chance(Bad)) return PutAndDelete(AnyKey());
        // Most of them change no key twice.
        var keys = new Queue<Key>(random.Sample(Keys, Keys.Length));
        return new Transaction(
            [.. Enumerable.Range(0, random.Below(4)).Select(_ => Condition())], Operations(keys, depth, readsOnly),
            Operations(keys, depth, readsOnly));
    }

    // The one way to change a key twice in a revision.
    private Transaction PutAndDelete(Key key)
    {
        static TransactionOperation Alone(TransactionOperation operation) =>
            new TransactionOperation.Nested(new Transaction([], [operation], []));
        return new Transaction([], [Alone(Put(key)), Alone(new TransactionOperation.Delete(KeyRange.Only(key)))], []);
    }

    private TransactionOperation[] Operations(Queue<Key> keys, int depth, bool readsOnly)
    {
        var count = random.Chance(Bad) ? EtcdProcess.TransactionLimit + 1 : random.Below(4);
        return [.. Enumerable.Range(0, count).Select(_ => Operation(keys, depth, readsOnly))];
    }

    private TransactionOperation Operation(Queue<Key> keys, int depth, bool readsOnly)
    {
        var key = random.Chance(0.9) && keys.TryDequeue(out var next) ? next : AnyKey();
        return (readsOnly ? 6 + random.Below(4) : random.Below(10)) switch
        {
            < 4 => Put(key),
            < 6 => new TransactionOperation.Delete(
                random.Chance(0.7) ? KeyRange.Only(key) : KnownDifferences.WithEnd(Range()), random.Chance(0.5)),
            9 when depth > 0 => new TransactionOperation.Nested(Transaction(depth - 1, readsOnly)),
            _ => new TransactionOperation.Read(Query()),
        };
    }

    private Condition Condition()
    {
        var target = random.Pick(Enum.GetValues<ConditionTarget>());
        return new Condition(
            random.Chance(0.8) ? KeyRange.Only(AnyKey()) : Range(), target,
            random.Pick(Enum.GetValues<Comparison>()), target switch
            {
                ConditionTarget.Version => random.Below(4),
                ConditionTarget.Lease => random.Below(5),
                ConditionTarget.Value => 0,
                _ => random.Chance(0.2) ? 0 : Seen(),
            },
            target == ConditionTarget.Value ? random.Pick(Values) : default);
    }
}
