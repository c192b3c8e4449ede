using System.Diagnostics;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Coordination;

namespace RecoverKV.Specs.Client;

/// <summary>
/// The child process of <see cref="ThreadPoolSpec"/>: a synchronous application whose thread pool never runs anything.
/// It prints the name of each step before it starts it. A call that needs the pool never returns.
/// </summary>
internal static class StarvedApplication
{
    /// <summary>Reading this key makes the node close its connections, once.</summary>
    internal const string Disconnect = "disconnect";

    /// <summary>Reading this key makes the node stop responding.</summary>
    internal const string Silence = "silence";

    /// <summary>The node omits the previous versions from its responses to writes of this key.</summary>
    internal const string Omitted = "omitted";

    internal const string Finished = "finished";

    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(200);

    internal static void Run(string contact, string[] tls)
    {
        BlockThreadPool();
        // One of the two runs is traced, because a traced call ends differently.
        ActivitySource.AddActivityListener(new()
        {
            ShouldListenTo = source => tls.Length > 0 && source.Name == RecoverKvTelemetry.ActivitySourceName,
            Sample = (ref _) => ActivitySamplingResult.AllData,
        });
        var options = new RecoverKvClientOptions
        {
            Tls = tls is [var ca, var certificate, var key]
                ? new() { Authority = ca, Certificate = certificate, Key = key }
                : null,
        };
        Console.WriteLine("connect");
        var client = Wait(RecoverKvClient.ConnectAsync([contact], options));
        var impatient = Wait(RecoverKvClient.ConnectAsync([contact], options with { Deadline = Short }));
        foreach (var step in new[] { Keys, ConcurrentCalls, Ranges, Watches, Leases, Locks, Status, Reconnect })
        {
            Console.WriteLine(step.Method.Name);
            step(client);
        }

        Console.WriteLine(nameof(Deadlines));
        Deadlines(client, impatient);
        Console.WriteLine("connect timeout");
        Fails<NotDoneException>(RecoverKvClient.ConnectAsync([contact], options with { ConnectTimeout = Short }));
        Console.WriteLine("dispose");
        var pending = client.RangeAsync(new RangeQuery());
        Wait(client.DisposeAsync().AsTask());
        Wait(impatient.DisposeAsync().AsTask());
        Fails<NotDoneException>(pending);
        Console.WriteLine("threads end");
        if (OperatingSystem.IsLinux()) SpinWait.SpinUntil(() => !HasClientThreads());
        Console.WriteLine(Finished);
    }

    private static void BlockThreadPool()
    {
        Assert.True(ThreadPool.SetMinThreads(1, 1) && ThreadPool.SetMaxThreads(1, 1));
        var blocked = new ManualResetEventSlim();
        ThreadPool.QueueUserWorkItem(_ =>
        {
            blocked.Set();
            new ManualResetEventSlim().Wait();
        });
        blocked.Wait();
    }

    private static void Keys(RecoverKvClient client)
    {
        Assert.True(Wait(client.PutAsync("a", "1")).Applied);
        Assert.Equal("1", Wait(client.GetAsync("a")).Text);
        Assert.Equal(2, Wait(client.IncrementAsync("a")));
        var transaction = client.Transaction().If(Condition.Absent("b")).Then(Operation.Put("b", "1"));
        Assert.True(Wait(transaction.CommitAsync()).Succeeded);
        Wait(client.PutAsync(Omitted, "old", new PutOptions()));
        Assert.Equal("old"u8, Wait(client.PutAsync(Omitted, "new")).Previous[0]!.Value.Span);
    }

    // Together the values exceed the socket's buffer, and the responses arrive in batches.
    private static void ConcurrentCalls(RecoverKvClient client)
    {
        var value = new byte[64 * 1024];
        for (var round = 0; round < 2; round++)
        {
            var puts = Enumerable.Range(0, 60).Select(i => client.PutAsync($"large/{i}", value, false)).ToList();
            Assert.All(puts, put => Assert.True(Wait(put).Applied));
            var gets = Enumerable.Range(0, 60).Select(i => client.GetAsync($"large/{i}")).ToList();
            Assert.All(gets, get => Assert.Equal(value.Length, Wait(get).Version!.Value.Length));
        }
    }

    private static void Ranges(RecoverKvClient client)
    {
        Wait(client.WriteAsync([new(OperationKind.Put, "r/0", default)]));
        Enumerable.Range(1, 599).Select(i => client.PutAsync($"r/{i}", "")).ToList().ForEach(put => Wait(put));
        var range = KeyRange.Prefix("r/");
        Assert.Equal(600, Wait(client.RangeAsync(new RangeQuery { Range = range })).Items.Count);
        var scan = client.ScanAsync(new ScanOptions { Range = range }).ToBlockingEnumerable();
        Assert.Equal(600, scan.Count());
        Assert.Equal("r/0", scan.First().Key.ToString());
    }

    private static void Watches(RecoverKvClient client)
    {
        using var cancel = new CancellationTokenSource();
        var events = client.WatchAsync(KeyRange.Only("w"), null, cancel.Token).GetAsyncEnumerator();
        var next = events.MoveNextAsync().AsTask();
        Wait(client.PutAsync("w", "1"));
        Assert.True(Wait(next));
        next = events.MoveNextAsync().AsTask();
        cancel.Cancel();
        Fails<OperationCanceledException>(next);
        Wait(events.DisposeAsync().AsTask());

        var absence = client.WaitForAbsenceAsync("w");
        Wait(client.DeleteAsync("w"));
        Wait(absence);
    }

    private static void Leases(RecoverKvClient client)
    {
        var lease = Wait(client.GrantLeaseAsync(TimeSpan.FromSeconds(60)));
        Assert.NotNull(Wait(client.KeepAliveAsync(lease.Id)));
        Assert.NotNull(Wait(client.GetLeaseAsync(lease.Id)));
        Assert.Single(Wait(client.ListLeasesAsync()));
        var lost = lease.Lost;
        Wait(lease.DisposeAsync().AsTask());
        Assert.True(lost.IsCancellationRequested);
        Assert.Null(Wait(client.GetLeaseAsync(lease.Id)));
    }

    private static void Locks(RecoverKvClient client)
    {
        var first = Wait(client.LockAsync("lock"));
        Fails<TakenException>(client.LockAsync("lock", new LockOptions { Wait = TimeSpan.FromMilliseconds(10) }));
        var waiter = client.LockAsync("lock");
        Wait(first.DisposeAsync().AsTask());
        var second = Wait(waiter);
        Wait(client.DeleteAsync(second.Key));
        WaitForCallback(second.Lost);
        Wait(second.DisposeAsync().AsTask());

        var leadership = Wait(client.CampaignAsync("election", "one"));
        Wait(leadership.ProclaimAsync("two"));
        Assert.Equal("two", client.ObserveAsync("election").ToBlockingEnumerable().First().Text);
        Wait(leadership.DisposeAsync().AsTask());
    }

    private static void Status(RecoverKvClient client)
    {
        Assert.Equal(NodeMode.Alive, Wait(client.GetStatusAsync()).Nodes[0].Mode);
        Wait(client.PartitionAsync("n1", null));
        Fails<NotDoneException>(client.StopNodeAsync("n1"));
        Assert.Equal("written", Wait(client.CheckpointAsync("n1")));
    }

    private static void Reconnect(RecoverKvClient client)
    {
        Assert.Null(Wait(client.GetAsync(Disconnect)).Version);
        Assert.True(Wait(client.PutAsync("a", "3")).Applied);
    }

    private static void Deadlines(RecoverKvClient client, RecoverKvClient impatient)
    {
        // The node is silenced only after the client has renewed this lease on its own.
        var lease = Wait(client.GrantLeaseAsync(TimeSpan.FromSeconds(1)));
        lease.Lost.WaitHandle.WaitOne(TimeSpan.FromMilliseconds(500));
        Fails<NotDoneException>(impatient.GetAsync(Silence));
        Task[] calls =
        [
            impatient.PutAsync("a", "4"), impatient.IncrementAsync("a"), impatient.RangeAsync(new RangeQuery()),
            impatient.KeepAliveAsync(1), impatient.CheckpointAsync("n1"),
            impatient.LockAsync("lock", new LockOptions { Wait = TimeSpan.FromSeconds(1) }),
            impatient.ScanAsync().GetAsyncEnumerator().MoveNextAsync().AsTask(),
        ];
        Assert.All(calls, Fails<RecoverKvException>);
        Assert.Equal(NodeMode.Dead, Wait(impatient.GetStatusAsync()).Nodes[0].Mode);
        WaitForCallback(lease.Lost);
    }

    private static void WaitForCallback(CancellationToken token)
    {
        var called = new ManualResetEventSlim();
        token.Register(called.Set);
        called.Wait(CancellationToken.None);
    }

    private static bool HasClientThreads()
    {
        try
        {
            return Directory.GetDirectories("/proc/self/task")
                .Any(thread => File.ReadAllText($"{thread}/comm").StartsWith("RecoverKV ", StringComparison.Ordinal));
        }
        catch (IOException)
        {
            // A thread has ended during the listing; look again.
            return true;
        }
    }

    private static T Wait<T>(Task<T> call) => call.GetAwaiter().GetResult();

    private static void Wait(Task call) => call.GetAwaiter().GetResult();

    private static void Fails<T>(Task call) where T : Exception => Assert.ThrowsAny<T>(() => Wait(call));
}
