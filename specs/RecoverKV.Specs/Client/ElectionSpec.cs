using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Client;

public sealed class ElectionSpec
{
    [Fact]
    public async Task Who_observes_sees_the_present_leader_each_new_value_and_each_new_leader()
    {
        await using var cluster = new FakeCluster(3);
        await using var client = await cluster.ConnectAsync();
        var first = await client.CampaignAsync("e", "one");
        var next = client.CampaignAsync("e", "two");
        await Poll.UntilAsync(() => cluster.Log.Any(l => l.Message is WatchRequest));
        await using var leaders = client.ObserveAsync("e").GetAsyncEnumerator();

        Assert.Equal(("one", first.Token), await NextAsync(leaders));
        await first.ProclaimAsync("uno");
        Assert.Equal(("uno", first.Token), await NextAsync(leaders));
        await first.DisposeAsync();
        await using var second = await next;
        Assert.Equal(("two", second.Token), await NextAsync(leaders));

        Assert.True(second.Token > first.Token);
        await Assert.ThrowsAsync<LeaseUnknownException>(() => first.ProclaimAsync("late"));
        Assert.Equal("two", (await client.GetAsync(second.Key)).Text);
    }

    [Fact]
    public async Task Observers_wait_while_nobody_leads_and_look_again_where_history_has_gone_by()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        var compacted = 0;
        cluster.Intercept = (_, message, reply) =>
        {
            if (message is not WatchRequest request || Interlocked.Increment(ref compacted) > 1) return false;
            reply(new WatchReplies([new WatchAnswer(request.Id, WatchStatus.Compacted, [], 1)]));
            return true;
        };
        await using var leaders = client.ObserveAsync("e").GetAsyncEnumerator();
        var next = NextAsync(leaders);
        await Poll.UntilAsync(() => compacted >= 2);
        Assert.False(next.IsCompleted);

        await using var leader = await client.CampaignAsync("e", "one");

        Assert.Equal(("one", leader.Token), await next);
    }

    [Fact]
    public async Task What_another_one_puts_on_the_leaders_key_is_told_once_though_the_lease_comes_back_to_it()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        await using var leader = await client.CampaignAsync("e", "one");
        await using var leaders = client.ObserveAsync("e").GetAsyncEnumerator();
        Assert.Equal(("one", leader.Token), await NextAsync(leaders));

        await client.PutAsync(leader.Key, "other");
        Assert.Equal(("other", leader.Token), await NextAsync(leaders));
        var range = new RangeQuery { Range = KeyRange.Only(leader.Key) };
        await Poll.UntilAsync(async () => (await client.RangeAsync(range)).Items.Single().Lease != 0);
        await leader.ProclaimAsync("uno");

        Assert.Equal(("uno", leader.Token), await NextAsync(leaders));
    }

    [Fact]
    public async Task An_observer_that_lags_sees_every_value_and_every_leader()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        var first = await client.CampaignAsync("e", "one");
        await using var leaders = client.ObserveAsync("e").GetAsyncEnumerator();
        Assert.Equal(("one", first.Token), await NextAsync(leaders));

        await first.ProclaimAsync("uno");
        await first.DisposeAsync();
        var second = await client.CampaignAsync("e", "two");
        await second.DisposeAsync();
        await using var third = await client.CampaignAsync("e", "three");

        Assert.Equal(("uno", first.Token), await NextAsync(leaders));
        Assert.Equal(("two", second.Token), await NextAsync(leaders));
        Assert.Equal(("three", third.Token), await NextAsync(leaders));
    }

    [Fact]
    public async Task A_leader_and_an_observer_each_keep_their_watch_through_all_values()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        await using var leader = await client.CampaignAsync("e", "one");
        await using var leaders = client.ObserveAsync("e").GetAsyncEnumerator();
        Assert.Equal(("one", leader.Token), await NextAsync(leaders));

        for (var value = 0; value < 50; value++)
        {
            await leader.ProclaimAsync($"{value}");
            Assert.Equal(($"{value}", leader.Token), await NextAsync(leaders));
        }

        await client.DeleteAsync(leader.Key);
        await Poll.UntilAsync(() => leader.Lost.IsCancellationRequested);
        // A node serves a watch that starts in the past only at its next tick.
        Assert.Equal(2, cluster.Log.Count(entry => entry.Message is WatchRequest));
    }

    private static async Task<(string Value, long Token)> NextAsync(IAsyncEnumerator<KeyValue> leaders)
    {
        Assert.True(await leaders.MoveNextAsync());
        return (leaders.Current.Text, leaders.Current.CreateRevision);
    }
}
