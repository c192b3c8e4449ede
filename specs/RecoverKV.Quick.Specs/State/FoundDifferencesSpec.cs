using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.State;

/// <summary>Where the state once meant something else than etcd, or than itself.</summary>
public sealed class FoundDifferencesSpec
{
    private readonly KeyValueState _state = new();
    private long _number;

    public FoundDifferencesSpec() => Apply(WriteRequestCodec.Create(0, 1, 0, []));

    private WriteAnswer Apply(WriteRequest request) => _state.Apply(_state.Applied.Next, request);

    private WriteRequest Request(Command command) => WriteRequestCodec.Create(1, ++_number, 0, [], command: command);

    private WriteAnswer Do(params TransactionOperation[] operations) =>
        Apply(Request(new Transaction([], operations, [])));

    private static TransactionOperation.Put Put(string key, string value) =>
        new(key, new Key(value).Bytes);

    private static TransactionOperation.Read Read(string key, long revision) =>
        new(new RangeQuery { Range = KeyRange.Only(key), Revision = revision });

    /// <summary>It was answered with what the key was later.</summary>
    [Fact]
    public void A_retried_transaction_does_not_read_a_revision_that_was_given_up_since()
    {
        Do(Put("a", "1"));
        Do(Put("a", "2"));
        Do(Put("a", "3"));
        var request = Request(new Transaction([], [Read("a", 2), Put("b", "1")], []));
        Assert.Equal("1", Apply(request).Transaction!.Outcomes[0].Items[0].Text);

        Apply(Request(new Compact(2)));
        Assert.Equal("1", Apply(request).Transaction!.Outcomes[0].Items[0].Text);
        Apply(Request(new Compact(3)));
        var retried = Apply(request);

        Assert.Equal((WriteStatus.Done, 5), (retried.Status, retried.Revision));
        Assert.True(retried.Transaction!.IsOmitted);
    }

    [Fact]
    public void Of_several_things_that_are_wrong_in_a_transaction_those_of_puts_are_told_first()
    {
        var unbound = new TransactionOperation.Put("a", default, Lease: 7);
        var unkept = new TransactionOperation.Put("a", default, KeepValue: true);
        var nested = new TransactionOperation.Nested(new Transaction([], [unbound], []));
        Assert.Equal(WriteStatus.RevisionUnknown, Do(Read("a", 9)).Status);
        Assert.Equal(WriteStatus.LeaseUnknown, Do(Read("a", 9), unbound).Status);
        Assert.Equal(WriteStatus.LeaseUnknown, Do(Read("a", 9), nested, unkept).Status);
        Assert.Equal(WriteStatus.KeyUnknown, Do(Read("a", 9), unkept, nested).Status);
    }

    /// <summary>It was never told anything, nor that it could not be.</summary>
    [Fact]
    public void A_watch_of_a_range_without_keys_is_refused()
    {
        string? Check(KeyRange range) => _state.Check(new WatchRequest(1, range));
        Assert.Contains(
            "range of a watch must not be empty", Check(KeyRange.Between("a", "a")), StringComparison.Ordinal);
        Assert.Contains("empty", Check(KeyRange.Only(default)), StringComparison.Ordinal);
        Assert.Null(Check(KeyRange.Only("a")));
        Assert.Null(Check(KeyRange.All));
    }
}
