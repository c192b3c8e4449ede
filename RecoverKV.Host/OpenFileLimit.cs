using System.Runtime.InteropServices;
using RecoverKV.Actors.Network;

namespace RecoverKV.Host;

/// <summary>The limit on the file descriptors of this process, which its children inherit.</summary>
internal static class OpenFileLimit
{
    // RLIMIT_NOFILE on Linux.
    private const int Resource = 7;

    /// <summary>Raises the soft limit, often 1,024, to the hard one. Only the managed runtime does that by itself.
    /// </summary>
    public static void Raise()
    {
        if (!OperatingSystem.IsLinux() || Get(Resource, out var limits) != 0 || limits.Soft == limits.Hard) return;
        // If this is forbidden, the soft limit stays, and a node sizes itself by it.
        _ = Set(Resource, limits with { Soft = limits.Hard });
    }

    /// <summary>Refuses a limit that is too low for a node. SQLite does not say why it cannot open a file, so the node
    /// would keep trying.</summary>
    /// <exception cref="TooFewDescriptorsException">The limit is too low.</exception>
    public static void CheckForNode()
    {
        if (FileDescriptorBudget.OfProcess.Limit is <= 128 and var limit)
            throw new TooFewDescriptorsException(limit);
    }

    [DllImport("libc", EntryPoint = "getrlimit")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Get(int resource, out Limits limits);

    [DllImport("libc", EntryPoint = "setrlimit")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Set(int resource, in Limits limits);

    private readonly record struct Limits(nuint Soft, nuint Hard);
}
