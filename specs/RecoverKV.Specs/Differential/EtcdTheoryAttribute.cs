using RecoverKV.Differential.Etcd;

namespace RecoverKV.Specs.Differential;

/// <summary>A theory that needs an etcd. Where there is none it is skipped, and says why.</summary>
internal sealed class EtcdTheoryAttribute : TheoryAttribute
{
    public EtcdTheoryAttribute() => Skip = EtcdProcess.Missing();
}
