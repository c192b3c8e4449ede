using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Coordination;

namespace RecoverKV.Specs.Client;

public sealed class LockSpec
{
    private static readonly LockOptions s_atOnce = new() { Wait = TimeSpan.Zero };

    [Fact]
    public async Task A_timeout_names_the_lock_or_the_election_and_the_wait()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        await using var held = await client.LockAsync("nightly");
        await using var leadership = await client.CampaignAsync("primary", "a");
        var brief = new LockOptions { Wait = TimeSpan.FromMilliseconds(50) };

        var ofLock = await Assert.ThrowsAsync<TakenException>(() => client.LockAsync("nightly", brief));
        var ofElection = await Assert.ThrowsAsync<TakenException>(() => client.CampaignAsync("primary", "b", s_atOnce));

        Assert.Equal("Timed out after 0.05 s: lock \"nightly\" is held by another client.", ofLock.Message);
        Assert.Equal("Timed out after 0 s: election \"primary\" has another leader.", ofElection.Message);
    }

    [Fact]
    public async Task A_lock_is_had_by_one_after_the_other_in_the_order_of_their_coming()
    {
        await using var cluster = new FakeCluster(3);
        await using var client = await cluster.ConnectAsync();
        var first = await client.LockAsync("l");
        var waiting = new List<Task<HeldLock>>();
        for (var i = 1; i <= 3; i++)
        {
            waiting.Add(client.LockAsync("l"));
            await WatchesAsync(cluster, 1 + 2 * i);
        }

        var tokens = new List<long> { first.Token };
        for (var held = first; waiting.Count > 0; waiting.RemoveAt(0))
        {
            Assert.All(waiting, w => Assert.False(w.IsCompleted));
            Assert.NotNull((await client.GetAsync(held.Key)).Version);
            await held.DisposeAsync();
            held = await waiting[0];
            tokens.Add(held.Token);
        }

        Assert.Equal(tokens.Order(), tokens);
        // Each has looked after its own place and the one before it only.
        Assert.Equal(7, Watches(cluster).Count());
    }

    [Fact]
    public async Task Who_does_not_wait_is_told_that_it_is_taken_and_leaves_nothing_behind()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        await using (var held = await client.LockAsync("l"))
        {
            await Assert.ThrowsAsync<TakenException>(() => client.LockAsync("l", s_atOnce));
            cluster.Log.Clear();
            using var cancel = new CancellationTokenSource();
            var waiting = client.LockAsync("l", cancellationToken: cancel.Token);
            await WatchesAsync(cluster, 2);
            await cancel.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);

            Assert.Equal(held.Key, Assert.Single((await client.RangeAsync(new RangeQuery())).Items).Key.ToString());
        }

        await using var again = await client.LockAsync("l", s_atOnce);
        Assert.False(again.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task A_lock_whose_lease_has_ended_is_another_ones_and_its_token_is_lower()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        var stale = await client.LockAsync("l");
        cluster.EndLease((await client.ListLeasesAsync())[0].Lease);

        await using var held = await client.LockAsync("l", s_atOnce);

        Assert.True(held.Token > stale.Token);
        var write = client.Transaction().If(stale.IsOwner).Then(Operation.Put("guarded", "v"));
        Assert.False((await write.CommitAsync()).Succeeded);
    }

    [Fact]
    public async Task Who_has_a_lock_is_told_at_once_that_its_key_was_deleted()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        // It is kept alive every twenty minutes only.
        var options = new LockOptions { TimeToLive = TimeSpan.FromHours(1) };
        await using var deleted = await client.LockAsync("a", options);
        await using var revoked = await client.LockAsync("b", options);
        await using var leader = await client.CampaignAsync("c", "me", options);
        await using var kept = await client.LockAsync("d", options);

        await client.DeleteAsync(deleted.Key);
        cluster.EndLease((await client.ListLeasesAsync())[1].Lease);
        await client.DeleteAsync(leader.Key);

        await Poll.UntilAsync(() => deleted.Lost.IsCancellationRequested
            && revoked.Lost.IsCancellationRequested && leader.Lost.IsCancellationRequested);
        Assert.False(kept.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task Giving_up_history_takes_no_lock_away()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        await using var held = await client.LockAsync("l");
        await WatchesAsync(cluster, 1);
        await client.PutAsync("k", "1");
        await client.PutAsync("k", "2");
        await client.CompactAsync(4);
        cluster.Nodes[0].Disconnect();
        // The watch could not go on from where it was; the lock is there, and looked after anew.
        await WatchesAsync(cluster, 3);
        Assert.False(held.Lost.IsCancellationRequested);

        await client.DeleteAsync(held.Key);
        await Poll.UntilAsync(() => held.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task Who_puts_a_value_on_his_lock_s_key_keeps_the_lock_until_he_gives_it_back()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        var held = await client.LockAsync("l");
        for (var i = 0; i < 3; i++)
        {
            await client.PutAsync(held.Key, "host=a");
            await Assert.ThrowsAsync<TakenException>(() => client.LockAsync("l", s_atOnce));
        }

        Assert.False(held.Lost.IsCancellationRequested);
        await held.DisposeAsync();
        await using var next = await client.LockAsync("l", s_atOnce);
        Assert.Equal(next.Key, Assert.Single((await client.RangeAsync(new RangeQuery())).Items).Key.ToString());
        // Its key ends with its lease all the same, if this client dies.
        await client.PutAsync(next.Key, "host=b");
        await Poll.UntilAsync(() => cluster.Requests.Any(r => r.Request.Command is Transaction
        {
            Then: [TransactionOperation.Put { KeepValue: true }]
        }));
        cluster.EndLease((await client.ListLeasesAsync())[0].Lease);
        await Poll.UntilAsync(() => next.Lost.IsCancellationRequested);
        Assert.Empty((await client.RangeAsync(new RangeQuery())).Items);
    }

    [Fact]
    public async Task A_key_that_somebody_else_puts_again_is_no_lock()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        await using var held = await client.LockAsync("l", new LockOptions { TimeToLive = TimeSpan.FromHours(1) });
        await WatchesAsync(cluster, 1);
        // It sees neither the end of its key, as history has gone by, nor that it is absent.
        cluster.Intercept = (_, message, _) => message is WatchRequest;
        cluster.Nodes[0].Disconnect();
        await client.DeleteAsync(held.Key);
        await client.PutAsync(held.Key, "other");
        await client.CompactAsync((await client.RangeAsync(new RangeQuery())).Revision);
        cluster.Intercept = (_, _, _) => false;
        cluster.Nodes[0].Disconnect();

        await Poll.UntilAsync(() => held.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task Who_waits_while_his_client_is_disposed_of_is_told_that()
    {
        await using var cluster = new FakeCluster();
        await using var others = await cluster.ConnectAsync();
        await using var held = await others.LockAsync("l");
        var client = await cluster.ConnectAsync();
        var waiting = client.LockAsync("l");
        await WatchesAsync(cluster, 3);
        await client.DisposeAsync();
        await Assert.ThrowsAsync<NotDoneException>(() => waiting);
    }

    [Fact]
    public void To_wait_is_for_no_time_some_time_or_for_ever()
    {
        Assert.Null(new LockOptions { Wait = Timeout.InfiniteTimeSpan }.Wait);
        Assert.Throws<ArgumentOutOfRangeException>(() => new LockOptions { Wait = TimeSpan.FromMilliseconds(-2) });
    }

    [Fact]
    public async Task A_name_that_is_too_long_is_said_to_be_so()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        var e = await Assert.ThrowsAsync<InvalidRequestException>(() => client.LockAsync(new string('n', 2000)));
        Assert.StartsWith("The key has 20", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_waiter_that_loses_its_lease_joins_the_queue_again()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        await using var held = await client.LockAsync("l");
        var waiting = client.LockAsync("l");
        await WatchesAsync(cluster, 3);
        cluster.EndLease((await client.ListLeasesAsync())[1].Lease);

        await WatchesAsync(cluster, 5);
        Assert.False(waiting.IsCompleted);
        await held.DisposeAsync();
        await using var next = await waiting;
        Assert.Equal(next.Key, Assert.Single((await client.RangeAsync(new RangeQuery())).Items).Key.ToString());
    }

    [Fact]
    public async Task Names_behind_a_slash_are_other_locks()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();

        await using var inner = await client.LockAsync("l/1", s_atOnce);
        await using var outer = await client.LockAsync("l", s_atOnce);

        Assert.StartsWith("l/1/", inner.Key, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Keys_that_are_no_places_do_not_stand_in_the_way()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        await client.PutAsync("l/web1", "10.0.0.7:80");
        await client.PutAsync("l/1", "v");
        await using var lease = await client.GrantLeaseAsync(TimeSpan.FromMinutes(1));
        await client.PutAsync("l/web2", "v", new PutOptions { Lease = lease.Id });

        await using var held = await client.LockAsync("l", s_atOnce);

        await using var leaders = client.ObserveAsync("l").GetAsyncEnumerator();
        Assert.True(await leaders.MoveNextAsync());
        Assert.Equal(held.Key, leaders.Current.Key);
    }

    [Fact]
    public async Task A_key_is_a_barrier_until_it_is_absent()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        await client.WaitForAbsenceAsync("gate");
        await client.PutAsync("gate", "1");
        var waiting = client.WaitForAbsenceAsync("gate");
        await WatchesAsync(cluster, 1);
        await client.PutAsync("gate", "2");
        Assert.False(waiting.IsCompleted);

        await client.DeleteAsync("gate");

        await waiting;
    }

    /// <summary>The keys whose end somebody waits for, or has: each its own, and who waits the one before it.</summary>
    private static IEnumerable<Key?> Watches(FakeCluster cluster) =>
        cluster.Log.Select(l => l.Message).OfType<WatchRequest>().Select(w => w.Range.Single);

    private static Task WatchesAsync(FakeCluster cluster, int count) =>
        Poll.UntilAsync(() => Watches(cluster).Count() == count);
}
