using RecoverKV.Actors.Network;

namespace RecoverKV.Actors.Logs;

/// <summary>Logs the exceptions that a front has not handled. Each is a bug. They have a rate limit of their own, so
/// that warnings about clients cannot hide them. Thread-safe.</summary>
internal sealed class FrontErrors(Action<LoggedEvent> log)
{
    private readonly RateLimitedLog _log = new(log);
    private readonly ErrorReports _reports = new();

    /// <summary>Logs an exception.</summary>
    /// <param name="work">What has failed, such as "a login".</param>
    /// <param name="exception">The exception.</param>
    public void Report(string work, Exception exception)
    {
        var message = $"Unhandled exception in {work}";
        if (_reports.Write(message, exception) is { } problem) message += $" ({problem})";
        _log.Add(LogEvents.EndpointError, message, exception);
    }

    /// <summary>Reports the failure of a task that nobody awaits.</summary>
    public void Observe(string work, Task task) => _ = task.ContinueWith(
        failed => Report(work, failed.Exception!.InnerException!), CancellationToken.None,
        TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
}
