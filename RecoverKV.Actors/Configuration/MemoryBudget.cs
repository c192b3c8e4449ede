using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Collection;
using RecoverKV.Client;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Configuration;

/// <summary>
/// The table of a node's memory. Each <see cref="Use"/> has a floor, which it always gets, and a cap, up to which it
/// gets what the others leave. The <see cref="MemoryAccount"/> bounds their sum.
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

    private static readonly Use[] Buffers = [.. Enum.GetValues<Use>().Where(use => use >= Use.Requests)];

    /// <summary>Whether the limit is configured, and not a share of the machine's memory.</summary>
    public bool IsExplicit { get; private init; }

    /// <summary>The buffers of the node, which the budgets of its key spaces share; null outside a node.</summary>
    public BufferPool? Pool { get; private init; }

    /// <summary>That of the node's process.</summary>
    public GarbageCollector Collector { get; } = new();

    /// <summary>The managed heap. A small limit leaves it less, because the rest does not shrink.</summary>
    public long Heap => Math.Clamp(Limit - 160 * MiB, Limit / 16 * 11, Limit / 4 * 3);

    /// <summary>The default quota of keys and values.</summary>
    public long Quota => Floor(Use.Data);

    /// <summary>The bounds of the node's account.</summary>
    public MemoryLimits Limits => new(
        Heap, Quota, Floor(Use.History), Floor(Use.Results),
        Floor(Use.Log) + Floor(Use.WaitingWrites) + Floor(Use.CatchUp), Buffers.Sum(Floor))
    {
        HistoryCap = Cap(Use.History),
    };

    /// <summary>The most that a setting can give to one buffer.</summary>
    public long MaxBuffer => OfWrites(32, Math.Max(8 * MiB, 2 * Frame));

    /// <summary>The most requests that a setting can let wait. Each takes about 512 bytes beside its content.</summary>
    public long MaxRequests => MaxBuffer / 512;

    /// <summary>The most watches of the actor API. One whose subscriber is slow holds 512 KiB.</summary>
    public long MaxActorWatches => Share(4 * MiB, 32, long.MaxValue);

    /// <summary>The largest write. It is copied for the journal, for each peer and for the key history.</summary>
    public long MaxWrite => 2 * Math.Max(Limit, 2 * Base) / FramesInLimit;

    /// <summary>How much a client may send on a stream or a socket before the node reads it.</summary>
    public int Window => (int)Share(16 * KiB, 64 * KiB, 768 * KiB);

    /// <summary>The number of the fronts' calls and streams.</summary>
    public int MaxCalls => (int)Share(128 * KiB, 1024, 64 * 1024);

    /// <summary>The number of connections to one port.</summary>
    public int MaxConnections => (int)Share(256 * KiB, 1024, int.MaxValue);

    /// <summary>The frame size, as far as this limit affords buffers of several frames.</summary>
    public long Frame => Math.Min(FrameSize, MaxWrite / 2);

    private long MinMessages => Math.Max(2L * FrameSize, 4 * Frame);

    // The arguments of a share are the divisor of the usable memory, and the least and the most bytes.
    private (long Floor, long Cap) this[Use use] => use switch
    {
        Use.Data => (Math.Max(16 * MiB, (Limit - Base) / 5 * 2), Heap),
        Use.History => (OfWrites(16, 4 * MiB, 64 * MiB), OfWrites(10, 2 * OfWrites(16, 4 * MiB, 64 * MiB)) + 8 * MiB),
        Use.Results => Fixed(Share(64, 6 * MiB, 256 * MiB)),
        Use.Log => Fixed(OfWrites(64, MiB, 16 * MiB)),
        Use.WaitingWrites => Fixed(OfWrites(32, 2 * Frame, 64 * MiB)),
        Use.WaitingReads => (0, Share(64, FrameSize, 64 * MiB)),
        Use.CatchUp => (2 * Frame, OfWrites(16, Math.Max(FrameSize, 4 * Frame), 256 * MiB)),
        Use.PeerLink => (0, OfWrites(16, 4L * FrameSize, 64 * MiB)),
        Use.Requests => (2 * Frame, OfWrites(12, MinMessages, 1024 * MiB)),
        Use.Backlog => (MiB, OfWrites(12, 4 * MiB, 1000 * MiB)),
        Use.Responses => (Frame, Share(12, MinMessages, 2048 * MiB)),
        Use.NativeRequests => (Frame, Share(24, MinMessages, 128 * MiB)),
        Use.NativeResponses => (Frame, Share(24, MinMessages, 48 * MiB)),
        Use.Events => (MiB, Share(32, 4 * MiB, 512 * MiB)),
        Use.Watches => (MiB, Share(16, 4 * MiB, 256 * MiB)),
        Use.Snapshots => (0, Heap / 16),
        Use.Connections => (8 * MiB, long.MaxValue / 4),
        _ => throw new ArgumentOutOfRangeException(nameof(use)),
    };

    public long Floor(Use use) => this[use].Floor;

    public long Cap(Use use) => this[use].Cap;

    /// <summary>A budget up to the cap of a buffer, which draws on the node's pool.</summary>
    public ByteBudget NewBudget(Use use) => new(Cap(use), Pool?[use]);

    /// <summary>For a program that has its process to itself. The heap gets a limit if the memory has one.</summary>
    public void ManageHeap()
    {
        var isContained = Limit == GarbageCollector.Machine && GarbageCollector.HeapLimit <= Limit / 4 * 3;
        Collector.Manage(IsExplicit || isContained ? Heap : null);
    }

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
    /// <param name="machine">See <see cref="GarbageCollector.Machine"/>.</param>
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
        var pool = new BufferPool(Math.Max(0, budget.Limits.DataCap), budget.Collector);
        foreach (var use in Buffers) pool.Add(use, budget.Floor(use), budget.Cap(use));
        return budget with { Pool = pool };
    }

    private void WarnOfExcess(SettingsReader read, string path, string given, string used) => read.Warn(
        path, $"{given} is too much for a node with {ByteSize.Down(Limit)} of memory (recoverkv.{Path}); using {used}");

    private static (long Floor, long Cap) Fixed(long bytes) => (bytes, bytes);

    private long Share(long divisor, long least, long most) =>
        Math.Max(least, Math.Min((Limit - Base) / divisor, most));

    // Large writes fill all their buffers at once, which a small heap cannot hold beside the quota. Their shares
    // therefore fall from the whole at a limit of 704 MiB to half at 512 MiB.
    private long OfWrites(long divisor, long least, long most = long.MaxValue) =>
        Share(divisor, least, Math.Min(most, 2 * (Limit - 416 * MiB) / divisor));
}
