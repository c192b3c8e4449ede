namespace RecoverKV.Actors.Protocol;

/// <summary>R8: for what share of the time something was late, window by window. Not thread-safe.</summary>
internal sealed class Lateness
{
    private TimeSpan _passed;
    private TimeSpan _late;

    /// <summary>From this share on, in percent, a window counts as late. It is well above half, so that two replicas
    /// that share a slow link, and wait for each other in turn, are not late.</summary>
    public const int LatePercent = 60;

    /// <summary>Below this share, in percent, a window counts as healthy.</summary>
    public const int WellPercent = 25;

    /// <summary>This many late windows in a row mean slow.</summary>
    public const int SlowAfter = 3;

    /// <summary>The late share of the last complete window, in percent.</summary>
    public int Percent { get; private set; }

    /// <summary>How many windows in a row were late, up to now.</summary>
    public int LateWindows { get; private set; }

    /// <summary>Whether it has been late for too long to be a coincidence.</summary>
    public bool IsSlow => LateWindows >= SlowAfter;

    /// <summary>Whether the last complete window was healthy.</summary>
    public bool IsWell => Percent < WellPercent;

    /// <summary>A longer wait is late. A tenth of the silence limit is far above the noise of a busy machine.</summary>
    public static TimeSpan Threshold(ProtocolOptions options) =>
        Times.Max(options.SilenceLimit / 10, options.HeartbeatInterval);

    /// <summary>The length of a window for that threshold.</summary>
    public static TimeSpan Window(TimeSpan threshold) => 10 * threshold;

    /// <summary>Time has passed, and for some of it something was late, which may have begun before.</summary>
    /// <returns>Whether a window is over.</returns>
    public bool Add(TimeSpan passed, TimeSpan late, TimeSpan window)
    {
        _passed += passed;
        _late += late;
        if (_passed < window) return false;
        Percent = (int)Math.Min(100, 100 * _late / _passed);
        LateWindows = Percent >= LatePercent ? LateWindows + 1 : 0;
        _passed = _late = TimeSpan.Zero;
        return true;
    }
}
