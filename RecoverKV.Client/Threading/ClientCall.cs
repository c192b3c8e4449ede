namespace RecoverKV.Client.Threading;

/// <summary>
/// The boundary between the application and the client's asynchronous methods. Such a method starts on the caller's
/// thread and continues on the <see cref="EventLoop"/>. The application gets a separate task, whose continuations run
/// on the thread pool. A thread that blocks on that task is woken directly.
/// </summary>
/// <remarks>
/// An <c>await</c> continues on the thread that completes the task, with one exception: if the task completes while the
/// <c>await</c> is still registering, .NET queues the continuation to the thread pool. To rule this out, nothing that a
/// call waits for is handed to the loop until the call has returned from its synchronous part (<see cref="Defer"/>).
/// </remarks>
internal static class ClientCall
{
    [ThreadStatic]
    private static bool t_isStarting;

    [ThreadStatic]
    private static Queue<Action>? t_deferred;

    /// <summary>Whether the current caller is the client itself and not the application.</summary>
    internal static bool IsNested => t_isStarting || EventLoop.Current is not null;

    /// <summary>Starts an asynchronous method of the client and returns the task for its caller.</summary>
    internal static Task<T> Run<T>(Func<Task<T>> method) => IsNested ? method() : ForApplication(Start(method));

    /// <inheritdoc cref="Run{T}"/>
    internal static Task Run(Func<Task> method) => IsNested ? method() : ForApplication(Start(method));

    /// <summary>Runs the synchronous part of a method, and then what it has deferred.</summary>
    internal static T Start<T>(Func<T> method)
    {
        using (new Scope()) return method();
    }

    /// <inheritdoc cref="Start{T}"/>
    internal static void Start(Action method)
    {
        using (new Scope()) method();
    }

    /// <summary>Runs an action after the synchronous part of the current call, or at once if there is none.</summary>
    internal static void Defer(Action action)
    {
        if (t_isStarting) (t_deferred ??= new()).Enqueue(action);
        else action();
    }

    /// <summary>A task with the same outcome whose continuations never run on the thread that completes it.</summary>
    private static Task<T> ForApplication<T>(Task<T> task)
    {
        if (task.IsCompleted) return task;
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        task.OnCompleted(() => result.SetFromTask(task));
        return result.Task;
    }

    private static Task ForApplication(Task task)
    {
        if (task.IsCompleted) return task;
        var result = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        task.OnCompleted(() => result.SetFromTask(task));
        return result.Task;
    }

    private readonly ref struct Scope
    {
        private readonly bool _isOutermost = !IsNested;

        public Scope() => t_isStarting |= _isOutermost;

        public void Dispose()
        {
            if (!_isOutermost) return;
            t_isStarting = false;
            while (t_deferred is { Count: > 0 } deferred) deferred.Dequeue()();
        }
    }
}
