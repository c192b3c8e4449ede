using RecoverKV.Actors.Accounting;
using RecoverKV.Client;

namespace RecoverKV.Actors.Configuration;

/// <summary>
/// Derives from a node's memory limit the most that each use may take: a share of what the process does not need for
/// itself, but at least enough for the largest messages. The <see cref="MemoryAccount"/> bounds their sum.
/// </summary>
/// <remarks>The managed heap gets up to three quarters of the limit, as .NET gives it in a container. The rest is
/// for code, stacks, SQLite and the kernel's socket buffers. Part of the heap stays free for garbage.</remarks>
/// <param name="Limit">The memory of the node, in bytes.</param>
/// <param name="FrameSize">The largest message.</param>
internal sealed record MemoryBudget(long Limit, int FrameSize)
{
    private const string Path = "memory-limit";
    private const long KiB = 1024, MiB = 1024 * KiB;

    // What a process takes without data and clients.
    private const long Base = 128 * MiB;

    // The ratio of the smallest limit to the default frame size.
    private const long FramesInLimit = 64;

    /// <summary>The memory of the container, or else of the machine.</summary>
    public static long Machine { get; } = MachineOf(GC.GetGCMemoryInfo());

    /// <summary>Whether the limit is configured, and not a share of <see cref="Machine"/>.</summary>
    public bool IsExplicit { get; private init; }

    /// <summary>What the clients of all key spaces may hold together. The budgets of one node share it.</summary>
    public NodeBuffers? Total { get; private init; }

    /// <summary>The managed heap. A small limit leaves it less, because the rest does not shrink.</summary>
    public long Heap => Math.Clamp(Limit - 160 * MiB, Limit / 16 * 11, Limit / 4 * 3);

    /// <summary>Keys and values.</summary>
    public long Quota => Math.Max(16 * MiB, (Limit - Base) / 5 * 2);

    /// <summary>The key history. Under load it takes up to twice as much until it is compacted.</summary>
    public long History => OfWrites(16, 4 * MiB, 64 * MiB);

    /// <summary>The bounds of the node's account.</summary>
    public MemoryLimits Limits =>
        new(Heap, Quota, History, Results, Replication: WaitingWrites + Log + 2 * Frame, NodeBuffers.Floors(Frame))
        {
            MaxHistory = OfWrites(10, 2 * History, long.MaxValue) + 8 * MiB,
        };

    /// <summary>The most that a setting can give to one buffer.</summary>
    public long MaxBuffer => OfWrites(32, Math.Max(8 * MiB, 2 * Frame), long.MaxValue);

    /// <summary>The most requests that a setting can let wait. Each takes about 512 bytes beside its content.</summary>
    public long MaxRequests => MaxBuffer / 512;

    /// <summary>The most watches of the actor API. One whose subscriber is slow holds 512 KiB.</summary>
    public long MaxActorWatches => Share(4 * MiB, 32, long.MaxValue);

    /// <summary>Committed entries that are kept for peers.</summary>
    public long Log => OfWrites(64, MiB, 16 * MiB);

    /// <summary>Entries that a replica has received while it catches up, and cannot write or apply yet.</summary>
    public long CatchUp => OfWrites(16, Math.Max(FrameSize, 4 * Frame), 256 * MiB);

    /// <summary>Messages that wait to be sent to one peer.</summary>
    public long PeerLink => OfWrites(16, 4L * FrameSize, 64 * MiB);

    /// <summary>The largest write. It is copied for the journal, for each peer and for the key history.</summary>
    public long MaxWrite => 2 * Math.Max(Limit, 2 * Base) / FramesInLimit;

    /// <summary>Writes that wait for a uid.</summary>
    public long WaitingWrites => OfWrites(32, 2 * Frame, 64 * MiB);

    /// <summary>Reads that wait for a commit.</summary>
    public long WaitingReads => Share(64, FrameSize, 64 * MiB);

    /// <summary>Large messages that native clients are sending.</summary>
    public long NativeRequests => Frames(24, 128 * MiB);

    /// <summary>Responses that native clients have not read.</summary>
    public long NativeResponses => Frames(24, 48 * MiB);

    /// <summary>Requests that the fronts are receiving or handling, with the copies that they make.</summary>
    public long Requests => OfWrites(12, MinMessages, 1024 * MiB);

    /// <summary>Responses that the fronts are collecting or sending.</summary>
    public long Responses => Frames(12, 2048 * MiB);

    /// <summary>What the fronts receive of requests that wait for memory: one <see cref="Window"/> of each.</summary>
    public long Backlog => OfWrites(12, 4 * MiB, 1000 * MiB);

    /// <summary>How much a client may send on a stream or a socket before the node reads it.</summary>
    public int Window => (int)Share(16 * KiB, 64 * KiB, 768 * KiB);

    /// <summary>The bookkeeping of watches, in the replica and again in the fronts.</summary>
    public long Watches => Share(16, 4 * MiB, 256 * MiB);

    /// <summary>Sessions, and the results that they store for retries.</summary>
    public long Results => Share(64, 6 * MiB, 256 * MiB);

    /// <summary>Watch events that wait in the fronts.</summary>
    public long Events => Share(32, 4 * MiB, 512 * MiB);

    /// <summary>The number of the fronts' calls and streams, which take about 16 KiB each.</summary>
    public int Calls => (int)Share(128 * KiB, 1024, 64 * 1024);

    /// <summary>The number of connections to one port.</summary>
    public int Connections => (int)Share(256 * KiB, 1024, int.MaxValue);

    /// <summary>The frame size, as far as this limit affords buffers of several frames.</summary>
    public long Frame => Math.Min(FrameSize, MaxWrite / 2);

    private long MinMessages => Math.Max(2L * FrameSize, 4 * Frame);

    /// <summary>The budget whose <see cref="Quota"/> is this one.</summary>
    public MemoryBudget ForQuota(long quota) => this with { Limit = Math.Min(Limit, Base + quota / 2 * 5) };

    /// <summary>The lowest valid limit whose <see cref="Quota"/> is at least this one.</summary>
    public static long LimitFor(long quota) => Math.Max(2 * Base, Base + (quota + 1) / 2 * 5);

    /// <summary>Reads a size, and lowers it with a warning if it is too large for this node. Null for auto.</summary>
    public long? FitSize(SettingsReader read, string path, long least, long most, long fitting)
    {
        var size = read.SizeOrAuto(path, least, most);
        if (size is null || size <= fitting) return size;
        WarnOfExcess(read, path, ByteSize.Exact(size.Value), ByteSize.Down(fitting));
        return fitting;
    }

    /// <summary>The same for a positive number.</summary>
    public int FitCount(SettingsReader read, string path, int most, long fitting)
    {
        var count = read.Int(path, 1, most);
        if (count > fitting) WarnOfExcess(read, path, $"{count}", $"{fitting}");
        return (int)Math.Min(count, fitting);
    }

    /// <param name="read">The settings.</param>
    /// <param name="machine">See <see cref="Machine"/>.</param>
    /// <param name="sharers">How many nodes share the machine.</param>
    /// <param name="frameSize">The largest message.</param>
    /// <exception cref="InvalidSettingsException">The limit is invalid.</exception>
    public static MemoryBudget Read(SettingsReader read, long machine, int sharers, int frameSize)
    {
        var given = read.SizeOrAuto(Path, 2 * Base, 1024 * 1024 * 1024 * MiB);
        if (given > machine)
            read.Warn(Path, $"this process has only {ByteSize.Exact(machine)}, which is used instead");
        var limit = Math.Min(given ?? machine / sharers, machine);
        var budget = new MemoryBudget(limit, frameSize) { IsExplicit = given is not null };
        // It cannot be lowered, because all nodes must agree on it.
        if (frameSize > budget.Frame)
            read.Warn(
                "frame-size",
                $"many messages of this size at once need {ByteSize.Down(FramesInLimit * frameSize)} of memory, "
                + $"but this node has {ByteSize.Down(limit)} (recoverkv.{Path}); as the sequencer, it refuses "
                + $"writes above {ByteSize.Down(budget.MaxWrite)}");
        return budget with { Total = new NodeBuffers(budget) };
    }

    private void WarnOfExcess(SettingsReader read, string path, string given, string used) => read.Warn(
        path, $"{given} is too much for a node with {ByteSize.Down(Limit)} of memory (recoverkv.{Path}); using {used}");

    // Where the heap is limited, .NET reports that limit as the available memory. The threshold is 90% of the whole.
    private static long MachineOf(GCMemoryInfo gc)
    {
        var (available, threshold) = (gc.TotalAvailableMemoryBytes, gc.HighMemoryLoadThresholdBytes);
        var bytes = available > threshold ? available : Math.Min(available / 3 * 4, threshold / 9 * 10);
        return (bytes + MiB / 2) / MiB * MiB;
    }

    private long Share(long divisor, long least, long most) =>
        Math.Max(least, Math.Min((Limit - Base) / divisor, most));

    // Large writes fill all their buffers at once, which a small heap cannot hold beside the quota. Their shares
    // therefore fall from the whole at a limit of 704 MiB to half at 512 MiB.
    private long OfWrites(long divisor, long least, long most) =>
        Share(divisor, least, Math.Min(most, 2 * (Limit - 416 * MiB) / divisor));

    private long Frames(long divisor, long most) => Share(divisor, MinMessages, most);
}
