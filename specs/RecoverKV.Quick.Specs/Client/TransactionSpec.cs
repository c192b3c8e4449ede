using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Client;

public sealed class TransactionSpec
{
    [Fact]
    public async Task Conditions_decide_what_is_done_and_the_outcomes_say_what_was_read()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        await client.PutAsync("owner", "nobody");
        Task<TransactionResult> TakeAsync(string who) => client.Transaction()
            .If(Condition.Absent("job/7"))
            .Then(Operation.Put("job/7", who), Operation.Get("job/7"), Operation.Get("owner"), Operation.Get("none"))
            .Else(Operation.Get("job/7"))
            .CommitAsync();

        var first = await TakeAsync("me");
        var second = await TakeAsync("you");

        Assert.True(first.Succeeded);
        Assert.Equal(("me", "nobody"), (first.First(1)!.Text, first.First(2)!.Text));
        Assert.Null(first.First(3));
        Assert.Equal(first.Revision, first.First(1)!.CreateRevision);
        Assert.Equal((false, "me"), (second.Succeeded, second.First(0)!.Text));
        Assert.Equal(first.Revision, second.Revision);
        Assert.True(second.Uid > first.Uid);
    }

    /// <summary>A node would take it for noise, and close the connection that all calls share.</summary>
    [Fact]
    public async Task What_is_null_in_a_transaction_does_not_travel()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        foreach (var nothing in new TransactionOperation[]
        {
            null!, new TransactionOperation.Read(null!), new TransactionOperation.Nested(null!),
        })
            await Assert.ThrowsAsync<InvalidRequestException>(() => client.Transaction().Then(nothing).CommitAsync());
        await Assert.ThrowsAsync<InvalidRequestException>(
            () => client.Transaction().If((Condition)null!).CommitAsync());
    }

    [Fact]
    public void What_had_no_room_in_the_answer_is_not_absent()
    {
        var result = new TransactionResult(true, 1, 1, [new([], 1, More: true), new([], 0)]);
        Assert.Throws<InvalidOperationException>(() => result.First(0));
        Assert.Null(result.First(1));
    }

    [Fact]
    public async Task Ranges_are_deleted_and_read_and_transactions_nest()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        foreach (var key in new[] { "a/1", "a/2", "b/1" }) await client.PutAsync(key, "v");
        var inner = client.Transaction()
            .If(Condition.Exists("b/1")).Then(Operation.Delete("b/1", returnPrevious: true));

        var result = await client.Transaction()
            .Then(
                Operation.Delete(KeyRange.Prefix("a/")), Operation.Nested(inner.Build()),
                Operation.Read(new RangeQuery { CountOnly = true }))
            .CommitAsync();

        Assert.Equal((2, 0), (result.Outcomes[0].Count, result.Outcomes[2].Count));
        Assert.Equal("b/1", result.Outcomes[1].Transaction!.Outcomes[0].Items[0].Key.ToString());
        // It is one change, whatever number of keys it has.
        Assert.Equal(5, result.Revision);
    }

    [Fact]
    public async Task What_was_read_is_not_known_of_an_answer_that_history_does_not_reach()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        cluster.Intercept = (_, message, reply) =>
        {
            if (message is not WriteBatch { Requests: [{ Command: not null } request] }) return false;
            reply(new WriteReplies(
                [cluster.Write(request) with { Transaction = new TransactionOutcome(true, [], IsOmitted: true) }]));
            return true;
        };

        var result = await client.Transaction().Then(Operation.Get("k")).CommitAsync();
        var put = await client.PutAsync("k", "v", new PutOptions { ReturnPrevious = true });

        Assert.Equal((true, true), (result.Succeeded, result.IsOmitted));
        Assert.Throws<InvalidOperationException>(() => result.First(0));
        Assert.Equal((true, 0), (put.PreviousOmitted, put.Previous.Count));
    }

    [Fact]
    public async Task Values_are_put_with_a_lease_or_a_time_to_live_and_keep_it()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        await using var lease = await client.GrantLeaseAsync(TimeSpan.FromHours(1));
        var first = await client.PutAsync("k", "1", new PutOptions { Lease = lease.Id, ReturnPrevious = true });
        var second = await client.PutAsync("k", "2", new PutOptions { KeepLease = true, ReturnPrevious = true });
        await client.PutAsync("t", "1", new PutOptions { TimeToLive = TimeSpan.FromMilliseconds(1.5) });

        Assert.Null(Assert.Single(first.Previous));
        Assert.Equal((first.Uid, (byte)'1'), (second.Previous[0]!.Uid, second.Previous[0]!.Value.Span[0]));
        Assert.True(second.Revision > first.Revision);
        Assert.Equal(lease.Id, (await client.RangeAsync(new RangeQuery { Range = KeyRange.Only("k") })).Items[0].Lease);
        var put = (Transaction)cluster.Requests.Last(r => r.Request.Command is Transaction).Request.Command!;
        Assert.Equal(2, ((TransactionOperation.Put)put.Then[0]).TimeToLive);
    }

    [Fact]
    public async Task Numbers_are_added_to_and_what_is_none_stays()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();

        Assert.Equal(1, await client.IncrementAsync("n"));
        Assert.Equal(-41, await client.IncrementAsync("n", -42));
        Assert.Equal("-41", (await client.GetAsync("n")).Text);
        await client.PutAsync("n", $"{long.MaxValue}");
        await client.PutAsync("word", "one");
        await Assert.ThrowsAsync<NotANumberException>(() => client.IncrementAsync("n"));
        await Assert.ThrowsAsync<NotANumberException>(() => client.IncrementAsync("word"));

        Assert.Equal("one", (await client.GetAsync("word")).Text);
    }

    [Fact]
    public async Task A_sum_that_a_node_does_not_tell_is_not_made_up()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        cluster.Intercept = (_, message, reply) =>
        {
            if (message is not WriteBatch { Requests: [{ ReturnPrevious: true } request] }) return false;
            reply(new WriteReplies([cluster.Write(request) with { Previous = [], PreviousOmitted = true }]));
            return true;
        };

        await Assert.ThrowsAsync<OutcomeUnknownException>(() => client.IncrementAsync("n"));
    }

    [Fact]
    public async Task What_cannot_be_done_is_an_exception_of_its_own_that_says_that_nothing_was()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        await client.PutAsync("k", "1");
        await client.PutAsync("k", "2");
        await client.GrantLeaseAsync(TimeSpan.FromHours(1), id: 7);
        await client.CompactAsync(3);
        Task<TransactionResult> ReadAsync(long revision) =>
            client.Transaction().Then(Operation.Read(new RangeQuery { Revision = revision })).CommitAsync();

        await FailsAsync<LeaseUnknownException>(() => client.PutAsync("k", "3", new PutOptions { Lease = 8 }));
        await FailsAsync<LeaseUnknownException>(() => client.RevokeLeaseAsync(8));
        await FailsAsync<LeaseExistsException>(() => client.GrantLeaseAsync(TimeSpan.FromHours(1), id: 7));
        await FailsAsync<KeyUnknownException>(() => client.PutAsync("new", "3", new PutOptions { KeepLease = true }));
        await FailsAsync<CompactedException>(() => ReadAsync(2));
        await FailsAsync<CompactedException>(() => client.CompactAsync(3));
        await FailsAsync<RevisionUnknownException>(() => ReadAsync(9));
        await FailsAsync<RevisionUnknownException>(() => client.CompactAsync(9));

        Assert.Equal("2", (await client.GetAsync("k")).Text);
    }

    [Fact]
    public async Task Commands_beyond_a_limit_and_reserved_keys_are_refused_before_they_travel()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        Func<Task> Do(params TransactionOperation[] operations) =>
            () => client.Transaction().If().Then(Operation.Get("k")).Else(operations).CommitAsync();
        Func<Task> If(Condition condition) => () => client.Transaction().If(condition).CommitAsync();
        var deep = new Transaction([], [], []);
        for (var i = 0; i < 32; i++) deep = new Transaction([], [Operation.Nested(deep)], []);
        var longKey = new Key(new byte[1025]);

        foreach (var call in new[]
        {
            Do(Operation.Put("", "v")),
            Do(Operation.Put(longKey, "v")),
            Do(Operation.Put("k", new byte[1024 * 1024 + 1])),
            Do(Operation.Put("k", "v", lease: -1)),
            Do(Operation.Put("k", "v", timeToLive: TimeSpan.Zero)),
            Do(Operation.Put("k", "v", timeToLive: TimeSpan.FromSeconds(9_000_000_001))),
            Do([.. Enumerable.Range(0, 3).Select(i => Operation.Put($"k{i}", new byte[1_000_000]))]),
            Do([.. Enumerable.Repeat(Operation.Get("k"), 5_000)]),
            Do(Operation.Delete("")),
            Do(Operation.Delete(KeyRange.Between(new Key(new byte[1026]), null))),
            Do(Operation.Delete(KeyRange.OfBounds("b"u8.ToArray(), "a"u8.ToArray()))),
            Do(Operation.Read(new RangeQuery { Limit = -1 })),
            Do(Operation.Read(new RangeQuery { Revision = -1 })),
            Do(Operation.Read(new RangeQuery { SortBy = (SortTarget)9 })),
            Do(Operation.Put("\0grpc-x", "v")),
            Do(Operation.Delete("\0grpc-x")),
            Do(Operation.Delete(KeyRange.Prefix("\0grpc-"))),
            Do(Operation.Nested(new Transaction([], [], [Operation.Put("\0grpc-x", "v")]))),
            Do(Operation.Nested(deep)),
            If(Condition.Exists("")),
            If(new Condition(KeyRange.All, (ConditionTarget)9, Comparison.Equal)),
            If(new Condition(KeyRange.All, ConditionTarget.Lease, (Comparison)9)),
            () => client.GrantLeaseAsync(TimeSpan.Zero),
            () => client.GrantLeaseAsync(TimeSpan.FromSeconds(9_000_000_001)),
            () => client.GrantLeaseAsync(TimeSpan.FromSeconds(1), -1),
            () => client.RevokeLeaseAsync(0),
            () => client.CompactAsync(0),
            () => client.IncrementAsync(""),
            () => client.RangeAsync(new RangeQuery { Limit = -1 }),
        })
        {
            var e = await Assert.ThrowsAsync<InvalidRequestException>(call);
            Assert.DoesNotContain('\n', e.Message);
        }

        Assert.DoesNotContain(cluster.Log, l => l.Message is WriteBatch or ScanRequest);
        // A range around reserved keys leaves them alone.
        await client.Transaction().Then(Operation.Delete(KeyRange.All)).CommitAsync();
    }

    [Fact]
    public async Task A_command_goes_again_under_its_number_until_it_is_answered()
    {
        var h = new PipelineHarness();
        await h.OpenSessionAsync();
        var command = new GrantLease(0, 1_000);
        var call = h.Writes.Submit([], false, 64, h.Now + PipelineHarness.Deadline, default, command);
        h.Reconnect("a");

        Assert.Equal([2, 2], h.Requests.Select(r => r.Request.Number));
        Assert.All(h.Requests, r => Assert.Equal((command, 0), (r.Request.Command, r.Request.Operations.Length)));
        Assert.Equal(command, WriteRequestCodec.Decode(h.Requests[0].Request.Encoded).Command);
        h.Receive("a", new WriteReplies([new WriteAnswer(7, 2, WriteStatus.Done, 9, [], Revision: 3)]));
        Assert.Equal((9, 3), ((await call).Uid, (await call).Revision));
    }

    private static async Task FailsAsync<T>(Func<Task> call) where T : NotDoneException
    {
        var e = await Assert.ThrowsAsync<T>(call);
        Assert.DoesNotContain('\n', e.Message);
    }
}
