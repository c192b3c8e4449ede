using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using Xunit.Sdk;

[assembly: RecoverKV.Specs.NoFrontErrors]

namespace RecoverKV.Specs;

/// <summary>
/// Fails every spec during which a front had an unhandled exception, in this process or in one that descends from it,
/// or during which the native program lacked code.
/// An exception between specs, as in a fixture, fails the next spec that ends.
/// </summary>
[AttributeUsage(AttributeTargets.Assembly)]
internal sealed class NoFrontErrorsAttribute : BeforeAfterTestAttribute
{
    private static readonly ConcurrentDictionary<MethodInfo, string[]> ReportedBefore = [];
    private static readonly ConcurrentQueue<string> Reported = [];

    [ModuleInitializer]
    internal static void Collect() => ReportedErrors.Collect();

    public override void Before(MethodInfo methodUnderTest) => ReportedBefore[methodUnderTest] = [.. Reported];

    public override void After(MethodInfo methodUnderTest)
    {
        var files = ReportedErrors.Files().Except(ReportedBefore[methodUnderTest]).ToList();
        if (files.Count == 0) return;
        files.ForEach(Reported.Enqueue);
        Assert.Fail(
            "A front failed, or code was missing, in this spec, or in one that ran beside it or just before:\n"
            + string.Concat(ReportedErrors.Read(files)));
    }
}
