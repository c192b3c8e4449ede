using System.Collections.Concurrent;
using RecoverKV.Actors.Output;

namespace RecoverKV.Specs.Logs;

public sealed class OutputQueueSpec
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private readonly ConcurrentQueue<string> _written = [];

    [Fact]
    public void Items_are_written_in_order()
    {
        var queue = Queue(_written.Enqueue);
        for (var i = 0; i < 500; i++) queue.Add($"{i}");
        Assert.True(queue.Close(Timeout));
        Assert.Equal(Enumerable.Range(0, 500).Select(i => $"{i}"), _written);
    }

    [Theory]
    [InlineData(false, "first, 0, 1, 2, dropped 7")]
    [InlineData(true, "first, 0, 1, 2, dropped 7, last")]
    public void A_blocked_output_delays_nobody_and_gets_the_count_of_dropped_items(bool addsLast, string expected)
    {
        using var read = new ManualResetEventSlim();
        using var begun = new ManualResetEventSlim();
        var queue = Queue(
            line =>
            {
                begun.Set();
                read.Wait();
                _written.Enqueue(line);
            },
            capacity: 3);
        queue.Add("first");
        begun.Wait();
        for (var i = 0; i < 10; i++) queue.Add($"{i}");
        if (addsLast) queue.Add("last", evenIfFull: true);
        Assert.False(queue.Flush(TimeSpan.Zero));
        Assert.False(queue.HasFailed);
        read.Set();
        Assert.True(queue.Close(Timeout));
        Assert.Equal(expected, string.Join(", ", _written));
    }

    [Fact]
    public void Items_whose_write_fails_are_reported_when_the_output_works_again()
    {
        var isFull = true;
        var queue = Queue(line => _written.Enqueue(isFull ? throw new IOException("full") : line));
        queue.Add("a");
        queue.Add("b");
        Assert.True(queue.Flush(Timeout));
        Assert.True(queue.HasFailed);
        isFull = false;
        queue.Add("c");
        Assert.True(queue.Close(Timeout));
        Assert.False(queue.HasFailed);
        Assert.Equal(["dropped 2", "c"], _written);
    }

    [Fact]
    public void A_closed_queue_keeps_no_thread_but_still_writes()
    {
        var threads = new ConcurrentQueue<Thread>();
        var queue = Queue(_ => threads.Enqueue(Thread.CurrentThread));
        for (var i = 1; i <= 2; i++)
        {
            queue.Add("item");
            Assert.True(queue.Close(Timeout));
            Assert.Equal(i, threads.Count);
            Assert.True(threads.Last().Join(Timeout));
        }
    }

    private static OutputQueue<string> Queue(Action<string> write, int capacity = 1000) =>
        new(write, count => $"dropped {count}", capacity);
}
