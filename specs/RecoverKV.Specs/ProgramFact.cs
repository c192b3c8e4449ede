using Xunit.Abstractions;
using Xunit.Sdk;

namespace RecoverKV.Specs;

/// <summary>
/// A fact that needs Linux and a program on the path, or a file with an absolute path. Without the program it is
/// skipped, or fails with <c>CI=true</c>.
/// </summary>
[XunitTestCaseDiscoverer(MissingProgramDiscoverer.TypeName, MissingProgramDiscoverer.AssemblyName)]
internal class ProgramFactAttribute : FactAttribute, INeedsProgram
{
    public ProgramFactAttribute(string program, string remedy)
        : this(IsInstalled(program) ? null : $"needs {program}: {remedy}")
    {
    }

    /// <param name="missing">What is missing and how to get it; null if nothing is.</param>
    protected ProgramFactAttribute(string? missing)
    {
        Missing = LinuxFactAttribute.Reason is null ? missing : null;
        Skip = LinuxFactAttribute.Reason ?? missing;
    }

    public string? Missing { get; }

    private static bool IsInstalled(string program) => (Environment.GetEnvironmentVariable("PATH") ?? "")
        .Split(Path.PathSeparator).Any(folder => File.Exists(Path.Combine(folder, program)));
}

/// <summary>A fact or theory attribute whose discoverer is <see cref="MissingProgramDiscoverer"/>.</summary>
internal interface INeedsProgram
{
    /// <summary>The program that is missing and how to install it; null if none is.</summary>
    string? Missing { get; }
}

/// <summary>
/// With <c>CI=true</c>, replaces a spec whose program is missing with a failure that names the program. A failed
/// installation would otherwise pass the gate with fewer checks.
/// </summary>
internal sealed class MissingProgramDiscoverer(IMessageSink diagnostics) : IXunitTestCaseDiscoverer
{
    public const string AssemblyName = "RecoverKV.Specs";
    public const string TypeName = $"{AssemblyName}.{nameof(MissingProgramDiscoverer)}";

    public IEnumerable<IXunitTestCase> Discover(
        ITestFrameworkDiscoveryOptions discoveryOptions, ITestMethod testMethod, IAttributeInfo factAttribute)
    {
        var attribute = ((IReflectionAttributeInfo)factAttribute).Attribute;
        if (Ci.IsSet && ((INeedsProgram)attribute).Missing is { } missing)
        {
            return
            [
                new ExecutionErrorTestCase(
                    diagnostics, discoveryOptions.MethodDisplayOrDefault(),
                    discoveryOptions.MethodDisplayOptionsOrDefault(), testMethod,
                    $"A missing program is a failure with CI=true: {missing}"),
            ];
        }

        IXunitTestCaseDiscoverer standard =
            attribute is TheoryAttribute ? new TheoryDiscoverer(diagnostics) : new FactDiscoverer(diagnostics);
        return standard.Discover(discoveryOptions, testMethod, factAttribute);
    }
}
