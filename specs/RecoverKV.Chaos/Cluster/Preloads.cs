namespace RecoverKV.Chaos.Cluster;

/// <summary>Libraries that each node's process is started with, so that time and disk can be played with.</summary>
/// <param name="FakeTime">Makes its wall clock jump; null: there is none.</param>
/// <param name="SlowDisk">Makes its syncs wait; null: there is none.</param>
/// <param name="BadLink">A program that delays and loses its packets; null if there is none.</param>
/// <param name="StoppedClocks">The library of <see cref="PausableClocks"/>; null if there is none.</param>
internal sealed record Preloads(
    string? FakeTime, string? SlowDisk, string? BadLink = null, string? StoppedClocks = null)
{
    /// <summary>As the dynamic linker takes them.</summary>
    public string All => string.Join(':', new[] { StoppedClocks, FakeTime, SlowDisk }.OfType<string>());

    /// <summary>Compiles the library NAME.c into a folder, and returns its path; null if it cannot be.</summary>
    public static async Task<string?> CompileAsync(string folder, string name)
    {
        if (!OperatingSystem.IsLinux() || !Commands.Exists("cc")) return null;
        var library = Path.Combine(folder, $"{name}.so");
        var source = Path.Combine(AppContext.BaseDirectory, $"{name}.c");
        var (code, _, _) = await Commands.TryAsync("cc", "-shared", "-fPIC", "-O2", "-o", library, source, "-ldl");
        return code == 0 ? library : null;
    }
}
