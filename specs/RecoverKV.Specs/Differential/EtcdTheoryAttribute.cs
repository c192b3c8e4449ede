using RecoverKV.Differential.Etcd;
using Xunit.Sdk;

namespace RecoverKV.Specs.Differential;

/// <summary>A theory that needs etcd. Without a usable one it is skipped, or fails with <c>CI=true</c>.</summary>
[XunitTestCaseDiscoverer(MissingProgramDiscoverer.TypeName, MissingProgramDiscoverer.AssemblyName)]
internal sealed class EtcdTheoryAttribute : TheoryAttribute, INeedsProgram
{
    public EtcdTheoryAttribute() => Skip = Missing;

    public string? Missing { get; } = EtcdProcess.Missing();
}
