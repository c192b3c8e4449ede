using System.Runtime.CompilerServices;
using Akka.Configuration;
using Akka.Dispatch;
using RecoverKV.Client.Network;
using RecoverKV.Client.Threading;

namespace RecoverKV.Actors.Threading;

/// <summary>The threads of a node's actors and native connections. The program uses the thread pool, except to read its
/// peers. An application can exhaust the pool, so the nodes that it embeds share threads of their own, which end when
/// they have no work.</summary>
internal static class NodeThreads
{
    private static readonly SpareThreads Workers =
        new("RecoverKV node", maxSpare: 8 + 2 * Environment.ProcessorCount, TimeSpan.FromSeconds(10));

    /// <summary>Waits for the sockets of embedded nodes; null if the thread pool does.</summary>
    public static EventLoop? Loop { get; private set; } = new();

    /// <summary>The timers of connections.</summary>
    public static TimeProvider Time { get; private set; } = new EventLoopTime(Loop);

    /// <summary>Called before the first node starts, by a program that never blocks the thread pool.</summary>
    public static void UseThreadPool() => (Loop, Time) = (null, TimeProvider.System);

    /// <summary>Runs work that does not throw.</summary>
    public static void Run(IThreadPoolWorkItem work)
    {
        if (Loop is null || !Workers.TryRun(work.Execute)) ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false);
    }

    /// <summary>Starts a method that uses sockets, on a thread on which their operations complete.</summary>
    public static Task<T> StartAsync<T>(Func<Task<T>> method)
    {
        if (Loop is not { } loop) return Task.Run(method);
        var started = new TaskCompletionSource<Task<T>>();
        var result = started.Task.Unwrap();
        loop.Post(() => started.SetResult(method()));
        return result;
    }

    /// <summary>Keeps a caller that may block off the <see cref="Loop"/>, however the task ends.</summary>
    public static ConfiguredTaskAwaitable ContinueOnPoolAfter(Task task) =>
        task.ContinueWith(static _ => { }, TaskScheduler.Default).ConfigureAwait(false);

    public static Strand NewStrand(bool isTimeSliced = false) =>
        new(Run) { IsTimeSliced = isTimeSliced, Spared = Loop };
}

/// <summary>Gives a dispatcher the <see cref="NodeThreads"/>; named in the configuration.</summary>
internal sealed class NodeThreadsConfigurator(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    /// <inheritdoc/>
    public override ExecutorService Produce(string id) => new Executor(id);

    private sealed class Executor(string id) : ExecutorService(id)
    {
        public override void Execute(IRunnable run) => NodeThreads.Run(run);

        public override void Shutdown()
        {
        }
    }
}
