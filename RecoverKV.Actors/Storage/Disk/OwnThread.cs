namespace RecoverKV.Actors.Storage;

/// <summary>
/// For what waits for the disk. The pool has a thread for each processor, often one or two: if they waited, nothing
/// else would go on there until the pool sees it and starts another, half a second later.
/// </summary>
internal static class OwnThread
{
    /// <summary>Does something on a thread of its own.</summary>
    public static Task<T> Run<T>(Func<T> work, CancellationToken cancellation = default) =>
        Task.Factory.StartNew(work, cancellation, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <inheritdoc cref="Run{T}"/>
    public static Task Run(Action work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
}
