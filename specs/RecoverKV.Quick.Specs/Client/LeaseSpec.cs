using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Client;

public sealed class LeaseSpec
{
    private static readonly TimeSpan s_hour = TimeSpan.FromHours(1);

    [Fact]
    public async Task Keys_end_with_their_lease()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        var lease = await client.GrantLeaseAsync(s_hour);
        await client.PutAsync("a", "v", new PutOptions { Lease = lease.Id });
        await client.PutAsync("b", "v", new PutOptions { Lease = lease.Id });

        var state = await client.GetLeaseAsync(lease.Id);
        Assert.Equal((lease.Id, 3_600_000), (state!.Lease, state.TimeToLive));
        Assert.Equal(["a", "b"], state.Keys.Select(k => k.ToString()));
        Assert.False(lease.Lost.IsCancellationRequested);
        await lease.DisposeAsync();
        await lease.DisposeAsync();

        Assert.True(lease.Lost.IsCancellationRequested);
        Assert.Empty((await client.RangeAsync(new RangeQuery())).Items);
        Assert.Null(await client.GetLeaseAsync(lease.Id));
        Assert.Single(
            cluster.Requests.Where(r => r.Request.Command is RevokeLease).Select(r => r.Request.Number).Distinct());
    }

    [Fact]
    public async Task Leases_have_the_id_that_was_asked_for_or_one_that_no_other_has()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        var chosen = await client.GrantLeaseAsync(s_hour, id: 3, keepAlive: false);
        // The session was made by the first uid, and these by those behind it.
        var given = await client.GrantLeaseAsync(s_hour);

        Assert.Equal((3, 4), (chosen.Id, given.Id));
    }

    [Fact]
    public async Task Leases_are_listed_page_by_page_and_kept_alive_by_hand()
    {
        await using var cluster = new FakeCluster(2);
        await using var client = await cluster.ConnectAsync();
        foreach (var id in new[] { 50, 20, 40, 30, 10 }) await client.GrantLeaseAsync(s_hour, id, keepAlive: false);

        Assert.Equal([10, 20, 30, 40, 50], (await client.ListLeasesAsync()).Select(l => l.Lease));
        Assert.Equal(10, (await client.KeepAliveAsync(10))!.Lease);
        Assert.Null(await client.KeepAliveAsync(11));
        Assert.All(cluster.Log.Where(l => l.Message is LeaseRequest), l => Assert.Equal("n1", l.Node));
    }

    [Fact]
    public async Task A_question_finds_the_new_sequencer()
    {
        await using var cluster = new FakeCluster(3);
        await using var client = await cluster.ConnectAsync();
        await client.GrantLeaseAsync(s_hour, 7, keepAlive: false);
        // Any earlier, and the client could learn of it from a view that it has asked for.
        cluster.Intercept = (_, message, _) =>
        {
            if (message is LeaseRequest) (cluster.Epoch, cluster.Sequencer) = (2, "n3");
            return false;
        };

        Assert.NotNull(await client.GetLeaseAsync(7));
        Assert.Equal(["n1", "n3"], cluster.Log.Where(l => l.Message is LeaseRequest).Select(l => l.Node).Distinct());
    }

    [Fact]
    public async Task A_question_that_nobody_answers_ends_in_time()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync(deadlineSeconds: 0.3);
        cluster.Intercept = (_, message, _) => message is LeaseRequest;

        await Assert.ThrowsAsync<NotDoneException>(() => client.GetLeaseAsync(7));
    }

    [Fact]
    public async Task That_a_lease_cannot_be_ended_is_no_failure()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        var (ended, orphan) = (await client.GrantLeaseAsync(s_hour), await client.GrantLeaseAsync(s_hour));
        cluster.EndLease(ended.Id);
        await ended.DisposeAsync();
        await client.DisposeAsync();
        await orphan.DisposeAsync();

        Assert.True(ended.Lost.IsCancellationRequested && orphan.Lost.IsCancellationRequested);
    }
}
