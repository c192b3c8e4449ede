using RecoverKV.Actors.Logs;

namespace RecoverKV.Actors.Protocol.Pace;

/// <summary>Names a disk that is slow or hangs, in the status and the log. Not thread-safe.</summary>
internal sealed class SlowDisk(ProtocolContext context, Journal journal)
{
    // A disk that is slow now and then costs one warning.
    private static readonly TimeSpan Calm = TimeSpan.FromMinutes(1);

    private TimeSpan? _slowAt;
    private TimeSpan _tickedAt, _lateAt;

    /// <summary>Null if syncs take less than the silence limit.</summary>
    public string? Describe(TimeSpan now) =>
        journal.SyncTimeAt(now) is var time && time <= context.Options.Window ? null
        : time == journal.WaitAt(now)
            ? FormattableString.Invariant($"its disk has not completed a sync for {time.TotalSeconds:0.0} s")
            : FormattableString.Invariant($"its disk is slow: the last sync took {time.TotalSeconds:0.0} s");

    /// <summary>Time has passed.</summary>
    public void Tick()
    {
        // The report of a sync is as late as the ticks are.
        if (context.Now - _tickedAt > context.Options.Window / 4) _lateAt = context.Now;
        _tickedAt = context.Now;
        if (context.Now - _lateAt > context.Options.Window && Describe(context.Now) is { } problem)
        {
            if (_slowAt is null) context.Log(LogEvents.DiskSlow, $"{context.Self}: {problem}");
            _slowAt = context.Now;
        }
        else if (context.Now - _slowAt > Calm)
        {
            context.Log(LogEvents.DiskRecovered, $"{context.Self}: its disk has had no slow sync for a minute");
            _slowAt = null;
        }
    }
}
