using Medallion.Threading;
using Microsoft.Extensions.Caching.Distributed;
using RecoverKV.Server;

namespace RecoverKV.Applications;

/// <summary>Embeds a node. After a line of input, its thread pool never runs anything again. It then holds a lock, and
/// uses the cache for each further line.</summary>
internal static class Starved
{
    public static Task RunAsync(string hocon, string[] tls)
    {
        var server = RecoverKvServer.StartAsync(hocon).GetAwaiter().GetResult();
        Console.WriteLine("started");
        Console.ReadLine();
        ExhaustThreadPool();
        var services = new ServiceCollection()
            .AddRecoverKv(server.Endpoint, options =>
            {
                if (tls is [var authority, var certificate, var key])
                    (options.Tls.Authority, options.Tls.Certificate, options.Tls.Key) = (authority, certificate, key);
            })
            .AddRecoverKvCache().AddRecoverKvLocks(timeToLive: TimeSpan.FromSeconds(6)).BuildServiceProvider();
        var cache = services.GetRequiredService<IDistributedCache>();
        cache.Refresh("absent");
        using var handle = services.GetRequiredService<IDistributedLockProvider>().AcquireLock("job");
        Console.WriteLine("starved");
        while (Console.ReadLine() is { } line)
        {
            cache.SetString("page", line, new() { SlidingExpiration = TimeSpan.FromMinutes(1) });
            Console.WriteLine($"{cache.GetString("page")} lost={handle.HandleLostToken.IsCancellationRequested}");
            cache.Remove("page");
        }

        return Task.CompletedTask;
    }

    private static void ExhaustThreadPool()
    {
        if (!ThreadPool.SetMinThreads(1, 1) || !ThreadPool.SetMaxThreads(1, 1)) throw new InvalidOperationException();
        // A thread that has begun keeps running, whatever the maximum.
        for (var i = 0; i < 100; i++) ThreadPool.QueueUserWorkItem(_ => Thread.Sleep(Timeout.Infinite));
        if (Task.Run(() => { }).Wait(500)) throw new InvalidOperationException("The thread pool still runs.");
    }
}
