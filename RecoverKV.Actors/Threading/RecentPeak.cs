namespace RecoverKV.Actors.Threading;

/// <summary>The longest wait of the last two to four seconds. Times are in milliseconds. Thread-safe.</summary>
internal sealed class RecentPeak
{
    private const long Period = 2000;

    private readonly Lock _gate = new();
    private long _period, _current, _previous;

    /// <summary>Notes a wait, and returns the peak.</summary>
    public long Add(long now, long wait)
    {
        lock (_gate)
        {
            if (now / Period is var period && period > _period)
                (_previous, _current, _period) = (period == _period + 1 ? _current : 0, 0, period);
            _current = Math.Max(_current, wait);
            return Math.Max(_current, _previous);
        }
    }
}
