using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Replica;

/// <summary>
/// R10: decides when a checkpoint is written to a new file in order to release disk space. SQLite reuses the pages of
/// deleted rows, but does not shorten the file. A rewrite costs as much as the remaining data, which is at most half of
/// the file, so the work is proportional to what was deleted. Not thread-safe.
/// </summary>
internal sealed class ShrinkPolicy
{
    /// <summary>Less unused space than this is not worth a rewrite.</summary>
    internal const long MinUnusedBytes = 4 * 1024 * 1024;

    private const int LeaseBytes = 32;

    // After a failed attempt, checkpoints go to the existing file for this long.
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMinutes(1);
    private TimeSpan _notBefore = TimeSpan.MinValue;

    // The estimated size of the rewrite in flight.
    private long? _estimate;

    // By how much the last new file exceeded its estimate. Without this, a state that needs more space than estimated
    // would be rewritten again and again.
    private long _excess;

    /// <summary>Whether a key space has used up its share of a volume that has space. Its quota may have been lowered,
    /// and unused pages must not keep it full.</summary>
    public bool IsEager { get; set; }

    /// <summary>Whether a file of this size should be replaced.</summary>
    public bool IsDue(TimeSpan now, long fileBytes, KeyValueState state) =>
        now >= _notBefore && fileBytes > (IsEager ? 1.25 : 2) * (Estimate(state) + _excess) + MinUnusedBytes;

    /// <summary>A checkpoint is about to begin. Returns whether it should go to a new file.</summary>
    public bool Begin(TimeSpan now, long fileBytes, KeyValueState state)
    {
        _estimate = IsDue(now, fileBytes, state) ? Estimate(state) : null;
        if (_estimate is not null) _notBefore = now + RetryInterval;
        return _estimate is not null;
    }

    /// <summary>The checkpoint is durable, in a file of this size.</summary>
    public void Done(long fileBytes)
    {
        if (_estimate is not { } estimate) return;
        (_excess, _estimate, _notBefore) = (Math.Max(0, fileBytes - estimate), null, TimeSpan.MinValue);
    }

    /// <summary>The checkpoint was not written.</summary>
    public void Failed() => _estimate = null;

    private static long Estimate(KeyValueState state) => state.FileBytes + (long)state.Leases.Count * LeaseBytes;
}
