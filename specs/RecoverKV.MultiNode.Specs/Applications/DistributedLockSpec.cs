using System.Globalization;
using Medallion.Threading;
using Microsoft.Extensions.Logging.Abstractions;
using RecoverKV.Client;
using RecoverKV.Client.DistributedLock;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Server;
using RecoverKV.Server.Testing;
using RecoverKV.Specs;
using RecoverKV.Specs.Host;

namespace RecoverKV.MultiNode.Specs.Applications;

/// <summary>RecoverKV as DistributedLock's provider.</summary>
public sealed class DistributedLockSpec
{
    [Fact]
    [Trait(Tier.Name, Tier.Slow)]
    public async Task Processes_never_hold_a_lock_together_while_the_sequencer_is_killed()
    {
        using var folder = new TemporaryFolder();
        await using var up = await RunningUp.StartWithSettingsAsync(folder.File("data"));
        using Application a = new("locks", up.Contact), b = new("locks", up.Contact), c = new("locks", up.Contact);
        Application[] all = [a, b, c];
        foreach (var each in all) each.Send("turns\nturns");
        foreach (var each in all) await each.LineAsync("held");

        await up.KillSequencerAsync();
        foreach (var each in all) each.Send("turns");
        Assert.True(await Poll.TryUntilAsync(() => all.All(each => each.Lines("done").Length == 3)), $"{a}{b}{c}");

        var turns = all.SelectMany(each => each.Lines("held")).Select(line => line.Split(' ').Select(Time).ToArray())
            .OrderBy(turn => turn[0]).ToList();
        Assert.Equal(360, turns.Count);
        Assert.All(turns.Zip(turns.Skip(1)), pair => Assert.True(pair.First[1] < pair.Second[0]));
    }

    [Fact]
    [Trait(Tier.Name, Tier.Slow)]
    public async Task A_holder_that_is_cut_off_learns_of_the_loss_before_another_process_gets_the_lock()
    {
        using var folder = new TemporaryFolder();
        var port = Ports.Next();
        await using var relay = new Relay(port);
        await using var server = await RecoverKvServer.StartAsync(
            $$"""
            recoverkv { node = a, members = ["a@{{relay.Endpoint}}"], bind.port = {{port}} }
            recoverkv.data = "{{folder.Path.Replace('\\', '/')}}"
            """,
            NullLoggerFactory.Instance);
        using var waiter = new Application("locks", relay.Endpoint);
        waiter.Send("turns");
        await waiter.LineAsync("done");
        var route = relay.NewRoute();
        using var holder = new Application("locks", relay.Endpoint);
        holder.Send("hold");
        await holder.LineAsync("acquired");

        waiter.Send("hold");
        route.Cut();

        Assert.True(Time(await holder.LineAsync("lost")) < Time(await waiter.LineAsync("acquired")));
    }

    [Fact]
    public async Task Timeouts_cancellation_and_disposal_are_as_the_interface_documents()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync();
        var locks = new RecoverKvLockProvider(cluster.Client);
        var (job, brief) = (locks.CreateLock("job"), TimeSpan.FromMilliseconds(50));
        var handle = job.Acquire();
        var lost = handle.HandleLostToken;

        Assert.Null(job.TryAcquire());
        Assert.Null(await job.TryAcquireAsync(brief));
        Assert.Throws<TimeoutException>(() => job.Acquire(brief));
        await Assert.ThrowsAsync<TimeoutException>(async () => await job.AcquireAsync(TimeSpan.Zero));
        Assert.Throws<ArgumentOutOfRangeException>("timeout", () => job.TryAcquire(-brief));
        using var cancelled = new CancellationTokenSource(brief);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            async () => await job.AcquireAsync(cancellationToken: cancelled.Token));
        foreach (var other in new[] { "", "Job", "job/", "job/1" }) Assert.NotNull(locks.TryAcquireLock(other));
        handle.Dispose();
        await using var next = await job.AcquireAsync(Poll.Limit);
        await handle.DisposeAsync();

        Assert.False(lost.IsCancellationRequested);
        Assert.Throws<ObjectDisposedException>(() => handle.HandleLostToken);
        Assert.Null(job.TryAcquire());
    }

    private static long Time(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}
