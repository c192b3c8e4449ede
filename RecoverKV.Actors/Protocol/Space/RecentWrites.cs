namespace RecoverKV.Actors.Protocol;

/// <summary>
/// Tells whether a full disk may only be full of recent writes. Each write takes space in the journal and in the key
/// history until the next checkpoint, also if it adds no data. If the disk is still full after writes have been held
/// back for a while, the data itself does not fit. Not thread-safe.
/// </summary>
internal sealed class RecentWrites
{
    /// <summary>Time for a few checkpoints, and less than a client's default deadline.</summary>
    public static readonly TimeSpan Window = TimeSpan.FromSeconds(8);

    // Less than this within the window does not fill a journal.
    private const long HeavyBytes = 1024 * 1024;

    private (TimeSpan At, long Bytes)? _mark;
    private TimeSpan? _heavyAt;

    /// <summary>Called often, with the total bytes of all applied requests, less the size of the data. Writes that add
    /// data do not count, so that data that does not fit is refused at once.</summary>
    public void Note(TimeSpan now, long replacedBytes)
    {
        var (at, bytes) = _mark ??= (now, replacedBytes);
        var isHeavy = replacedBytes - bytes >= HeavyBytes;
        if (isHeavy) _heavyAt = now;
        if (isHeavy || now - at > Window) _mark = (now, replacedBytes);
    }

    /// <summary>Space is coming back, so more may follow: the window starts again if it is still open.</summary>
    public void SpaceWasFreed(TimeSpan now)
    {
        if (MayFreeSpace(now)) _heavyAt = now;
    }

    /// <summary>Whether heavy writing is so recent that a checkpoint may still free its space.</summary>
    public bool MayFreeSpace(TimeSpan now, TimeSpan? window = null) => now - _heavyAt < (window ?? Window);
}
