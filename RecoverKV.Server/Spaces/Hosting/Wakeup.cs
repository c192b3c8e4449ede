namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>Ends the pause of one loop early. A signal that comes between two pauses ends the next.</summary>
internal sealed class Wakeup(TimeProvider? clock = null)
{
    private TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Signal() => Volatile.Read(ref _ended).TrySetResult();

    /// <exception cref="OperationCanceledException">The loop should end.</exception>
    public async Task PauseAsync(TimeSpan time, CancellationToken stop)
    {
        using ((clock ?? TimeProvider.System).CreateTimer(End, _ended, time, Timeout.InfiniteTimeSpan))
        using (stop.UnsafeRegister(End, _ended))
            await _ended.Task;
        Interlocked.Exchange(ref _ended, new(TaskCreationOptions.RunContinuationsAsynchronously));
        stop.ThrowIfCancellationRequested();
    }

    private static void End(object? pause) => ((TaskCompletionSource)pause!).TrySetResult();
}
