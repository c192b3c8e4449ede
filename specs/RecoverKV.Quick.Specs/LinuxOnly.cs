namespace RecoverKV.Specs;

/// <summary>A fact that is skipped on systems other than Linux.</summary>
internal sealed class LinuxFactAttribute : FactAttribute
{
    public LinuxFactAttribute() => Skip = Reason;

    /// <summary>Why such a spec cannot run here; null if it can.</summary>
    public static string? Reason =>
        OperatingSystem.IsLinux() ? null : "needs Linux: it uses a POSIX shell, signals, /proc or Unix file modes";
}

/// <summary>A theory that is skipped on systems other than Linux.</summary>
internal sealed class LinuxTheoryAttribute : TheoryAttribute
{
    public LinuxTheoryAttribute() => Skip = LinuxFactAttribute.Reason;
}
