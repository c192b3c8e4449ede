namespace RecoverKV.Client;

/// <summary>What one replica can promise about taking a change back.</summary>
/// <param name="Bytes">The size of the changes that its history holds at present. An older change leaves the history
/// once the later ones exceed that.</param>
/// <param name="KeepSeconds">For how long history is kept; 0 for no limit.</param>
internal readonly record struct UndoRoom(long Bytes, long KeepSeconds)
{
    /// <summary>What a key counts beside its own bytes and its value's, in the history and in a quota.</summary>
    public const int KeyOverhead = 60;

    /// <summary>Whether the changes after the query's <see cref="Contracts.HistoryQuery.After"/> already exceed
    /// <see cref="Bytes"/>, so that they are about to leave the history.</summary>
    public bool IsOutgrown { get; init; }

    /// <summary>By how much the data may grow before writes are refused; null if that is unknown.</summary>
    public long? FreeBytes { get; init; }
}
