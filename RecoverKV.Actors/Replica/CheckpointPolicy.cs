using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.Replica;

/// <summary>
/// R10: when a replica makes a checkpoint by itself. Under load after as much as its settings say; the work of one then
/// counts. In quiet times sooner, as a start replays what was written since, and nobody waits for the checkpoint. Not
/// thread-safe.
/// </summary>
/// <param name="settings">How much is written between two of them.</param>
internal sealed class CheckpointPolicy(CheckpointSettings settings)
{
    /// <summary>Writes in a second, below which it is a quiet time: a fraction of what a node can take.</summary>
    internal const int QuietWrites = 5_000;

    /// <summary>And reads at this node, likewise.</summary>
    internal const int QuietReads = 20_000;

    // Of the writes that the settings say: with the default ones these are replayed in some tenths of a second.
    private readonly long _few = settings.Writes / 10;

    // Of the keys. So many writes, if to keys in any order, change most pages of the file, which is what it costs.
    // Where fewer come than could in a quiet time, as many fewer are enough: that costs no more in a second.
    private const int ShareOfKeys = 4;
    private const int GiverTimeout = 4;
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private TimeSpan? _since;
    private Uid _at;
    private double _perSecond = double.MaxValue;
    private long _reads;
    private double _readsPerSecond;

    private bool IsKnown => _perSecond < double.MaxValue;

    /// <summary>Whether more is written than in a quiet time.</summary>
    public bool IsWritten => _perSecond >= QuietWrites;

    private bool IsQuiet => !IsWritten && _readsPerSecond < QuietReads;

    /// <summary>So many reads have come.</summary>
    public void Read(int count) => _reads += count;

    /// <summary>Sees how much is written and read. To be told often.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="applied">What is applied by now.</param>
    public void Measure(TimeSpan now, Uid applied)
    {
        if (_since is { } since && now - since < Second) return;
        if (now - _since is { TotalSeconds: var seconds })
            (_perSecond, _readsPerSecond) = ((applied - _at) / seconds, _reads / seconds);
        (_since, _at, _reads) = (now, applied, 0);
    }

    // A start reads the keys of the checkpoint, too: the more that has, the fewer writes are left for the time that a
    // start may take; but at least this share of what the settings say, as each one costs more then.
    private const int FewestShare = 3;

    /// <summary>How many keys the last one has.</summary>
    public long SavedKeys { get; set; }

    /// <summary>What was written since one became due, as a share of what the settings say; below 0 until then.
    /// </summary>
    /// <param name="writes">How many since the last one.</param>
    /// <param name="bytes">Their bytes.</param>
    public double Delay(long writes, long bytes) => Math.Max(
        (double)(writes - Math.Max(settings.Writes - SavedKeys, settings.Writes / FewestShare)) / settings.Writes,
        (double)(bytes - settings.Bytes) / settings.Bytes);

    /// <summary>Whether one is to begin.</summary>
    /// <param name="writes">How many since the last one; or changes that history gave up, if more.</param>
    /// <param name="bytes">Their bytes.</param>
    /// <param name="keys">How many keys there are.</param>
    /// <param name="givenSize">The size of the last one if a peer, or a backup, takes it; else null.</param>
    /// <param name="isFull">Whether the disk is full: then the journal should forget as soon as it can.</param>
    public bool IsTime(long writes, long bytes, long keys, long? givenSize, bool isFull)
    {
        // As long as a peer takes the one that there is, it stays, with the log behind it; but not for ever.
        if (givenSize is { } size) return bytes >= GiverTimeout * settings.Bytes + 2 * size;
        if (isFull) return writes > 0;
        // After a start there is often much to write; but first the node, and others beside it, should be in service.
        return IsKnown && (Delay(writes, bytes) >= 0
            || IsQuiet && writes >= Math.Max(_few, keys / ShareOfKeys * _perSecond / QuietWrites));
    }

    /// <summary>Whether one before a clean stop makes the next start faster than it takes: to write a key takes
    /// somewhat longer than to replay a write.</summary>
    public bool IsWorthBeforeStop(long writes, long keys) => writes >= _few && writes >= 2 * keys;
}
