using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Protocol;

/// <summary>Tracks how much space this replica has left, in memory and on disk. The sequencer admits writes by the
/// resulting <see cref="SpaceReport"/>. Not thread-safe.</summary>
internal sealed class Quota(ProtocolContext context, IStateMachine machine)
{
    private static readonly TimeSpan TooTightFor = TimeSpan.FromSeconds(1);

    // A member that stays full for longer than this lacks space on its volume, and not in its share.
    private static readonly TimeSpan ShareFreedWithin = TimeSpan.FromMinutes(1);

    private readonly RecentWrites _recentWrites = new();
    private string? _diskFull;
    private long _maxCheckpoint = long.MaxValue;
    private TimeSpan? _tooTightUntil;

    /// <summary>The memory quota, which the host may change.</summary>
    public long Memory { get; set; } = context.Options.MemoryQuota;

    /// <summary>As much of it as the node has memory for; null if that is all, and no key spaces share it.</summary>
    public long? Allowed { get; set; }

    /// <summary>Whether its node lacks the memory for its key history, according to the host.</summary>
    public bool HasExcessHistory { get; set; }

    /// <summary>Whether the disk has no space, or too little for a recent write. Checkpoints and compaction then free
    /// what they can.</summary>
    public bool IsDiskFull => _diskFull is not null || context.Now < _tooTightUntil;

    /// <summary>Whether this is a key space whose volume has space. Its share of the disk holds its whole quota, so
    /// checkpoints always free it.</summary>
    public bool IsLimitedByShare { get; set; }

    /// <summary>The space now.</summary>
    public SpaceReport Report => new(
        context.Self.Node, machine.Usage, Memory, _maxCheckpoint, _diskFull,
        MayFreeDisk, context.Options.HistoryBesideQuota, Allowed)
    {
        HasExcessHistory = HasExcessHistory,
        Remedies = context.Options.Remedies,
    };

    private bool MayFreeDisk => IsLimitedByShare
        ? IsDiskFull || _recentWrites.MayFreeSpace(context.Now, ShareFreedWithin)
        : _recentWrites.MayFreeSpace(context.Now);

    /// <summary>The host has measured the disk.</summary>
    /// <param name="full">Why it has no space; null if it has.</param>
    /// <param name="maxCheckpoint">The largest checkpoint that fits.</param>
    public void DiskMeasured(string? full, long maxCheckpoint)
    {
        if (IsDiskFull && maxCheckpoint > _maxCheckpoint) _recentWrites.SpaceWasFreed(context.Now);
        (_diskFull, _maxCheckpoint) = (full, maxCheckpoint);
    }

    /// <summary>A write was refused because the disk has too little space for it.</summary>
    public void WriteDidNotFit() => _tooTightUntil = context.Now + TooTightFor;

    /// <summary>Time has passed.</summary>
    public void Tick()
    {
        var usage = machine.Usage;
        _recentWrites.Note(context.Now, usage.Applied - usage.Memory);
    }
}
