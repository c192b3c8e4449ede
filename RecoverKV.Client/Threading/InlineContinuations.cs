namespace RecoverKV.Client.Threading;

/// <summary>Observes tasks without the thread pool.</summary>
internal static class InlineContinuations
{
    private static readonly InlineScheduler s_scheduler = new();

    /// <summary>
    /// Runs a short action on the thread that completes the task, even if the task was created with
    /// <see cref="TaskCreationOptions.RunContinuationsAsynchronously"/>. That thread may hold a lock.
    /// </summary>
    internal static void OnCompleted(this Task task, Action action) => _ = task.ContinueWith(
        static (_, action) => ((Action)action!)(), action, CancellationToken.None,
        TaskContinuationOptions.HideScheduler, s_scheduler);

    private sealed class InlineScheduler : TaskScheduler
    {
        protected override void QueueTask(Task task) => TryExecuteTask(task);

        protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => TryExecuteTask(task);

        protected override IEnumerable<Task> GetScheduledTasks() => [];
    }
}
