using System.Diagnostics;
using System.Runtime.InteropServices;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.State;

namespace RecoverKV.Host;

/// <summary>
/// Requests garbage collections where .NET would keep too much garbage. The GC runs only when something is
/// allocated, so an idle node would keep the garbage of its last burst. Under load, the GC lets large arrays grow to a
/// multiple of the live data, although those of the state are cheap to scan.
/// </summary>
internal static class GcTuner
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    // How often the heap's growth is checked in each interval, unless fewer bytes were allocated in the last one.
    private const int GrowthChecks = 4;
    private const long Idle = 1024 * 1024;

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
    public static void Start(MemoryBudget memory)
    {
        // As in a container of that size, the GC then collects and compacts before the heap outgrows the limit.
        var available = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        var isContained = memory.Limit == MemoryBudget.Machine && available <= memory.Limit / 4 * 3;
        if ((memory.IsExplicit || isContained) && memory.Heap < available)
        {
            AppContext.SetData("GCHeapHardLimit", (ulong)memory.Heap);
            GC.RefreshMemoryLimit();
        }

        if (RecordMemory.HasHeapLimit) HeapCheck.Handler = NewHeadroom().Check;
        _ = RunAsync();
    }

    private static HeapHeadroom NewHeadroom() => new(
        GC.GetGCMemoryInfo().TotalAvailableMemoryBytes, () => GC.GetTotalAllocatedBytes(),
        () => GC.GetTotalMemory(forceFullCollection: false),
        () => GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: true));

    private static async Task RunAsync()
    {
        var (growth, quiet, small) = (new Growth(), new QuietPeriods(), new SmallHeap());
        for (var allocated = 0L; ;)
        {
            // An idle node is woken once per interval.
            var isIdle = GC.GetTotalAllocatedBytes() - allocated < Idle;
            small.Check(isIdle);
            allocated = GC.GetTotalAllocatedBytes();
            var checks = isIdle ? 1 : GrowthChecks;
            for (var i = 0; i < checks; i++)
            {
                await Task.Delay(Interval / checks);
                growth.Check();
            }

            quiet.Check();
        }
    }

    private static void Collect() => GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);

    private sealed class Growth
    {
        // The smallest heap since the last collection, which is about what was alive then.
        private long _least = long.MaxValue;

        public void Check()
        {
            var bytes = GC.GetTotalMemory(forceFullCollection: false);
            _least = Math.Min(_least, bytes);
            if (bytes - _least < Math.Max(MinGarbage, _least / GarbageShare)) return;
            _least = bytes;
            Collect();
        }
    }

    private sealed class QuietPeriods
    {
        private long _allocated = GC.GetTotalAllocatedBytes();
        private (long Allocated, long At) _collected = (0, Stopwatch.GetTimestamp());
        private int _quietTimes;

        public void Check()
        {
            var now = GC.GetTotalAllocatedBytes();
            var isQuiet = now - _allocated < Quiet;
            (_allocated, _quietTimes) = (now, isQuiet ? _quietTimes + 1 : 0);
            if (_quietTimes == QuietTimesToTrim) TrimNative();
            // A collection's cost grows with the heap, and the heartbeats of many key spaces never stop allocating.
            var worth = Math.Max(Worth, GC.GetTotalMemory(forceFullCollection: false) / 2);
            var isDue = now - _collected.Allocated >= worth || Stopwatch.GetElapsedTime(_collected.At) >= MaxInterval;
            if (!isQuiet || !isDue) return;
            _collected = (now, Stopwatch.GetTimestamp());
            Collect();
        }
    }

    // Only a blocking collection returns the heap's free pages to the system. Its pause grows with the heap, and must
    // stay far below drop-after.
    private sealed class SmallHeap
    {
        private const long MaxBytes = 16L * 1024 * 1024;
        private const int IdleTimesToShrink = 5;

        private int _idleTimes;
        private long? _collectedAt;

        public void Check(bool isIdle)
        {
            if (!isIdle) (_idleTimes, _collectedAt) = (0, null);
            else if (_collectedAt is { } at) KeepSmall(at);
            else if (++_idleTimes == IdleTimesToShrink - 1 && Bytes < 4 * MaxBytes) Collect();
            else if (_idleTimes == IdleTimesToShrink && Bytes < MaxBytes) Shrink();
        }

        private static long Bytes => GC.GetTotalMemory(forceFullCollection: false);

        private void Shrink()
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            _collectedAt = GC.GetTotalAllocatedBytes();
        }

        // Heartbeats would otherwise touch all pages of generation 0 again.
        private void KeepSmall(long collectedAt)
        {
            if (GC.GetTotalAllocatedBytes() - collectedAt < Idle) return;
            GC.Collect(0);
            _collectedAt = GC.GetTotalAllocatedBytes();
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
