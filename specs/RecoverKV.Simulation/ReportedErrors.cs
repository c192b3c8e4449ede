using RecoverKV.Actors.Logs;

namespace RecoverKV.Testing;

/// <summary>Collects the error reports of this process and its descendants: the unhandled exceptions of fronts, and
/// the code that the native program lacks.</summary>
public static class ReportedErrors
{
    private static readonly string Reports = Path.Combine(Path.GetTempPath(), $"recoverkv-errors-{Guid.NewGuid():N}");

    /// <summary>Enables the reports. Their directory outlasts the process unless it is empty.</summary>
    public static void Collect()
    {
        Directory.CreateDirectory(Reports);
        Environment.SetEnvironmentVariable(ErrorReports.DirectoryVariable, Reports);
        AppDomain.CurrentDomain.ProcessExit += (_, _) =>
        {
            if (Files().Length == 0) Directory.Delete(Reports, recursive: true);
        };
    }

    /// <summary>The reports so far. A spec that causes one on purpose runs alone, and deletes it.</summary>
    public static string[] Files() => Directory.GetFiles(ErrorReports.Directory!, "*.txt");

    /// <summary>The text of the first few that differ.</summary>
    public static string[] Read(IEnumerable<string> files) => [.. files.Select(File.ReadAllText).Distinct().Take(5)];
}
