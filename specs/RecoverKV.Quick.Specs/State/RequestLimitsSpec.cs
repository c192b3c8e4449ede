using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.State.StateKit;

namespace RecoverKV.Specs.State;

/// <summary>What a write with a command must keep to before it enters the log.</summary>
public sealed class RequestLimitsSpec
{
    private static readonly RequestLimits Limits = new(1000, 10, 20, 3);

    private static string? Check(Command command) =>
        Limits.Check(WriteRequestCodec.Create(1, 1, 0, [], command: command));

    private static string? Check(params TransactionOperation[] operations) => Check(Then(operations));

    private static TransactionOperation.Nested Either(TransactionOperation then, TransactionOperation otherwise) =>
        new(new Transaction([], [then], [otherwise]));

    private static TransactionOperation.Nested Nested(params TransactionOperation[] operations) =>
        new(Then(operations));

    [Fact]
    public void A_key_is_changed_once_by_the_rules_of_etcd()
    {
        static bool Clash(params TransactionOperation[] operations) => IsClash(Then(operations));
        var all = KeyRange.All;
        Assert.True(Clash(APut("k"), APut("k")));
        Assert.True(Clash(APut("k"), ADelete("k")));
        Assert.True(Clash(ADelete(KeyRange.Prefix("k")), APut("k1")));
        Assert.True(Clash(APut("k"), Nested(APut("k"))));
        Assert.True(Clash(Nested(APut("k")), Nested(APut("k"))));
        Assert.True(Clash(Nested(APut("k")), ADelete(all)));
        Assert.True(Clash(APut("k"), Nested(ADelete("k"))));
        Assert.True(Clash(Nested(ADelete("k")), Nested(APut("k"))));
        Assert.True(Clash(Nested(Either(APut("k"), APut("l"))), APut("l")));
        // Also where it would not be done.
        Assert.True(IsClash(new Transaction([], [], [APut("k"), APut("k")])));

        // The ways of one transaction exclude each other; deletions never clash.
        Assert.False(IsClash(new Transaction([], [APut("k")], [APut("k")])));
        Assert.False(Clash(Either(APut("k"), APut("k")), APut("l")));
        Assert.False(Clash(Either(APut("k"), ADelete("k"))));
        Assert.False(Clash(ADelete("k"), ADelete(all)));
        Assert.False(Clash(ADelete(KeyRange.Prefix("k")), APut("l")));
        // A nested one may delete what another one before it has put.
        Assert.False(Clash(Nested(APut("k")), Nested(ADelete("k"))));
        Assert.False(Clash(ARead(all), APut("k"), ARead(all)));
    }

    private static bool IsClash(Transaction transaction)
    {
        var wrong = (Limits with { Transaction = 10 }).Check(
            WriteRequestCodec.Create(1, 1, 0, [], command: transaction));
        return wrong is null ? false
            : wrong == "a transaction must not change a key twice" ? true
            : throw new FormatException(wrong);
    }

    [Fact]
    public void Each_level_counts_with_its_longest_list()
    {
        var read = ARead(KeyRange.All);
        Assert.Null(Check(read, read, read));
        Assert.Contains("exceed 3 conditions or operations", Check(read, read, read, read), StringComparison.Ordinal);
        Assert.Null(Check(new Transaction([.. Enumerable.Repeat(Condition.Exists("k"), 3)], [read], [read, read])));
        Assert.NotNull(Check(new Transaction([.. Enumerable.Repeat(Condition.Exists("k"), 4)], [], [])));
        Assert.Null(Check(Nested(read, read)));
        Assert.NotNull(Check(Nested(read, read, read)));
        // The lists of others on the same level do not count.
        Assert.Null(Check(Nested(read), Nested(read)));
        Assert.NotNull(Check(Nested(Nested(read)), read));
    }

    [Fact]
    public void What_makes_no_sense_is_refused_in_words()
    {
        static void Refused(string says, Command command) =>
            Assert.Contains(says, Check(command), StringComparison.Ordinal);
        static void RefusedPut(string says, TransactionOperation.Put put) => Refused(says, Then(put));

        var put = APut("k");
        RefusedPut("a key must not be empty", put with { Key = default });
        RefusedPut("a key must not exceed 10 bytes, got 11", APut(new string('k', 11)));
        RefusedPut("a value must not exceed 20 bytes, got 21", APut("k", new string('v', 21)));
        RefusedPut("a put cannot both set a value and keep the current one", put with { KeepValue = true });
        RefusedPut("a put cannot both set a lease and keep", put with { KeepLease = true, Lease = 7 });
        RefusedPut("a put cannot both set a lease and keep", put with { KeepLease = true, TimeToLive = 7 });
        RefusedPut("a lease id must be positive", put with { Lease = -4097 });
        RefusedPut("a put cannot have both a lease and a time to live", put with { Lease = 7, TimeToLive = 7 });
        RefusedPut("a time to live must be 1 to 9000000000000 milliseconds", put with { TimeToLive = -1 });
        Refused("a key must not be empty", Then(ARead(KeyRange.Only(""))));
        Refused("a range bound must not exceed 10 bytes", Then(ADelete(KeyRange.Only(new string('k', 11)))));
        Refused(
            "a range must not end before it starts", Then(ARead(KeyRange.OfBounds("b"u8.ToArray(), "a"u8.ToArray()))));
        Refused("a revision or limit is negative", Then(ARead(KeyRange.All, -1)));
        Refused("a revision or limit is negative", Then(
            new TransactionOperation.Read(new RangeQuery { Limit = -1 })));
        Refused("a key must not be empty", new Transaction([Condition.Exists("")], [], []));
        Refused("a key must not exceed 10 bytes", new Transaction([], [], [Nested(APut(new string('k', 11)))]));
        Refused("a lease id must be positive", new GrantLease(-1, 1000));
        Refused("a lease id must be positive", new RevokeLease(0));
        Refused("a time to live must be 1 to 9000000000000 milliseconds", new GrantLease(1, 0));
        Refused("a time to live must be 1 to 9000000000000 milliseconds", new GrantLease(1, 9_000_000_000_001));
        Refused("a revision must be at least 1", new Compact(0));
        Refused("only the sequencer can expire leases", new EndLeases([(1, 2)]));
        Assert.Null(Check(new GrantLease(0, 9_000_000_000_000)));
        Assert.Null(Check(APut(new string('k', 10), new string('v', 20))));
    }

    [Fact]
    public void A_counter_is_changed_once_in_a_write_by_a_number()
    {
        static string? Check(params WriteOperation[] operations) =>
            Limits.Check(WriteRequestCodec.Create(1, 1, 0, operations));
        var add = new WriteOperation(OperationKind.Increment, "n", "1"u8.ToArray());
        Assert.Null(Check(add, add with { Key = "m" }, new WriteOperation(OperationKind.Put, "k", default)));
        Assert.Equal("a write must not change a counter twice", Check(add, add));
        Assert.Equal(
            "a write must not change a counter twice",
            Check(new WriteOperation(OperationKind.Delete, "n", default), add));
        Assert.Equal("the increment is not a 64-bit integer", Check(add with { Value = "one"u8.ToArray() }));
        Assert.Equal("unknown operation kind", Check(add with { Kind = (OperationKind)9 }));
    }
}
