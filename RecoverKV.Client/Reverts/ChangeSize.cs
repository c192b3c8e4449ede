namespace RecoverKV.Client.Reverts;

/// <summary>The estimated size of some puts and deletes.</summary>
/// <param name="Keys">How many keys they change.</param>
/// <param name="Replaced">How many of those exist, and so are overwritten or deleted.</param>
/// <param name="Leased">How many of those have or get a lease.</param>
/// <param name="OldBytes">What the keys that exist count in a quota.</param>
/// <param name="NewBytes">What the keys that are put count in a quota.</param>
/// <param name="HistoryBytes">What the changes add to the key history.</param>
internal readonly record struct ChangeSize(
    long Keys, long Replaced, long Leased, long OldBytes, long NewBytes, long HistoryBytes)
{
    public long Growth => NewBytes - OldBytes;

    /// <summary>Adds a key, with the lengths of its value before and after; null if it is absent.</summary>
    public ChangeSize Add(Key key, int? before, int? after, bool isLeased = false)
    {
        long own = key.Length + UndoRoom.KeyOverhead;
        return new(
            Keys + 1, Replaced + (before is null ? 0 : 1), Leased + (isLeased ? 1 : 0), OldBytes + (own + before ?? 0),
            NewBytes + (own + after ?? 0), HistoryBytes + own + (before ?? 0));
    }
}
