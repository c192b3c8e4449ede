using System.Diagnostics;

namespace RecoverKV.Specs.Host;

/// <summary>A fact that needs <c>unshare</c>. It is skipped where the kernel refuses the namespaces.</summary>
internal sealed class NamespaceFactAttribute : ProgramFactAttribute
{
    /// <param name="options">The options of <c>unshare</c>, beside that for a user namespace.</param>
    public NamespaceFactAttribute(params string[] options) : base("unshare", "apt-get install util-linux")
    {
        if (Skip is not null) return;
        using var probe = Process.Start("unshare", ["--map-root-user", .. options, "true"]);
        probe.WaitForExit();
        if (probe.ExitCode != 0) Skip = "needs user namespaces";
    }
}
