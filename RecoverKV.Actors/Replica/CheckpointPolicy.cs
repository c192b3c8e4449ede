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

    // A quiet node takes a checkpoint after one write per this many keys. That many random writes change most pages of
    // the file, so more writes would hardly add to its cost. At lower write rates the threshold falls in proportion,
    // which keeps the cost per second constant.
    private const int KeysPerWrite = 4;

    // While a peer reads the checkpoint, the journal may grow to this multiple of `checkpoint.bytes`, plus twice the
    // size of the checkpoint.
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
    // checkpoints. The result is at least the setting divided by this, because large checkpoints cost more.
    private const int MinWritesDivisor = 3;

    /// <summary>The number of keys in the last checkpoint.</summary>
    public long SavedKeys { get; set; }

    /// <summary>
    /// How far a checkpoint is overdue, as a share of the settings: 0.1 is a tenth of <c>checkpoint.writes</c> or
    /// <c>checkpoint.bytes</c>. It is negative until a checkpoint is due.
    /// </summary>
    /// <param name="writes">The writes since the last checkpoint.</param>
    /// <param name="bytes">Their size.</param>
    public double OverdueShare(long writes, long bytes) => Math.Max(
        (double)(writes - Math.Max(settings.Writes - SavedKeys, settings.Writes / MinWritesDivisor)) / settings.Writes,
        (double)(bytes - settings.Bytes) / settings.Bytes);

    /// <summary>By how much the journal may grow after a checkpoint of this size that is being read.</summary>
    public long JournalLimit(long size) => TransferFactor * settings.Bytes + 2 * size;

    /// <summary>Whether a checkpoint should begin.</summary>
    /// <param name="writes">The writes since the last checkpoint, or the compacted changes if there are more.</param>
    /// <param name="bytes">The size of those writes.</param>
    /// <param name="keys">The current number of keys.</param>
    /// <param name="transferSize">The size of the last checkpoint if a peer or a backup is reading it, otherwise
    /// null.</param>
    /// <param name="isFull">Whether the disk is full, so that the journal should be truncated as soon as
    /// possible.</param>
    public bool IsDue(long writes, long bytes, long keys, long? transferSize, bool isFull)
    {
        // A checkpoint that a peer is reading is kept, until the journal after it grows too large.
        if (transferSize is { } size) return bytes >= JournalLimit(size);
        if (isFull) return writes > 0;
        // Nothing is due before the rates are known, so that a node that has just started comes into service first.
        return IsKnown && (OverdueShare(writes, bytes) >= 0
            || IsQuiet && writes >= Math.Max(_minWrites, keys / KeysPerWrite * _writesPerSecond / QuietWrites));
    }

    /// <summary>
    /// Whether a checkpoint before a graceful stop takes less time than it saves at the next start. Writing a key takes
    /// somewhat longer than replaying a write.
    /// </summary>
    public bool IsWorthBeforeStop(long writes, long keys) => writes >= _minWrites && writes >= 2 * keys;
}
