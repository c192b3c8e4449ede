using RecoverKV.Actors.Network;

namespace RecoverKV.Actors.Logs;

/// <summary>Logs the exceptions that a front has not handled. Each is a bug. They have a rate limit of their own, so
/// that warnings about clients cannot hide them. Thread-safe.</summary>
internal sealed class FrontErrors(Action<LoggedEvent> log)
{
    /// <summary>Names a directory that gets a file for each exception, whatever the log's level and rate.</summary>
    public const string DirectoryVariable = "RECOVERKV_ERROR_REPORTS";

    private const int MaxFiles = 100;

    private readonly RateLimitedLog _log = new(log);
    private long _files;

    /// <summary>Logs an exception.</summary>
    /// <param name="work">What has failed, such as "a login".</param>
    /// <param name="exception">The exception.</param>
    public void Report(string work, Exception exception)
    {
        var message = $"Unhandled exception in {work}";
        try
        {
            if (Environment.GetEnvironmentVariable(DirectoryVariable) is { Length: > 0 } directory
                && Interlocked.Increment(ref _files) <= MaxFiles)
            {
                var file = Path.Combine(directory, $"{Environment.ProcessId}-{Guid.CreateVersion7():N}");
                File.WriteAllText(file, $"{message}: {exception}\n");
                File.Move(file, $"{file}.txt");
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            message += $" (cannot write to {DirectoryVariable}: {e.Message})";
        }

        _log.Add(LogEvents.EndpointError, message, exception);
    }

    /// <summary>Reports the failure of a task that nobody awaits.</summary>
    public void Observe(string work, Task task) => _ = task.ContinueWith(
        failed => Report(work, failed.Exception!.InnerException!), CancellationToken.None,
        TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
}
