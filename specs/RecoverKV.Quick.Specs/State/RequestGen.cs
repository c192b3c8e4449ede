using System.Text;
using CsCheck;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.State;

/// <summary>Arbitrary requests of few keys, values, leases and revisions, so that they have to do with each other. Some
/// break a limit.</summary>
internal static class RequestGen
{
    public static readonly Gen<Key> AKey =
        Of("a", "aa", "ab", "b", "c", "d", "\0grpc-x", "\0z").Select(k => new Key(k));

    private static readonly Gen<ReadOnlyMemory<byte>> AValue = Of("", "x", "1", "-7", "9223372036854775806", "xyz")
        .Select(v => new ReadOnlyMemory<byte>(Encoding.UTF8.GetBytes(v)));

    private static readonly Gen<long> ALease = Gen.Long[0, 4];
    private static readonly Gen<long> ANumber = Gen.Frequency((3, Gen.Const(0L)), (2, Gen.Long[0, 40]));

    public static readonly Gen<KeyRange> ARange = Gen.Frequency(
        (4, AKey.Select(KeyRange.Only)), (2, AKey.Select(KeyRange.Prefix)), (1, Gen.Const(KeyRange.All)),
        (1, AKey.Select(k => KeyRange.Between(k, null))),
        (2, Gen.Select(AKey, AKey, (a, b) => a < b ? KeyRange.Between(a, b) : KeyRange.Between(b, a))));

    private static readonly Gen<Condition> ACondition = Gen.Select(
        ARange, Gen.Enum<ConditionTarget>(), Gen.Enum<Comparison>(), ANumber, AValue,
        (range, target, comparison, number, value) => target == ConditionTarget.Value
            ? new Condition(range, target, comparison, 0, value)
            : new Condition(range, target, comparison, number));

    private static readonly Gen<RangeQuery> AQuery = Gen.Select(
        ARange, Gen.Enum<SortTarget>(), Gen.Select(Gen.Bool, Gen.Bool, Gen.Int[0, 5]), ANumber, ANumber,
        Gen.Select(ANumber, ANumber, Gen.Int[0, 5]),
        (range, sortBy, flags, limit, revision, bounds) => new RangeQuery
        {
            Range = range,
            SortBy = sortBy,
            Descending = flags.Item1,
            KeysOnly = flags.Item2,
            CountOnly = flags.Item3 == 0,
            Limit = limit,
            Revision = revision,
            MinModRevision = bounds.Item3 == 0 ? bounds.Item1 : 0,
            MaxModRevision = bounds.Item3 == 1 ? bounds.Item1 : 0,
            MinCreateRevision = bounds.Item3 == 0 ? bounds.Item2 : 0,
            MaxCreateRevision = bounds.Item3 == 2 ? bounds.Item2 : 0,
        });

    private static readonly Gen<TransactionOperation> APut = Gen.Select(
        AKey, AValue, ALease, Gen.Bool, Gen.Int[0, 9],
        TransactionOperation (key, value, lease, previous, kind) => kind switch
        {
            0 => new TransactionOperation.Put(key, default, lease, 0, previous, KeepValue: true),
            1 => new TransactionOperation.Put(key, value, 0, 0, previous, KeepLease: true),
            2 => new TransactionOperation.Put(key, default, 0, 0, previous, KeepValue: true, KeepLease: true),
            3 => new TransactionOperation.Put(key, value, 0, 500, previous),
            _ => new TransactionOperation.Put(key, value, kind < 6 ? lease : 0, 0, previous),
        });

    private static Gen<Transaction> ATransaction(int depth)
    {
        var operation = Gen.Frequency(
            (4, APut),
            (2, Gen.Select(ARange, Gen.Bool, TransactionOperation (r, p) => new TransactionOperation.Delete(r, p))),
            (3, AQuery.Select(TransactionOperation (q) => new TransactionOperation.Read(q))),
            (depth, depth == 0
                ? APut
                : ATransaction(depth - 1).Select(TransactionOperation (t) => new TransactionOperation.Nested(t))));
        return Gen.Select(
            ACondition.Array[0, 2], operation.Array[0, 4], operation.Array[0, 2],
            (c, t, e) => new Transaction(c, t, e));
    }

    public static readonly Gen<Transaction> AnyTransaction = ATransaction(2);

    private static readonly Gen<Command> ACommand = Gen.Frequency(
        (8, AnyTransaction.Select(Command (t) => t)),
        (3, Gen.Select(ALease, Command (l) => new GrantLease(l, 1000))),
        (1, Gen.Select(Gen.Long[1, 4], Gen.Long[0, 9], Command (l, g) => new RevokeLease(l, g < 5 ? 0 : g))),
        (1, Gen.Long[1, 40].Select(Command (r) => new Compact(r))));

    private static readonly Gen<WriteOperation[]> Operations = Gen.Select(
        Gen.Int[0, 5], AKey, AValue, Gen.Int[0, 20],
        (kind, key, value, expected) => kind switch
        {
            0 => new WriteOperation(OperationKind.Delete, key, default),
            1 => new WriteOperation(OperationKind.Check, key, default, expected),
            2 => new WriteOperation(OperationKind.Increment, key, new byte[] { (byte)('0' + expected % 10) }),
            _ => new WriteOperation(OperationKind.Put, key, value),
        }).Array[1, 3];

    /// <summary>Makes a request of a session and a number.</summary>
    public static readonly Gen<Func<long, long, WriteRequest>> Any = Gen.OneOf(
        Operations.Select(Func<long, long, WriteRequest> (o) =>
            (session, number) => WriteRequestCodec.Create(session, number, 0, o)),
        ACommand.Select(Func<long, long, WriteRequest> (c) =>
            (session, number) => WriteRequestCodec.Create(session, number, 0, [], command: c)));

    private static Gen<string> Of(params string[] texts) => Gen.Int[0, texts.Length - 1].Select(i => texts[i]);
}
