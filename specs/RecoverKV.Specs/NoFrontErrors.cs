using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using RecoverKV.Actors.Logs;
using Xunit.Sdk;

[assembly: RecoverKV.Specs.NoFrontErrors]

namespace RecoverKV.Specs;

/// <summary>
/// Fails every spec during which a front had an unhandled exception, in this process or in one that descends from it.
/// An exception between specs, as in a fixture, fails the next spec that ends.
/// </summary>
[AttributeUsage(AttributeTargets.Assembly)]
internal sealed class NoFrontErrorsAttribute : BeforeAfterTestAttribute
{
    private static readonly string Reports = Path.Combine(Path.GetTempPath(), $"recoverkv-errors-{Guid.NewGuid():N}");
    private static readonly ConcurrentDictionary<MethodInfo, string[]> ReportedBefore = [];
    private static readonly ConcurrentQueue<string> Reported = [];

    [ModuleInitializer]
    internal static void Collect()
    {
        Directory.CreateDirectory(Reports);
        Environment.SetEnvironmentVariable(FrontErrors.DirectoryVariable, Reports);
        AppDomain.CurrentDomain.ProcessExit += (_, _) =>
        {
            if (Files().Length == 0) Directory.Delete(Reports, recursive: true);
        };
    }

    /// <summary>The reports so far. A spec that causes one on purpose runs alone, and deletes it.</summary>
    public static string[] Files() => Directory.GetFiles(Reports, "*.txt");

    public override void Before(MethodInfo methodUnderTest) => ReportedBefore[methodUnderTest] = [.. Reported];

    public override void After(MethodInfo methodUnderTest)
    {
        var files = Files().Except(ReportedBefore[methodUnderTest]).ToList();
        if (files.Count == 0) return;
        files.ForEach(Reported.Enqueue);
        Assert.Fail(
            "A front failed in this spec, or in one that ran beside it or just before:\n"
            + string.Concat(files.Select(File.ReadAllText).Distinct().Take(5)));
    }
}
