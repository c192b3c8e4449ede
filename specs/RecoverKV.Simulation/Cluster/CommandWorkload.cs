using System.Globalization;
using System.Text;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Linearizability;

namespace RecoverKV.Simulation.Cluster;

/// <summary>A write that is about to be sent.</summary>
/// <param name="Operations">Of a plain one.</param>
/// <param name="Command">Of another one.</param>
/// <param name="Actions">What the history says of it; null for what is not part of it.</param>
internal sealed record DrawnWrite(
    WriteOperation[] Operations, Command? Command = null, KeyAction[]? Actions = null);

/// <summary>Draws what a client does besides plain reads and writes of its keys. Transactions on these are conditions
/// and puts, as a search can follow them; anything else happens to the shared keys.</summary>
internal sealed class CommandWorkload(Scenario scenario, Workload workload, Prng random)
{
    private readonly RequestLimits _limits = new(
        scenario.Options.MaxRequestBytes, scenario.Options.MaxKeyBytes, scenario.Options.MaxValueBytes);

    /// <summary>The highest revision that the client was told.</summary>
    public long Revision { get; set; } = 1;

    /// <summary>The lease that the client has; 0: none.</summary>
    public long Lease { get; set; }

    public DrawnWrite Write() => random.Below(14) switch
    {
        < 4 => Swap(),
        < 7 => new DrawnWrite([.. random.Sample(Values.Shared, random.Between(1, 2)).Select(Increment)]),
        7 => new DrawnWrite([], new Compact(OldRevision())),
        8 => new DrawnWrite([.. random.Sample(Values.Shared, random.Between(1, 4)).Select(PutOrDelete)]),
        _ => new DrawnWrite([], Valid()),
    };

    public Key[] Read() => [.. random.Sample(Values.Shared, random.Between(1, Values.Shared.Count))];

    /// <summary>Of a scan.</summary>
    public RangeQuery Query() => new()
    {
        Revision = random.Chance(0.7) ? OldRevision() : 0,
        KeysOnly = random.Chance(0.2),
        CountOnly = random.Chance(0.2),
        MinModRevision = random.Chance(0.1) ? OldRevision() : 0,
        MaxModRevision = random.Chance(0.1) ? OldRevision() : 0,
        MinCreateRevision = random.Chance(0.1) ? OldRevision() : 0,
        MaxCreateRevision = random.Chance(0.1) ? OldRevision() : 0,
    };

    /// <summary>Or, seldom, one that may not be there yet.</summary>
    public long OldRevision() =>
        Math.Max(1, Revision + random.OneOf(0, 0, 0, 2) - random.Below(random.OneOf(1, 5, 50, 500)));

    /// <summary>In one write: some keys have the values that were seen last, and others get new ones.</summary>
    public DrawnWrite Swap()
    {
        var keys = workload.Read();
        var conditions = new List<Condition>();
        var actions = new List<KeyAction>();
        var then = new List<TransactionOperation>();
        foreach (var index in keys)
        {
            var key = Values.Key(index);
            long? expected = random.Chance(0.6) ? workload.Seen(index) : null;
            if (expected is { } value)
                conditions.Add(value == 0 ? Condition.Absent(key) : Condition.ValueIs(key, workload.ValueOf(value)));
            var kind = random.OneOf(ActionKind.Put, ActionKind.Put, ActionKind.Delete, ActionKind.Check);
            var put = kind == ActionKind.Put ? workload.NewValue() : default;
            actions.Add(new KeyAction(kind, index, kind == ActionKind.Put ? Values.Id(put) : 0, expected));
            then.Add(kind switch
            {
                ActionKind.Put => new TransactionOperation.Put(key, put, ReturnPrevious: true),
                ActionKind.Delete => new TransactionOperation.Delete(KeyRange.Only(key), ReturnPrevious: true),
                _ => Get(key),
            });
        }

        return new DrawnWrite(
            [], new Transaction(conditions, then, [.. keys.Select(k => Get(Values.Key(k)))]), [.. actions]);
    }

    private static TransactionOperation.Read Get(Key key) => new(new RangeQuery { Range = KeyRange.Only(key) });

    private WriteOperation Increment(Key key)
    {
        var more = random.OneOf(1, 1, 1, -7, long.MaxValue - 3);
        return new WriteOperation(
            OperationKind.Increment, key, Encoding.UTF8.GetBytes(more.ToString(CultureInfo.InvariantCulture)));
    }

    private WriteOperation PutOrDelete(Key key) => random.Chance(0.5)
        ? new WriteOperation(OperationKind.Put, key, workload.NewValue())
        : new WriteOperation(OperationKind.Delete, key, default);

    private Transaction Valid()
    {
        while (true)
        {
            var transaction = AnyTransaction(2);
            if (_limits.Check(WriteRequestCodec.Create(1, 1, 0, [], command: transaction)) is null) return transaction;
        }
    }

    private Transaction AnyTransaction(int depth) => new(
        [.. Some(2, AnyCondition)], [.. Some(4, () => AnyOperation(depth))], [.. Some(2, () => AnyOperation(depth))]);

    private IEnumerable<T> Some<T>(int most, Func<T> draw) =>
        Enumerable.Range(0, random.Between(0, most)).Select(_ => draw());

    private KeyRange AnyRange()
    {
        var keys = random.Sample(Values.Shared, 2);
        return random.Below(4) switch
        {
            0 => KeyRange.Prefix("m"),
            1 => KeyRange.Between(keys.Min(), keys.Max()),
            _ => KeyRange.Only(keys[0]),
        };
    }

    private Condition AnyCondition()
    {
        var target = random.OneOf(Enum.GetValues<ConditionTarget>());
        return new Condition(
            AnyRange(), target, random.OneOf(Enum.GetValues<Comparison>()),
            target switch
            {
                ConditionTarget.Value => 0,
                ConditionTarget.Version => random.Below(4),
                ConditionTarget.Lease => random.OneOf(0, Lease),
                _ => random.Chance(0.5) ? 0 : OldRevision(),
            },
            target == ConditionTarget.Value ? Encoding.UTF8.GetBytes($"{random.Below(10)}") : default);
    }

    private TransactionOperation AnyOperation(int depth) => random.Below(depth == 0 ? 8 : 10) switch
    {
        < 4 => AnyPut(random.Pick(Values.Shared)),
        4 => new TransactionOperation.Delete(AnyRange(), random.Chance(0.5)),
        < 8 => new TransactionOperation.Read(Query() with
        {
            Range = AnyRange(),
            Revision = random.Chance(0.3) ? OldRevision() : 0,
            Limit = random.OneOf(0, 0, 1, 2),
            SortBy = random.OneOf(Enum.GetValues<SortTarget>()),
            Descending = random.Chance(0.3),
        }),
        _ => new TransactionOperation.Nested(AnyTransaction(depth - 1)),
    };

    private TransactionOperation.Put AnyPut(Key key)
    {
        var put = new TransactionOperation.Put(key, workload.NewValue(), ReturnPrevious: random.Chance(0.5));
        return random.Below(8) switch
        {
            0 => put with { KeepValue = true, Value = default },
            1 => put with { KeepLease = true },
            2 => put with { Lease = Lease },
            3 => put with { Lease = 1_000_000 + random.Below(scenario.Clients + 1) },
            4 when scenario.Coordination.Leases => put with
            {
                TimeToLive = random.Between(
                    scenario.Coordination.ShortestLease, scenario.Coordination.LongestLease),
            },
            _ => put,
        };
    }
}
