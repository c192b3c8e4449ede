namespace RecoverKV.Actors.Protocol;

/// <summary>What a replica holds in memory, in bytes.</summary>
/// <param name="Data">Its keys, values and leases.</param>
/// <param name="History">Its key history.</param>
/// <param name="Log">Its log entries.</param>
internal readonly record struct MemoryUse(long Data, long History = 0, long Log = 0)
{
    /// <summary>A peer's state that it is receiving.</summary>
    public long Incoming { get; init; }

    /// <summary>The key history that is kept; 0 if no compaction can shorten it.</summary>
    public long Compactable { get; init; }

    /// <summary>Whether it is in-sync, so that the sequencer refuses the writes that it has no memory for.</summary>
    public bool IsInSync { get; init; }

    /// <summary>What a restart loads again.</summary>
    public long Stored => Data + History + Log;
}
