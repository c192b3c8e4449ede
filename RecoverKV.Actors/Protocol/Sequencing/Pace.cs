namespace RecoverKV.Actors.Protocol;

/// <summary>R8: measures for how much of the time one replica keeps a majority waiting. Not thread-safe.</summary>
internal sealed class Pace
{
    private Uid _measuredAt;
    private TimeSpan _waiting;

    /// <summary>The result.</summary>
    public Lateness Lateness { get; } = new();

    /// <summary>Time has passed.</summary>
    /// <param name="passed">How much.</param>
    /// <param name="contiguous">What the replica has now.</param>
    /// <param name="heldByMajority">What a majority has now.</param>
    /// <param name="threshold">A longer wait counts as late, from its beginning.</param>
    public void Measure(TimeSpan passed, Uid contiguous, Uid heldByMajority, TimeSpan threshold)
    {
        var before = _waiting;
        _waiting = contiguous < heldByMajority && contiguous == _measuredAt ? before + passed : TimeSpan.Zero;
        _measuredAt = contiguous;
        var late = _waiting <= threshold ? TimeSpan.Zero : before > threshold ? passed : _waiting;
        Lateness.Add(passed, late, Lateness.Window(threshold));
    }
}
