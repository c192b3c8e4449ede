using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Protocol;
using static RecoverKV.Specs.State.StateKit;

namespace RecoverKV.Specs.State;

/// <summary>R13: what transactions do, by examples; <see cref="StoreModelSpec"/> has all the others.</summary>
public sealed class TransactionsSpec
{
    private readonly StateKit _kit = new();

    private bool Holds(Condition condition) =>
        _kit.Do(new Transaction([condition], [], [])).Transaction!.Succeeded;

    [Fact]
    public void Conditions_and_reads_that_look_at_all_keys_look_at_so_many()
    {
        const int Some = 1000;
        for (var i = 0; i <= TransactionRun.MaxLookedAt / Some; i++)
            _kit.Do([.. Enumerable.Range(0, Some)
                .Select(k => new WriteOperation(OperationKind.Put, $"{i}/{k}", default))]);
        var all = new Condition(KeyRange.All, ConditionTarget.Version, Comparison.Greater, 0);
        TransactionOperation AllBy(SortTarget order) => new TransactionOperation.Read(
            new RangeQuery { Range = KeyRange.All, SortBy = order, Limit = 1 });
        var some = all with { Range = KeyRange.Prefix("7") };
        Assert.Equal(WriteStatus.Done, _kit.Do(new Transaction([some, some], [AllBy(SortTarget.Key)], [])).Status);
        Assert.Equal(WriteStatus.Invalid, _kit.Do(new Transaction([all], [APut("k")], [])).Status);
        Assert.Equal(WriteStatus.Invalid, _kit.Do(Then(APut("k"), AllBy(SortTarget.Version))).Status);
        Assert.Null(_kit.Value("k"));
        // R9: asked again it would have to look for them in the past.
        _kit.Do(Then(AllBy(SortTarget.Key)));
        var asked = _kit.Last;
        _kit.Put("k", "v");
        Assert.True(_kit.State.Answered(asked, long.MaxValue)!.Transaction!.IsOmitted);
    }

    [Fact]
    public void A_read_for_which_no_room_is_left_says_how_many_there_are()
    {
        _kit.Put("a", "v");
        var read = ARead(KeyRange.Only("a"));
        var size = RangesCodec.SizeOf(_kit.Run(read).Items[0]);
        foreach (var room in new[] { size - 1, size, size + 1 })
        {
            var outcomes = _kit.Do(Then(read, read), room).Transaction!.Outcomes;
            Assert.Equal((1, 0, true), (outcomes[1].Count, outcomes[1].Items.Count, outcomes[1].More));
        }
    }

    [Fact]
    public void A_value_that_is_kept_needs_as_much_room_as_a_new_one()
    {
        _kit.Put("k", new string('v', 10_000));
        var kept = Then(new TransactionOperation.Put("k", default, KeepValue: true));
        Assert.InRange(
            _kit.State.RoomFor(WriteRequestCodec.Create(1, 99, 0, [], command: kept)), 10_000, 11_000);
    }

    [Fact]
    public void Conditions_compare_what_is_found_with_what_they_name()
    {
        _kit.Do(new GrantLease(7, 1000));
        _kit.Put("k", "b");
        _kit.Do(Then(APut("k", "b", lease: 7)));
        // It came to be in revision 2, and was put twice.
        foreach (var (target, number) in new[]
        {
            (ConditionTarget.Version, 2), (ConditionTarget.CreateRevision, 2), (ConditionTarget.ModRevision, 3),
            (ConditionTarget.Lease, 7),
        })
        {
            Condition Is(Comparison comparison, int than) => new(KeyRange.Only("k"), target, comparison, than);
            Assert.True(Holds(Is(Comparison.Equal, number)) && !Holds(Is(Comparison.Equal, number + 1)));
            Assert.True(Holds(Is(Comparison.NotEqual, number + 1)) && !Holds(Is(Comparison.NotEqual, number)));
            Assert.True(Holds(Is(Comparison.Greater, number - 1)) && !Holds(Is(Comparison.Greater, number)));
            Assert.True(Holds(Is(Comparison.Less, number + 1)) && !Holds(Is(Comparison.Less, number)));
        }

        Condition Value(Comparison comparison, string than) =>
            Condition.ValueIs("k", than) with { Comparison = comparison };
        Assert.True(Holds(Value(Comparison.Equal, "b")) && !Holds(Value(Comparison.Equal, "b\0")));
        Assert.True(Holds(Value(Comparison.Greater, "az")) && !Holds(Value(Comparison.Greater, "b")));
        Assert.True(Holds(Value(Comparison.Less, "b\0")) && !Holds(Value(Comparison.Less, "b")));
    }

    [Fact]
    public void An_absent_key_has_zeros_and_no_value()
    {
        Assert.True(Holds(Condition.Absent("k")) && !Holds(Condition.Exists("k")));
        Assert.True(Holds(Condition.Unchanged("k", 0)));
        // Neither that it is this value, nor that it is another one.
        Assert.False(Holds(Condition.ValueIs("k", "")));
        Assert.False(Holds(Condition.ValueIs("k", "v") with { Comparison = Comparison.NotEqual }));
    }

    [Fact]
    public void A_condition_on_a_range_holds_if_it_does_for_each_key_there()
    {
        var once = new Condition(KeyRange.Prefix("k"), ConditionTarget.Version, Comparison.Equal, 1);
        Assert.False(Holds(once));
        Assert.True(Holds(once with { Number = 0 }));
        _kit.Put("k1", "v");
        _kit.Put("k2", "v");
        Assert.True(Holds(once) && !Holds(once with { Number = 0 }));
        _kit.Put("k2", "v");
        Assert.False(Holds(once));
    }

    [Fact]
    public void Reads_see_the_writes_before_them_and_all_of_it_is_one_revision()
    {
        _kit.Put("a", "1");
        _kit.Put("b", "1");
        var all = KeyRange.All;
        var answer = _kit.Do(Then(ARead(all), APut("c", "2"), ARead(all), ADelete("a"), ARead(all), ARead(all, 2)));
        Assert.Equal(
            ["a=1 b=1", "", "a=1 b=1 c=2", "a=1", "b=1 c=2", "a=1"], answer.Transaction!.Outcomes.Select(Texts));
        Assert.Equal((4L, 4L), (answer.Revision, _kit.State.Revision));
        Assert.True(answer.Transaction.Changed);
        Assert.Equal(4, _kit.Run(ARead(KeyRange.Only("c"))).Items.Single().ModRevision);
    }

    [Fact]
    public void Which_way_it_goes_is_settled_before_the_first_write()
    {
        Transaction Nested(string key) => new(
            [Condition.Absent("k")], [APut(key, "absent")], [APut(key, "there")]);
        var answer = _kit.Do(new Transaction(
            [Condition.Exists("k")], [],
            [
                APut("k", "v"), new TransactionOperation.Nested(Nested("a")),
                new TransactionOperation.Nested(Nested("b")),
            ]));
        Assert.False(answer.Transaction!.Succeeded);
        Assert.True(answer.Transaction.Outcomes[1].Transaction!.Succeeded);
        Assert.Equal("a=absent b=absent k=v", _kit.All);
    }

    [Fact]
    public void A_read_says_how_many_there_are_whatever_it_shows()
    {
        foreach (var key in new[] { "k3", "k1", "k2" }) _kit.Put(key, key[1..]);
        _kit.Put("k1", "9");
        OperationOutcome Read(RangeQuery query) =>
            _kit.Run(new TransactionOperation.Read(query with { Range = KeyRange.Prefix("k") }));
        var two = Read(new RangeQuery { Limit = 2 });
        Assert.Equal(("k1=9 k2=2", 3L, true), (Texts(two), two.Count, two.More));
        Assert.False(Read(new RangeQuery { Limit = 3 }).More);
        Assert.Equal("k3=3 k2=2 k1=9", Texts(Read(new RangeQuery { Descending = true })));
        Assert.Equal("k1=9 k3=3 k2=2", Texts(Read(new RangeQuery { SortBy = SortTarget.Value, Descending = true })));
        Assert.Equal("k3=3 k1=9 k2=2", Texts(Read(new RangeQuery { SortBy = SortTarget.CreateRevision })));
        Assert.Equal("k3=3 k2=2 k1=9", Texts(Read(new RangeQuery { SortBy = SortTarget.ModRevision })));
        // Of equal ones the lower key comes first, in both directions.
        Assert.Equal("k2=2 k3=3 k1=9", Texts(Read(new RangeQuery { SortBy = SortTarget.Version })));
        Assert.Equal("k1=9 k2=2 k3=3", Texts(Read(new RangeQuery { SortBy = SortTarget.Version, Descending = true })));
        Assert.Equal("k1= k2= k3=", Texts(Read(new RangeQuery { KeysOnly = true })));
        var count = Read(new RangeQuery { CountOnly = true, Limit = 1 });
        Assert.Equal((0, 3L, false), (count.Items.Count, count.Count, count.More));
        var late = Read(new RangeQuery { MinModRevision = 4, Limit = 1 });
        Assert.Equal(("k1=9", 3L, true), (Texts(late), late.Count, late.More));
    }

    [Fact]
    public void A_put_may_keep_the_value_or_the_lease()
    {
        _kit.Do(new GrantLease(7, 1000));
        _kit.Do(Then(APut("k", "v", lease: 7)));
        var kept = _kit.Run(new TransactionOperation.Put("k", default, ReturnPrevious: true, KeepValue: true));
        Assert.Equal(("k=v", 7L), (Texts(kept), kept.Items.Single().Lease));
        var item = _kit.Run(ARead(KeyRange.Only("k"))).Items.Single();
        Assert.Equal(("v", 0L, 2L), (item.Text, item.Lease, item.Version));
        _kit.Do(Then(APut("k", "v", lease: 7)));
        _kit.Do(Then(new TransactionOperation.Put("k", "w"u8.ToArray(), KeepLease: true)));
        item = _kit.Run(ARead(KeyRange.Only("k"))).Items.Single();
        Assert.Equal(("w", 7L), (item.Text, item.Lease));
    }

    [Fact]
    public void A_range_around_the_reserved_keys_does_not_delete_them()
    {
        foreach (var key in new[] { "\0grpc-a", "\0grpc", "\0h", "k" }) _kit.Put(key, "v");
        var deleted = _kit.Run(ADelete(KeyRange.All));
        Assert.Equal(("\0grpc=v \0h=v k=v", 3L), (Texts(deleted), deleted.Count));
        Assert.Equal("\0grpc-a=v", _kit.All);
        Assert.Equal(1, _kit.Run(ADelete(KeyRange.Prefix("\0grpc-"))).Count);
        Assert.Equal(0, _kit.State.Count);
    }

    [Fact]
    public void What_cannot_be_done_changes_nothing()
    {
        _kit.Put("k", "1");
        _kit.Put("k", "2");
        _kit.Put("k", "3");
        _kit.Do(new Compact(3));
        void Refused(WriteStatus status, Command command)
        {
            var (digest, revision) = (_kit.State.Digest, _kit.State.Revision);
            var answer = _kit.Do(command);
            Assert.Equal((status, revision, null), (answer.Status, answer.Revision, answer.Transaction));
            Assert.Equal((digest, revision, "k=3"), (_kit.State.Digest, _kit.State.Revision, _kit.All));
            // Its retry is answered in the same way, whatever has happened meanwhile.
            Assert.Equal(Text.Of(answer), Text.Of(_kit.Apply(_kit.Last)));
        }

        var put = APut("a");
        Refused(WriteStatus.LeaseUnknown, Then(put, APut("k", "v", lease: 7)));
        Refused(WriteStatus.KeyUnknown, Then(put, new TransactionOperation.Put("x", default, KeepValue: true)));
        Refused(WriteStatus.KeyUnknown, Then(put, new TransactionOperation.Put("x", default, KeepLease: true)));
        Refused(WriteStatus.Compacted, Then(put, ARead(KeyRange.All, 2)));
        Refused(WriteStatus.RevisionUnknown, Then(put, ARead(KeyRange.All, 5)));
        Refused(WriteStatus.RevisionUnknown, Then(put, new TransactionOperation.Nested(Then(ARead(KeyRange.All, 5)))));
        Refused(WriteStatus.LeaseUnknown, new RevokeLease(7));
        Refused(WriteStatus.Compacted, new Compact(3));
        Refused(WriteStatus.RevisionUnknown, new Compact(5));
        // What is not done needs nothing.
        Assert.Equal(WriteStatus.Done, _kit.Do(new Transaction([], [], [APut("k", "v", lease: 7)])).Status);
        Assert.Equal(WriteStatus.Done, _kit.Do(Then(ARead(KeyRange.All, 4), ARead(KeyRange.All, 3))).Status);
    }

    [Fact]
    public void R9_a_retry_gets_the_first_answer_from_history_and_none_once_that_is_given_up()
    {
        _kit.Put("a", "1");
        var first = _kit.Do(Then(ARead(KeyRange.All), APut("a", "2"), ARead(KeyRange.All), ADelete("a")));
        var retried = _kit.Last;
        _kit.Put("a", "3");
        Assert.Equal(["a=1", "", "a=2", "a=2"], first.Transaction!.Outcomes.Select(Texts));
        Assert.Equal(Text.Of(first), Text.Of(_kit.Apply(retried)));
        // It read revision 2.
        _kit.Do(new Compact(2));
        Assert.Equal(Text.Of(first), Text.Of(_kit.State.Answered(retried, long.MaxValue)));
        _kit.Do(new Compact(3));
        var omitted = first with { Transaction = first.Transaction with { Outcomes = [], IsOmitted = true } };
        Assert.Equal(Text.Of(omitted), Text.Of(_kit.Apply(retried)));
        Assert.Equal("a=3", _kit.All);
    }

    [Fact]
    public void R9_a_retry_is_not_told_of_another_revision_than_it_had_asked_for()
    {
        for (var i = 2; i <= 6; i++) _kit.Put("a", $"{i}");
        var first = _kit.Do(Then(ARead(KeyRange.All, 3)));
        var retried = _kit.Last;
        _kit.Do(new Compact(3));
        Assert.Equal(Text.Of(first), Text.Of(_kit.Apply(retried)));
        _kit.Do(new Compact(4));
        Assert.True(_kit.Apply(retried).Transaction!.IsOmitted);
    }

    [Fact]
    public void What_it_reads_for_an_answer_fits_a_message_also_the_second_time()
    {
        for (var i = 0; i < 5; i++) _kit.Put($"k{i}", new string('v', 100));
        var answer = _kit.Do(Then(ARead(KeyRange.Only("k0")), ARead(KeyRange.All), ARead(KeyRange.All)), maxBytes: 600);
        Assert.Equal([1, 2, 0], answer.Transaction!.Outcomes.Select(o => o.Items.Count));
        Assert.Equal([(1L, false), (5L, true), (5L, true)], answer.Transaction.Outcomes.Select(o => (o.Count, o.More)));
        Assert.Equal(Text.Of(answer), Text.Of(_kit.State.Answered(_kit.Last, 600)));
    }
}
