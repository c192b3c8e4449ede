using System.Diagnostics;
using Akka.Actor;
using Akka.Coordination;
using Microsoft.Extensions.DependencyInjection;
using RecoverKV.Client;
using RecoverKV.Client.Akka.Coordination;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.DistributedLock;
using RecoverKV.MultiNode.Specs.Integrations;
using RecoverKV.Specs.Host;

namespace RecoverKV.MultiNode.Specs.Recipes;

/// <summary>Waits and revocations outlast an outage, and disposals do not wait for its end.</summary>
public sealed class OutageSpec : OutageStory
{
    [Fact]
    public async Task A_candidate_queues_again_and_the_lost_leases_are_revoked()
    {
        var first = await Impatient.CampaignAsync("e", "a", new() { TimeToLive = Brief }, Stop.Token);
        var waiting = Impatient.CampaignAsync("e", "b", new() { TimeToLive = Brief }, Stop.Token);
        var before = await ExpectKeysAsync(2);

        BeginOutage();
        await Poll.UntilAsync(() => first.Lost.IsCancellationRequested);
        await first.DisposeAsync();
        await PassDeadlinesAsync();
        EndOutage();

        await using var second = await waiting;
        Assert.All(before, key => Assert.True(second.Token > key.CreateRevision));
        Assert.Equal("b", Assert.Single(await KeysAsync()).Text);
    }

    [Fact]
    public async Task A_lost_lock_is_revoked_without_its_disposal()
    {
        var held = await Client.LockAsync("l", new() { TimeToLive = Brief }, Stop.Token);

        BeginOutage();
        await Poll.UntilAsync(() => held.Lost.IsCancellationRequested);
        EndOutage();

        await ExpectKeysAsync(0);
        Assert.True(held.IsOverdue);
    }

    [Theory]
    [InlineData("lock l", 4)]
    [InlineData("elect e v", 4)]
    [InlineData("elect e --observe", 3)]
    public async Task A_command_fails_if_its_first_request_times_out(string line, int code)
    {
        Cluster.Intercept = (_, message, _) => message is not ClusterViewRequest
            && (message is not WriteBatch batch || batch.Requests.Any(write => write.Command is GrantLease));
        using var terminal = new TestTerminal("");
        string[] words = [.. line.Split(' '), "-c", Cluster.ContactPoints[0], "--timeout", "2"];

        // A write that was never sent ends with 3.
        Assert.InRange(await TestedCli.RunAsync(words, terminal.Terminal).WaitAsync(Stop.Token), 3, code);
    }

    [Fact]
    public async Task Waits_without_a_limit_can_start_during_an_outage_and_before_the_first_connection()
    {
        BeginOutage();
        await using var services = new ServiceCollection()
            .AddRecoverKv(Cluster.ContactPoints[0], options => options.Deadline = TimeSpan.FromSeconds(0.3))
            .BuildServiceProvider();
        IRecoverKvClient[] clients = [Impatient, services.GetRequiredService<IRecoverKvClient>()];
        var waits = clients.SelectMany((client, i) => new[]
        {
            client.LockAsync($"l{i}"), client.CampaignAsync($"e{i}", "me"), client.WaitForAbsenceAsync("gate"),
            client.ObserveAsync($"e{i}").FirstAsync().AsTask(),
            new RecoverKvLockProvider(client).CreateLock($"d{i}").AcquireAsync().AsTask(),
        }).ToList();

        await PassDeadlinesAsync();
        Assert.DoesNotContain(waits, wait => wait.IsCompleted);
        EndOutage();

        await Task.WhenAll(waits).WaitAsync(Stop.Token);
    }

    [Fact]
    public async Task A_limit_a_cancellation_and_the_disposal_of_the_client_end_a_wait_during_an_outage()
    {
        BeginOutage();
        var (cancelled, closed) = (Impatient.LockAsync("l", null, Stop.Token), Impatient.LockAsync("l"));

        await Assert.ThrowsAsync<NotDoneException>(() => Impatient.LockAsync("l", new() { Wait = Brief / 2 }));
        await Stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        await Impatient.DisposeAsync();
        await Assert.ThrowsAsync<NotDoneException>(() => closed);
    }

    [Theory]
    [InlineData(typeof(GrantLease))]
    [InlineData(typeof(Transaction))]
    public async Task A_write_with_an_unknown_outcome_leaves_nothing_in_the_queue(Type command)
    {
        Cluster.Intercept = (_, message, _) =>
        {
            if (message is not WriteBatch { Requests: [var write] } || write.Command?.GetType() != command)
                return false;
            Cluster.Write(write);
            BeginOutage();
            return true;
        };
        var waiting = Impatient.LockAsync("l", new() { TimeToLive = Hour }, Stop.Token);
        await Poll.UntilAsync(() => Cluster.Nodes[0].IsSilent);
        await PassDeadlinesAsync();
        await PassDeadlinesAsync();
        EndOutage();

        await using var held = await waiting;
        Assert.Equal(held.Key, Assert.Single(await KeysAsync()).Key);
    }

    [Fact]
    public async Task The_waits_of_disposals_do_not_add_up()
    {
        var held = new List<IAsyncDisposable>();
        for (var i = 0; i < 20; i++)
            held.AddRange(await Client.GrantLeaseAsync(Hour), await Client.LockAsync($"l{i}"));

        BeginOutage();
        var clock = Stopwatch.StartNew();
        foreach (var each in held) await each.DisposeAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(10));
        Assert.InRange(clock.Elapsed.TotalSeconds, 0, 10);
        EndOutage();

        await Poll.UntilAsync(async () => (await Client.ListLeasesAsync()).Count == 0);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_Akka_lease_that_is_lost_or_released_during_an_outage_is_revoked(bool isReleased)
    {
        using var system = ActorSystem.Create("app", AkkaLeaseSpec.ConfigOf(
            Cluster.ContactPoints[0],
            isReleased ? "lease-operation-timeout = 3s" : "heartbeat-timeout = 2s, heartbeat-interval = 200ms"));
        var lease = LeaseProvider.Get(system).GetLease("job", RecoverKvLease.ConfigPath, "ann");
        Assert.True(await lease.Acquire());

        BeginOutage();
        // The client now knows that the node is gone, and sends it no write.
        Cluster.Nodes[0].Disconnect();
        await PassDeadlinesAsync();
        if (isReleased) await Assert.ThrowsAsync<LeaseTimeoutException>(lease.Release);
        await Poll.UntilAsync(() => !lease.CheckLease());
        EndOutage();

        await ExpectKeysAsync(0);
    }
}
