namespace RecoverKV.Client;

/// <summary>One replica's estimate of the deletes that the key history would keep.</summary>
/// <param name="SmallBytes">A delete below this size fits into the history's own limit.</param>
/// <param name="FreeBytes">By how much a larger one may grow the state.</param>
/// <param name="KeepSeconds">For how long history is kept; 0 for no limit.</param>
internal readonly record struct DeleteRoom(long SmallBytes, long FreeBytes, long KeepSeconds)
{
    // A delete moves the values to the history. A node of 0.6.0 also stores the keys once more, as tombstones.
    private const int RecordOverhead = 60, TombstoneOverhead = 40;

    /// <summary>Whether a delete of so many keys, with these total sizes, would stay revertible.</summary>
    public bool Keeps(long keys, long keyBytes, long valueBytes) =>
        valueBytes < SmallBytes - keyBytes - keys * RecordOverhead || keyBytes + keys * TombstoneOverhead <= FreeBytes;
}
