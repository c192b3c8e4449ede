using System.Diagnostics;
using Medallion.Threading;

namespace RecoverKV.Applications;

/// <summary>Uses one lock as each line of input says. Its times are of a clock that all processes share.</summary>
internal static class Locks
{
    public static async Task RunAsync(string contact)
    {
        await using var services = new ServiceCollection()
            .AddRecoverKv(contact, options => options.Deadline = TimeSpan.FromMinutes(1)).AddRecoverKvLocks()
            .BuildServiceProvider();
        var job = services.GetRequiredService<IDistributedLockProvider>().CreateLock("job");
        while (Console.ReadLine() is { } line)
        {
            if (line == "hold")
            {
                var handle = await job.AcquireAsync();
                Console.WriteLine($"acquired {Stopwatch.GetTimestamp()}");
                handle.HandleLostToken.Register(() => Console.WriteLine($"lost {Stopwatch.GetTimestamp()}"));
                continue;
            }

            for (var turn = 0; turn < 40; turn++)
            {
                using var handle = job.Acquire();
                var from = Stopwatch.GetTimestamp();
                Thread.Sleep(20);
                Console.WriteLine($"held {from} {Stopwatch.GetTimestamp()}");
            }

            Console.WriteLine("done");
        }
    }
}
