namespace RecoverKV.Client.Threading;

/// <summary>
/// The client's replacements for <see cref="Task.Delay(int)"/>, <see cref="Task.WaitAsync(TimeSpan)"/> and
/// <see cref="CancellationTokenSource.CancelAfter(int)"/>, which all need the thread pool. Each returned task completes
/// on the loop, where no lock is held.
/// </summary>
internal static class EventLoopWaits
{
    /// <summary>Waits for a task that any thread may complete, and continues on the loop.</summary>
    internal static Task<T> ResumeAfterAsync<T>(this EventLoop loop, Task<T> task)
    {
        if (task.IsCompleted) return task;
        var resumed = new TaskCompletionSource<T>();
        ClientCall.Defer(() => task.OnCompleted(() => loop.Post(() => resumed.SetFromTask(task))));
        return resumed.Task;
    }

    /// <summary>Continues on the loop, after the work that is already queued.</summary>
    internal static Task YieldAsync(this EventLoop loop)
    {
        var resumed = new TaskCompletionSource();
        ClientCall.Defer(() => loop.Post(resumed.SetResult));
        return resumed.Task;
    }

    /// <summary>Waits for a number of milliseconds.</summary>
    internal static Task DelayAsync(this EventLoop loop, int milliseconds, CancellationToken cancellation) =>
        loop.WaitAsync(new TaskCompletionSource().Task, TimeSpan.FromMilliseconds(milliseconds), cancellation);

    /// <summary>Waits for a task to complete in any way. Returns false if the timeout expires first.</summary>
    internal static async Task<bool> WaitAsync(
        this EventLoop loop, Task task, TimeSpan timeout, CancellationToken cancellation)
    {
        var woken = new TaskCompletionSource<bool>();
        using var timer = timeout == Timeout.InfiniteTimeSpan ? null : loop.After(timeout, Wake);
        using var registration = cancellation.UnsafeRegister(_ => Wake(), null);
        task.OnCompleted(Wake);
        await loop.ResumeAfterAsync(woken.Task).ConfigureAwait(false);
        return cancellation.IsCancellationRequested
            ? throw new TaskCanceledException(null, null, cancellation)
            : task.IsCompleted;

        void Wake() => woken.TrySetResult(true);
    }

    /// <summary>Cancels a source of the client after a delay, unless the result is disposed first.</summary>
    internal static IDisposable CancelAfter(this EventLoop loop, CancellationTokenSource source, TimeSpan delay) =>
        loop.After(delay, () =>
        {
            try
            {
                source.Cancel();
            }
            catch (ObjectDisposedException)
            {
                // The call has just finished on its caller's thread.
            }
        });
}
