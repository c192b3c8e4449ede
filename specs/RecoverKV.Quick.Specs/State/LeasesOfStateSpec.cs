using CsCheck;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.State.StateKit;

namespace RecoverKV.Specs.State;

/// <summary>R13: leases, and the keys that end with them.</summary>
public sealed class LeasesOfStateSpec
{
    private readonly StateKit _kit = new();

    private long LeaseOf(string key) => _kit.State.Keys.Find(key)!.Value.Fields.Lease;

    private string KeysOf(long lease) => string.Join(' ', _kit.State.StateOf(lease, 0, long.MaxValue).Keys);

    [Fact]
    public void One_without_an_id_has_the_uid_of_its_grant()
    {
        var answer = _kit.Do(new GrantLease(0, 1000));
        Assert.Equal((WriteStatus.Done, 1L), (answer.Status, answer.Revision));
        Assert.Equal(answer.Uid, _kit.State.Leases.Find(answer.Uid)!.Record.Granted);
        Assert.Equal(WriteStatus.LeaseExists, _kit.Do(new GrantLease(answer.Uid, 1000)).Status);
    }

    [Fact]
    public void Its_end_deletes_its_keys_in_one_revision()
    {
        _kit.Do(new GrantLease(7, 1000));
        _kit.Do(Then(APut("b", "v", 7), APut("a", "v", 7), APut("c")));
        Assert.Equal("a b", KeysOf(7));
        var answer = _kit.Do(new RevokeLease(7));
        Assert.Equal((WriteStatus.Done, 3L, "c=v"), (answer.Status, answer.Revision, _kit.All));
        Assert.Equal(["a", "b"], Enumerable.Range(4, 2).Select(n => $"{_kit.State.History[n].Key}"));
        Assert.Null(_kit.State.Leases.Find(7));
    }

    [Fact]
    public void A_key_ends_with_the_lease_that_it_was_put_with_last()
    {
        _kit.Do(new GrantLease(7, 1000));
        _kit.Do(new GrantLease(8, 1000));
        _kit.Do(Then(APut("a", "1", 7), APut("b", "1", 7)));
        _kit.Do(Then(APut("a", "2", 8)));
        _kit.Put("b", "2");
        Assert.Equal(("", "a"), (KeysOf(7), KeysOf(8)));
        Assert.Equal(2, _kit.Do(new RevokeLease(7)).Revision - 2);
        Assert.Equal("a=2 b=2", _kit.All);
        _kit.Run(ADelete("a"));
        Assert.Equal("", KeysOf(8));
    }

    [Fact]
    public void A_time_to_live_is_a_lease_of_one_key_and_goes_with_it()
    {
        var put = new TransactionOperation.Put("a", default, TimeToLive: 500);
        _kit.Do(Then(put, put with { Key = "b" }));
        Assert.True(LeaseOf("a") < 0 && LeaseOf("b") < 0 && LeaseOf("a") != LeaseOf("b"));
        Assert.Equal(500, _kit.State.Leases.Find(LeaseOf("a"))!.Record.TimeToLive);
        // No client sees it among its own.
        Assert.Empty(_kit.State.Leases.From(long.MinValue));
        _kit.Do(Then(put));
        Assert.Equal(2, _kit.State.Leases.Count);
        _kit.Put("a", "stays");
        _kit.Run(ADelete("b"));
        Assert.Equal((0, 0L), (_kit.State.Leases.Count, LeaseOf("a")));
    }

    [Fact]
    public void What_the_sequencer_ends_is_the_lease_that_it_meant()
    {
        var first = _kit.Do(new GrantLease(7, 1000)).Uid;
        _kit.Do(new RevokeLease(7));
        var second = _kit.Do(new GrantLease(7, 1000)).Uid;
        _kit.Do(Then(APut("a", "v", 7), new TransactionOperation.Put("b", default, TimeToLive: 500)));
        _kit.Propose(new EndLeases([(7, first), (8, first)]));
        // Nor may who had the id before end it.
        Assert.Equal(WriteStatus.LeaseUnknown, _kit.Do(new RevokeLease(7, first)).Status);
        Assert.Equal("a=v b=", _kit.All);
        var own = _kit.State.Leases.Find(LeaseOf("b"))!.Record;
        Assert.Equal(3, _kit.Propose(new EndLeases([(7, second), (own.Id, own.Granted)])).Revision);
        Assert.Equal((0, 0), (_kit.State.Count, _kit.State.Leases.Count));
    }

    [Fact]
    public void They_are_in_the_digest_and_in_what_the_state_takes()
    {
        var (digest, bytes) = (_kit.State.Digest, _kit.State.Bytes);
        var request = WriteRequestCodec.Create(1, 100, 0, [], command: new GrantLease(7, 1000));
        var room = _kit.State.RoomFor(request);
        _kit.Apply(request);
        Assert.NotEqual(digest, _kit.State.Digest);
        Assert.Equal(bytes + room, _kit.State.Bytes);
        _kit.Do(new RevokeLease(7));
        Assert.Equal((digest, bytes), (_kit.State.Digest, _kit.State.Bytes));
    }

    [Fact]
    public void Whatever_a_transaction_does_it_takes_no_more_room_than_was_asked_for() =>
        RequestGen.Any.Array[1, 40].Sample(steps =>
        {
            var (kit, number) = (new StateKit(), 0L);
            foreach (var request in steps.Select(s => s(1, ++number)))
            {
                if (new RequestLimits(10_000, 100, 100).Check(request) is not null) continue;
                var most = kit.State.Bytes + kit.State.RoomFor(request);
                kit.Apply(request);
                Assert.InRange(kit.State.Bytes, 0, most);
            }
        }, iter: 300);
}
