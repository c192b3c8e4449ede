namespace RecoverKV.Chaos;

/// <summary>A library in C that makes the syncs of one process slow (<c>slowdisk.c</c>), compiled where there is a
/// compiler: no right over a real device is needed.</summary>
internal static class SlowDisk
{
    /// <summary>Compiles it into a folder.</summary>
    /// <returns>Its path; null where it cannot be compiled.</returns>
    public static Task<string?> CompileAsync(string folder) => Cluster.Preloads.CompileAsync(folder, "slowdisk");
}
