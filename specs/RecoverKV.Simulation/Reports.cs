using System.Reflection;

namespace RecoverKV.Simulation;

/// <summary>Parts of the reports that the long test runs print in Markdown.</summary>
public static class Reports
{
    /// <summary>The commit that this program was built from, as Markdown; "unknown" for a build outside a Git
    /// checkout.</summary>
    public static string Build { get; } = BuildOf(
        typeof(Reports).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion);

    /// <summary>A further table of a report.</summary>
    public static string Titled(string title, string table) => $"\n### {title}\n\n{table.TrimEnd()}\n";

    // The SDK appends the commit to the version: 0.2.0+0123456789abcdef...
    internal static string BuildOf(string? version) =>
        version?.Split('+') is [_, { Length: >= 7 } commit] ? $"commit `{commit[..7]}`" : "unknown";
}
