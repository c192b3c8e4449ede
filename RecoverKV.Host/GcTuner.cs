using System.Diagnostics;
using System.Runtime.InteropServices;

namespace RecoverKV.Host;

/// <summary>
/// Requests background garbage collections where .NET would keep too much garbage. The GC runs only when something is
/// allocated, so an idle node would keep the garbage of its last burst. Under load, the GC lets large arrays grow to a
/// multiple of the live data, although those of the state are cheap to scan.
/// </summary>
internal static class GcTuner
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2), GrowthInterval = TimeSpan.FromSeconds(0.5);

    // Of what is alive; but at least so much.
    private const int GarbageShare = 8;
    private const long MinGarbage = 32L * 1024 * 1024;

    // What is allocated since the last time may be garbage by now: so much is worth a look. And so much may be
    // allocated meanwhile for it to be quiet.
    private const long Worth = 48L * 1024 * 1024, Quiet = 24L * 1024 * 1024;

    // What is given up later, as history is after some minutes, allocates nothing.
    private static readonly TimeSpan MaxInterval = TimeSpan.FromMinutes(5);

    // Of what native code has freed, SQLite above all: that holds up whoever needs memory for up to a tenth of a
    // second. By then a checkpoint that was under way is written.
    private const int QuietTimesToTrim = 10;

    /// <summary>From now on until the process ends.</summary>
    public static void Start()
    {
        _ = WhenGrownAsync();
        _ = WhenQuietAsync();
    }

    private static async Task WhenGrownAsync()
    {
        using var timer = new PeriodicTimer(GrowthInterval);
        // The least that there was since the last time: about what was alive then.
        var least = long.MaxValue;
        while (await timer.WaitForNextTickAsync())
        {
            var bytes = GC.GetTotalMemory(forceFullCollection: false);
            least = Math.Min(least, bytes);
            if (bytes - least < Math.Max(MinGarbage, least / GarbageShare)) continue;
            least = bytes;
            Collect();
        }
    }

    private static void Collect() => GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);

    private static async Task WhenQuietAsync()
    {
        using var timer = new PeriodicTimer(Interval);
        var allocated = GC.GetTotalAllocatedBytes();
        var (collected, at) = (0L, Stopwatch.GetTimestamp());
        var quietTimes = 0;
        while (await timer.WaitForNextTickAsync())
        {
            var now = GC.GetTotalAllocatedBytes();
            var isQuiet = now - allocated < Quiet;
            allocated = now;
            quietTimes = isQuiet ? quietTimes + 1 : 0;
            if (quietTimes == QuietTimesToTrim) TrimNative();
            if (!isQuiet || now - collected < Worth && Stopwatch.GetElapsedTime(at) < MaxInterval) continue;
            (collected, at) = (now, Stopwatch.GetTimestamp());
            Collect();
        }
    }

    private static void TrimNative()
    {
        if (!OperatingSystem.IsLinux()) return;
        try
        {
            _ = TrimHeap(0);
        }
        catch (EntryPointNotFoundException)
        {
            // Another libc than GNU's, which gives it back by itself.
        }
    }

    [DllImport("libc", EntryPoint = "malloc_trim")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int TrimHeap(nuint left);
}
