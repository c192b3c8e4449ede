namespace RecoverKV.Actors.Logs;

/// <summary>Writes a file for each exception that shows a bug, whatever the log's level and rate. Thread-safe.
/// </summary>
internal sealed class ErrorReports
{
    /// <summary>Names the directory of the files. Without it, none are written.</summary>
    public const string DirectoryVariable = "RECOVERKV_ERROR_REPORTS";

    private const int MaxFiles = 100;

    private long _files;

    public static string? Directory =>
        Environment.GetEnvironmentVariable(DirectoryVariable) is { Length: > 0 } directory ? directory : null;

    /// <returns>Why the file could not be written, or null.</returns>
    public string? Write(string message, Exception exception)
    {
        if (Directory is not { } directory || Interlocked.Increment(ref _files) > MaxFiles) return null;
        try
        {
            var file = Path.Combine(directory, $"{Environment.ProcessId}-{Guid.CreateVersion7():N}");
            File.WriteAllText(file, $"{message}: {exception}\n");
            File.Move(file, $"{file}.txt");
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"cannot write to {DirectoryVariable}: {e.Message}";
        }
    }
}
