using RecoverKV.Client.Threading;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// Runs blocking disk I/O outside the thread pool. The pool often has only one or two threads, and takes half a second
/// to add another when they block.
/// </summary>
internal static class OwnThread
{
    private static readonly SpareThreads Threads = new("disk work", maxSpare: 4, TimeSpan.FromSeconds(10));

    /// <summary>Runs the work on a thread that does nothing else meanwhile.</summary>
    public static Task<T> Run<T>(Func<T> work, CancellationToken cancellation = default) =>
        Task.Factory.StartNew(work, cancellation, TaskCreationOptions.HideScheduler, Threads);

    /// <summary>The same once a task has ended, in whatever way.</summary>
    public static Task After(Task previous, Action work) =>
        previous.ContinueWith(_ => work(), CancellationToken.None, TaskContinuationOptions.HideScheduler, Threads);

    /// <inheritdoc cref="Run{T}"/>
    public static Task Run(Action work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.HideScheduler, Threads);
}
