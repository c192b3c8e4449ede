using System.Diagnostics;
using System.Runtime.InteropServices;

namespace RecoverKV.Actors.Collection;

/// <summary>
/// The one class that reads the limits of .NET's garbage collector, sets them, and requests collections. It changes
/// nothing until a program that has its process to itself calls <see cref="Manage"/>. Thread-safe.
/// </summary>
/// <remarks>The GC runs only when something is allocated, so an idle node would keep the garbage of its last burst.
/// Under load, it lets large arrays grow to a multiple of the live data, although those of the state are cheap to
/// scan.</remarks>
internal sealed class GarbageCollector
{
    private const long MiB = 1024 * 1024;

    // A node is idle, or quiet, if it allocates less than this in one interval.
    private const long Idle = MiB, Quiet = 24 * MiB;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private static readonly Lazy<bool> IsLimited = new(static () => Setting("GCHeapHardLimit") > 0);

    private HeapHeadroom? _headroom;

    /// <summary>The memory of the container, or else of the machine. A heap limit stands for three quarters of
    /// it.</summary>
    public static long Machine { get; } = ReadMachine();

    /// <summary>The most that the heap may take.</summary>
    public static long HeapLimit => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>Whether that is less than the machine has. The first call decides.</summary>
    public static bool HasHeapLimit => IsLimited.Value;

    private static long Allocated => GC.GetTotalAllocatedBytes();

    private static long HeapBytes => GC.GetTotalMemory(forceFullCollection: false);

    // As of the last full collection.
    private static long LiveBytes => new[] { GCKind.FullBlocking, GCKind.Background }
        .Select(GC.GetGCMemoryInfo).MaxBy(collection => collection.Index).PromotedBytes;

    /// <summary>Returns a test of whether a full collection since the last test has found that the live objects have
    /// grown to nearly all of the heap.</summary>
    public static Func<bool> WatchForExhaustion()
    {
        var (before, collections) = (LiveBytes, GC.CollectionCount(GC.MaxGeneration));
        return () => collections != (collections = GC.CollectionCount(GC.MaxGeneration))
            && LiveBytes > Math.Max(before, HeapLimit / 5 * 4);
    }

    /// <summary>Collects garbage until the process ends.</summary>
    /// <param name="limit">The GC then collects and compacts before the heap outgrows this; null for no other limit
    /// than .NET's own.</param>
    public void Manage(long? limit)
    {
        if (limit < HeapLimit)
        {
            AppContext.SetData("GCHeapHardLimit", (ulong)limit);
            GC.RefreshMemoryLimit();
        }

        if (HasHeapLimit)
        {
            _headroom = new(HeapLimit, () => Allocated, () => HeapBytes, () => Collect(isBlocking: true))
            {
                Committed = ReadCommitted,
                Decommit = Decommit,
            };
        }

        _ = Task.WhenAll(CollectGrowthAsync(), CollectWhenQuietAsync(), ShrinkWhenIdleAsync());
    }

    /// <inheritdoc cref="HeapHeadroom.Check"/>
    public void Check() => _headroom?.Check();

    private static long Setting(string name) => (long)GC.GetConfigurationVariables()[name];

    // .NET reports the machine's memory only as the threshold of high load.
    private static long ReadMachine()
    {
        var machine = GC.GetGCMemoryInfo().HighMemoryLoadThresholdBytes * 100 / Setting("GCHighMemPercent");
        var bytes = Setting("GCHeapHardLimit") > 0 ? Math.Min(HeapLimit / 3 * 4, machine) : HeapLimit;
        return (bytes + MiB / 2) / MiB * MiB;
    }

    // .NET reports it as of the last collection.
    private static long ReadCommitted()
    {
        var last = GC.GetGCMemoryInfo();
        return last.TotalCommittedBytes + Math.Max(0, HeapBytes - (last.HeapSizeBytes - last.FragmentedBytes));
    }

    private static void Decommit() =>
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);

    private static void Collect(bool isBlocking = false) =>
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, isBlocking);

    private static async Task<long> AllocatedInAsync(TimeSpan time)
    {
        var before = Allocated;
        await Task.Delay(time).ConfigureAwait(false);
        return Allocated - before;
    }

    // The smallest heap since the last collection is about what was alive then.
    private static async Task CollectGrowthAsync()
    {
        for (var (least, pause) = (long.MaxValue, Interval); ;)
        {
            // An idle node is woken only once per interval.
            var isIdle = await AllocatedInAsync(pause).ConfigureAwait(false) < Idle * (pause / Interval);
            pause = isIdle ? Interval : Interval / 4;
            var bytes = HeapBytes;
            least = Math.Min(least, bytes);
            if (bytes - least < Math.Max(32 * MiB, least / 8)) continue;
            least = bytes;
            Collect();
        }
    }

    private static async Task CollectWhenQuietAsync()
    {
        for (var (quietTimes, allocated, at) = (0, 0L, Stopwatch.GetTimestamp()); ;)
        {
            quietTimes = await AllocatedInAsync(Interval).ConfigureAwait(false) < Quiet ? quietTimes + 1 : 0;
            // That blocks native allocations for up to a tenth of a second. By now a checkpoint is written.
            if (quietTimes == 10) TrimNative();
            // A collection's cost grows with the heap, and the heartbeats of many key spaces never stop allocating.
            // What is dropped later, as the key history is, allocates nothing.
            var isDue = Allocated - allocated >= Math.Max(48 * MiB, HeapBytes / 2)
                || Stopwatch.GetElapsedTime(at) >= TimeSpan.FromMinutes(5);
            if (quietTimes == 0 || !isDue) continue;
            (allocated, at) = (Allocated, Stopwatch.GetTimestamp());
            Collect();
        }
    }

    // Only a blocking collection returns the heap's free pages to the system. Its pause grows with the heap, and must
    // stay far below drop-after.
    private static async Task ShrinkWhenIdleAsync()
    {
        const long small = 16 * MiB;
        long? shrunkAt = null;
        for (var idleTimes = 0; ;)
        {
            if (await AllocatedInAsync(Interval).ConfigureAwait(false) >= Idle) (idleTimes, shrunkAt) = (0, null);
            else if (++idleTimes == 4 && HeapBytes < 4 * small) Collect();
            else if (idleTimes == 5 && HeapBytes < small)
            {
                Decommit();
                shrunkAt = Allocated;
            }
            else if (Allocated - shrunkAt >= Idle)
            {
                // Heartbeats would otherwise touch all pages of generation 0 again.
                GC.Collect(0);
                shrunkAt = Allocated;
            }
        }
    }

    // SQLite above all frees native memory.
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
