using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.Replica;

/// <summary>
/// R10: decides when a checkpoint is due. Under load, the settings decide, because checkpoints compete with requests. A
/// quiet node takes one sooner, so that a restart has little to replay. Not thread-safe.
/// </summary>
/// <param name="settings">The writes and bytes between two checkpoints.</param>
internal sealed class CheckpointPolicy(CheckpointSettings settings)
{
    /// <summary>A node is quiet below this many writes per second, a fraction of its capacity.</summary>
    internal const int QuietWrites = 5_000;

    /// <summary>The same limit for the reads that this node serves.</summary>
    internal const int QuietReads = 20_000;

    // Fewer writes than this are not worth a checkpoint. With the default settings they are replayed in a few tenths of
    // a second.
    private readonly long _minWrites = settings.Writes / 10;

    // Between two checkpoints, there is at least one write for so many bytes of the state. On a quiet node the
    // threshold falls with the write rate, which keeps the cost per second constant.
    private const int BytesPerWrite = 512;

    // After large deletions, a checkpoint is written for the disk space that it frees, but not for less than this.
    private const long MinFreedBytes = 4 * 1024 * 1024;

    private const int TransferFactor = 4;
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private TimeSpan? _since;
    private Uid _at;
    private double _writesPerSecond = double.MaxValue;
    private long _reads;
    private double _readsPerSecond;

    private bool IsKnown => _writesPerSecond < double.MaxValue;

    /// <summary>Whether the write rate is above that of a quiet node.</summary>
    public bool HasWriteLoad => _writesPerSecond >= QuietWrites;

    private bool IsQuiet => !HasWriteLoad && _readsPerSecond < QuietReads;

    /// <summary>Counts reads.</summary>
    public void Read(int count) => _reads += count;

    /// <summary>Updates the write and read rates, once a second. Call it on every tick.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="applied">The last applied uid.</param>
    public void Measure(TimeSpan now, Uid applied)
    {
        if (_since is { } since && now - since < Second) return;
        if (now - _since is { TotalSeconds: var seconds })
            (_writesPerSecond, _readsPerSecond) = ((applied - _at) / seconds, _reads / seconds);
        (_since, _at, _reads) = (now, applied, 0);
    }

    // A restart must also load the checkpoint, so each of its keys is subtracted from the writes allowed between
    // checkpoints. The result is at least the setting divided by this.
    private const int MinWritesDivisor = 3;

    /// <summary>The number of keys in the last checkpoint, and its size.</summary>
    public (long Keys, long Bytes) Saved { get; set; }

    /// <summary>The bytes left until the disk counts as full.</summary>
    public long SpareBytes { get; set; } = long.MaxValue / 2;

    /// <summary>The limit of the entries that the journal keeps for a peer that copies a checkpoint.</summary>
    public long BacklogLimit => TransferFactor * settings.Bytes + 2 * Saved.Bytes;

    /// <summary>
    /// How far a checkpoint is overdue: 0.1 is a tenth of the writes or bytes between two. It is negative until one is
    /// due. A large state takes them less often, so that the cost of a write does not grow with the state.
    /// </summary>
    /// <param name="writes">The writes since the last checkpoint.</param>
    /// <param name="bytes">Their size.</param>
    public double OverdueShare(long writes, long bytes)
    {
        var forSize = Saved.Bytes / BytesPerWrite;
        var maxWrites = Math.Max(forSize, Math.Max(settings.Writes - Saved.Keys, settings.Writes / MinWritesDivisor));
        var maxBytes = Math.Max(settings.Bytes, Math.Min(Saved.Bytes, bytes + SpareBytes) / 2);
        return Math.Max(
            (double)(writes - maxWrites) / Math.Max(forSize, settings.Writes), (double)(bytes - maxBytes) / maxBytes);
    }

    /// <summary>Whether a checkpoint should begin.</summary>
    /// <param name="writes">The writes since the last checkpoint, or the compacted changes if there are more.</param>
    /// <param name="bytes">The size of those writes.</param>
    /// <param name="size">The estimated size of the next checkpoint.</param>
    /// <param name="isFull">Whether the disk is full, so that the journal should be truncated as soon as
    /// possible.</param>
    public bool IsDue(long writes, long bytes, long size, bool isFull)
    {
        if (isFull) return writes > 0;
        // Nothing is due before the rates are known, so that a node that has just started comes into service first.
        return IsKnown && (OverdueShare(writes, bytes) >= 0
            || IsQuiet && writes >= Math.Max(_minWrites, size / BytesPerWrite * _writesPerSecond / QuietWrites)
            || !HasWriteLoad && writes > 0 && Saved.Bytes > 2 * size + MinFreedBytes);
    }

    /// <summary>
    /// Whether a checkpoint before a graceful stop takes less time than it saves at the next start. Writing a key takes
    /// somewhat longer than replaying a write.
    /// </summary>
    public bool IsWorthBeforeStop(long writes, long keys, long size) =>
        writes >= Math.Max(_minWrites, 2 * Math.Max(keys, size / BytesPerWrite));
}
