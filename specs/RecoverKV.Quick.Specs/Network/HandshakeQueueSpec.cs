using RecoverKV.Actors.Network;

namespace RecoverKV.Specs.Network;

public sealed class HandshakeQueueSpec
{
    [Fact]
    public async Task A_crowd_takes_one_place_in_the_pool_and_the_newest_that_still_waits_goes_first()
    {
        var pool = new Queue<Action>();
        var queue = new HandshakeQueue(pool.Enqueue);
        using var timeout = new CancellationTokenSource();
        var (older, newer) = (queue.WaitAsync(default), queue.WaitAsync(default));
        var abandoned = queue.WaitAsync(timeout.Token);
        await timeout.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => abandoned);

        await AssertNextAsync(newer);
        await AssertNextAsync(older);
        pool.Dequeue()();
        Assert.Empty(pool);
        await AssertNextAsync(queue.WaitAsync(default));

        Task AssertNextAsync(Task turn)
        {
            Assert.False(turn.IsCompleted);
            Assert.Single(pool);
            pool.Dequeue()();
            return turn.WaitAsync(Poll.Limit);
        }
    }
}
