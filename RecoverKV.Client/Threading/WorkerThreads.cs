using System.Runtime.CompilerServices;

namespace RecoverKV.Client.Threading;

/// <summary>
/// Runs rare work that may block and must not wait for the thread pool: name resolution, the application's
/// callbacks on <see cref="Lease.Lost"/>, and the adapters of an <see cref="EnumeratorStep"/>. Work never waits for
/// other work: if all threads are busy, another one starts. A thread ends soon after it becomes idle. Thread-safe.
/// </summary>
internal static class WorkerThreads
{
    private static readonly SpareThreads s_threads =
        new("RecoverKV work", maxSpare: int.MaxValue, TimeSpan.FromMilliseconds(250), new NoInlining());

    /// <summary>Runs work that does not throw.</summary>
    internal static void Run(Action work) => s_threads.Run(work);

    /// <summary>Runs a function. It is not an error if nobody observes its exception.</summary>
    internal static Task<T> RunAsync<T>(Func<T> function)
    {
        var task = new Task<T>(function);
        Run(() =>
        {
            task.RunSynchronously(TaskScheduler.Default);
            _ = task.Exception;
        });
        return task;
    }

    /// <summary>Awaits a task, and continues on one of these threads. A caller may then block on the awaiting method
    /// while the thread pool is exhausted.</summary>
    internal static Awaiter<T> ResumeOnWorker<T>(this Task<T> task) => new(task);

    /// <inheritdoc cref="ResumeOnWorker{T}"/>
    internal static Awaiter<object?> ResumeOnWorker(this Task task) => new(task);

    internal readonly struct Awaiter<T>(Task task) : INotifyCompletion
    {
        public bool IsCompleted => task.IsCompleted;

        public Awaiter<T> GetAwaiter() => this;

        public T GetResult()
        {
            task.GetAwaiter().GetResult();
            return task is Task<T> valued ? valued.GetAwaiter().GetResult() : default!;
        }

        public void OnCompleted(Action continuation) => task.OnCompleted(() => Run(continuation));
    }

    // On a thread with a context of a derived type, .NET sends the continuations of an await to the thread pool.
    private sealed class NoInlining : SynchronizationContext;
}
