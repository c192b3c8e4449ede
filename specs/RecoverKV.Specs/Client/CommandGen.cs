using CsCheck;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Client;

/// <summary>Random ranges, commands, and what transactions did.</summary>
internal static class CommandGen
{
    internal static readonly Gen<long> Number = Gen.OneOf(
        Gen.Const(0L), Gen.Const(1L), Gen.Const(127L), Gen.Const(128L), Gen.Const(long.MaxValue), Gen.Const(-1L),
        Gen.Long);

    internal static readonly Gen<byte[]> Bytes =
        Gen.OneOf(Gen.Byte.Array[0, 5], Gen.Byte.Array[120, 140], Gen.Byte.Array[16_380, 16_390]);

    internal static readonly Gen<Key> AnyKey = Gen.Byte.Array[0, 150].Select(b => new Key(b));

    internal static readonly Gen<KeyRange> Range = Gen.Select(Bytes, Gen.Bool, Bytes)
        .Select((from, ends, to) => ends ? KeyRange.OfBounds(from, to) : KeyRange.OfBounds(from, null));

    internal static readonly Gen<KeyValue> Item =
        Gen.Select(AnyKey, Bytes, Number, Number, Number, Number, Number)
            .Select((k, v, c, m, n, l, u) => new KeyValue(k, v, c, m, n, l, u));

    internal static readonly Gen<RangeQuery> Query =
        Gen.Select(
                Gen.Select(Range, Number, Number, Gen.Enum<SortTarget>()), Gen.Select(Gen.Bool, Gen.Bool, Gen.Bool),
                Gen.Select(Number, Number, Number, Number))
            .Select((what, how, bounds) => new RangeQuery
            {
                Range = what.Item1,
                Limit = what.Item2,
                Revision = what.Item3,
                SortBy = what.Item4,
                Descending = how.Item1,
                KeysOnly = how.Item2,
                CountOnly = how.Item3,
                MinModRevision = bounds.Item1,
                MaxModRevision = bounds.Item2,
                MinCreateRevision = bounds.Item3,
                MaxCreateRevision = bounds.Item4,
            });

    private static readonly Gen<Condition> Condition =
        Gen.Select(Range, Gen.Enum<ConditionTarget>(), Gen.Enum<Comparison>(), Number, Bytes)
            .Select((r, t, c, n, v) => new Condition(r, t, c, n, v));

    internal static readonly Gen<Permission> Permission =
        Gen.Select(Gen.Enum<PermissionType>(), Range).Select((t, r) => new Permission(t, r));

    internal static readonly Gen<string> Name = Gen.String[Gen.Char['a', 'ÿ'], 0, 8];

    internal static readonly Gen<Command> Any = Gen.OneOf(
        Gen.Select(Gen.Enum<AccessAction>(), Name, Name, Bytes, Permission.Null()).Select(
            (a, u, r, h, p) => (Command)new ChangeAccess(a) { User = u, Role = r, Hash = h, Permission = p }),
        Gen.Select(Transaction(2), Gen.Bool).Select((t, u) => (Command)(t with { IsUnbounded = u })),
        Gen.Select(Number, Number).Select((l, t) => (Command)new GrantLease(l, t)),
        Gen.Select(Number, Number).Select((l, g) => (Command)new RevokeLease(l, g)),
        Number.Select(r => (Command)new Compact(r)),
        Gen.Select(Number, Gen.Bool, Number.List[0, 3]).Select((e, t, r) => (Command)new AdvanceLeaseClock(e, t, r)),
        Gen.Select(Number, Number).List[0, 3].Select(l => (Command)new EndLeases(l)));

    internal static readonly Gen<TransactionOutcome> Outcome = OutcomeOf(2);

    private static Gen<Transaction> Transaction(int depth) =>
        Gen.Select(Condition.List[0, 2], Operation(depth).List[0, 3], Operation(depth).List[0, 2])
            .Select((i, t, e) => new Transaction(i, t, e));

    private static Gen<TransactionOperation> Operation(int depth)
    {
        var put = Gen.Select(AnyKey, Bytes, Number, Number, Gen.Bool, Gen.Bool, Gen.Bool)
            .Select((k, v, l, t, p, w, e) => (TransactionOperation)new TransactionOperation.Put(k, v, l, t, p, w, e));
        var delete = Gen.Select(Range, Gen.Bool)
            .Select((r, p) => (TransactionOperation)new TransactionOperation.Delete(r, p));
        var read = Query.Select(q => (TransactionOperation)new TransactionOperation.Read(q));
        return depth == 0
            ? Gen.OneOf(put, delete, read)
            : Gen.OneOf(
                put, delete, read,
                Transaction(depth - 1).Select(t => (TransactionOperation)new TransactionOperation.Nested(t)));
    }

    private static Gen<TransactionOutcome> OutcomeOf(int depth)
    {
        var nested = depth == 0
            ? Gen.Const((TransactionOutcome?)null)
            : Gen.OneOf(Gen.Const((TransactionOutcome?)null), OutcomeOf(depth - 1).Select(o => (TransactionOutcome?)o));
        var operation = Gen.Select(Item.List[0, 2], Number, Gen.Bool, nested)
            .Select((i, c, m, t) => new OperationOutcome(i, c, m, t));
        return Gen.Select(Gen.Bool, operation.List[0, 3], Gen.Bool, Gen.Bool)
            .Select((s, o, i, c) => new TransactionOutcome(s, o, i, c));
    }
}
