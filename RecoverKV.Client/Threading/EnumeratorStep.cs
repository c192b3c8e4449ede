using System.Threading.Tasks.Sources;

namespace RecoverKV.Client.Threading;

/// <summary>
/// A pending <c>MoveNextAsync</c> or <c>DisposeAsync</c> of a <see cref="BatchedEnumerable{T}"/>. An <c>await</c>
/// continues on the thread pool. The two ways in which synchronous code waits for a step, <c>AsTask</c> and
/// <c>ToBlockingEnumerable</c>, are completed by a worker thread, so that they work while the pool is exhausted.
/// </summary>
internal sealed class EnumeratorStep(Task<bool> step) : IValueTaskSource<bool>, IValueTaskSource
{
    internal static ValueTask<bool> ToValueTaskOfBool(Task<bool> step) =>
        step.IsCompleted || ClientCall.IsNested ? new(step) : new(new EnumeratorStep(step), 0);

    internal static ValueTask ToValueTask(Task<bool> step) =>
        step.IsCompleted || ClientCall.IsNested ? new(step) : new(new EnumeratorStep(step), 0);

    public ValueTaskSourceStatus GetStatus(short token) => step.Status switch
    {
        TaskStatus.RanToCompletion => ValueTaskSourceStatus.Succeeded,
        TaskStatus.Faulted => ValueTaskSourceStatus.Faulted,
        TaskStatus.Canceled => ValueTaskSourceStatus.Canceled,
        _ => ValueTaskSourceStatus.Pending,
    };

    public bool GetResult(short token) => step.GetAwaiter().GetResult();

    void IValueTaskSource.GetResult(short token) => GetResult(token);

    public void OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags)
    {
        if (IsAdapter(state))
        {
            step.OnCompleted(() => WorkerThreads.Run(Continue));
            return;
        }

        var completed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        completed.Task.ConfigureAwait(flags.HasFlag(ValueTaskSourceOnCompletedFlags.UseSchedulingContext))
            .GetAwaiter().OnCompleted(Continue);
        step.OnCompleted(completed.SetResult);

        void Continue() => continuation(state);
    }

    // ToBlockingEnumerable sets an event, and AsTask completes a task of a type that is nested in ValueTask.
    private static bool IsAdapter(object? state) =>
        state is Action { Target: ManualResetEventSlim }
        || state?.GetType().DeclaringType is { } owner && (owner == typeof(ValueTask<>) || owner == typeof(ValueTask));
}
