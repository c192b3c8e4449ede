using Medallion.Threading;
using RecoverKV.Client;
using RecoverKV.Client.DistributedLock;
using RecoverKV.MultiNode.Specs.Extensions;

namespace RecoverKV.MultiNode.Specs.Adapters;

/// <summary>The locks keep the contract that DistributedLock's own providers share.</summary>
[Collection(nameof(SharedNode))]
public sealed class LockContractSpec
{
    private readonly string _prefix = $"{Guid.NewGuid()}/";
    private readonly OneNode _node;
    private readonly RecoverKvLockProvider _locks;
    private readonly IDistributedLock _job;

    public LockContractSpec(OneNode node)
    {
        (_node, _locks) = (node, new RecoverKvLockProvider(node.Client, _prefix, Poll.Limit));
        _job = _locks.CreateLock("job");
    }

    [Fact]
    public void A_negative_timeout_is_thrown_by_the_call_and_not_by_its_task()
    {
        var negative = TimeSpan.FromSeconds(-2);
        Assert.Throws<ArgumentOutOfRangeException>("timeout", () => _job.Acquire(negative));
        Assert.Throws<ArgumentOutOfRangeException>("timeout", () => { _ = _job.AcquireAsync(negative).AsTask(); });
        Assert.Throws<ArgumentOutOfRangeException>("timeout", () => { _ = _job.TryAcquireAsync(negative).AsTask(); });
    }

    [Fact]
    public async Task A_cancelled_token_cancels_the_task_and_leaves_a_free_lock_free()
    {
        var cancelled = new CancellationToken(true);
        Assert.ThrowsAny<OperationCanceledException>(() => _job.Acquire(null, cancelled));
        Assert.ThrowsAny<OperationCanceledException>(() => _job.TryAcquire(default, cancelled));
        Task[] calls = [_job.AcquireAsync(null, cancelled).AsTask(), _job.TryAcquireAsync(default, cancelled).AsTask()];

        await Task.WhenAll(calls).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

        Assert.All(calls, call => Assert.True(call.IsCanceled));
        await using var handle = await _job.TryAcquireAsync();
        Assert.NotNull(handle);
    }

    [Fact]
    public async Task Waiters_with_any_timeout_get_the_lock_one_at_a_time()
    {
        TimeSpan?[] timeouts = [null, Timeout.InfiniteTimeSpan, TimeSpan.FromDays(100), TimeSpan.MaxValue];
        var holders = 0;

        var seen = await Task.WhenAll(Enumerable.Range(0, 20).Select(async i =>
        {
            await using var handle = await _job.AcquireAsync(timeouts[i % timeouts.Length]);
            Interlocked.Increment(ref holders);
            await Task.Delay(5);
            return Interlocked.Decrement(ref holders);
        }));

        Assert.All(seen, others => Assert.Equal(0, others));
    }

    [Fact]
    public async Task Long_and_odd_names_are_separate_locks()
    {
        var stem = new string('a', 1000);
        foreach (var name in new[] { stem + "a", stem + "A", @"\\\", "\0", "ключ", "a", "a/0000000000000001" })
            Assert.NotNull(await _locks.TryAcquireLockAsync(name));
        Assert.Throws<ArgumentNullException>("name", () => _locks.CreateLock(null!));
    }

    [Fact]
    public async Task A_lost_handle_can_be_disposed_by_its_callback_and_does_not_release_its_successor()
    {
        var handle = await _job.AcquireAsync();
        var disposed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var lost = handle.HandleLostToken;
        await _node.Client.DeleteAsync(KeyRange.Prefix(_prefix));
        await using var successor = await _job.AcquireAsync();

        await using var callback = lost.Register(() =>
        {
            handle.Dispose();
            disposed.SetResult();
        });

        await disposed.Task.WaitAsync(Poll.Limit);
        Assert.Throws<ObjectDisposedException>(() => handle.HandleLostToken);
        Assert.Null(await _job.TryAcquireAsync());
    }

    [Fact]
    public async Task A_handle_is_lost_with_its_client_and_can_still_be_disposed()
    {
        var client = await RecoverKvClient.ConnectAsync(_node.Endpoint, new() { Deadline = Poll.Limit });
        var handle = await new RecoverKvLockProvider(client, _prefix, Poll.Limit).AcquireLockAsync("job");

        await client.DisposeAsync();

        await Poll.UntilAsync(() => handle.HandleLostToken.IsCancellationRequested);
        Assert.Null(Record.Exception(handle.Dispose));
    }
}
