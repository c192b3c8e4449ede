namespace RecoverKV.Actors.Accounting;

/// <summary>The size from which a replica's growth counts: its smallest since its node ran short. Not
/// thread-safe.</summary>
internal sealed class Baseline
{
    private long _bytes;
    private bool _hadServed;

    /// <summary>Returns the baseline. What a replica loads before it serves is not growth.</summary>
    public long Update(long bytes, bool isShort, bool hasServed)
    {
        _bytes = isShort && _hadServed ? Math.Min(_bytes, bytes) : bytes;
        _hadServed = hasServed;
        return _bytes;
    }
}
