namespace RecoverKV.Actors.Protocol;

/// <summary>R8: measures how late this replica's ticks are, which reveals a process that is paused again and again. Not
/// thread-safe.</summary>
internal sealed class TickMonitor(ProtocolContext context)
{
    private readonly TimeSpan _threshold = Lateness.Threshold(context.Options);
    private TimeSpan _tickedAt;

    /// <summary>The result.</summary>
    public Lateness Lateness { get; } = new();

    /// <summary>The replica starts.</summary>
    public void Start() => _tickedAt = context.Now;

    /// <summary>The host has left out the ticks since the last one on purpose.</summary>
    public void Skipped()
    {
        Lateness.Add(context.Now - _tickedAt, TimeSpan.Zero, Lateness.Window(_threshold));
        _tickedAt = context.Now;
    }

    /// <summary>Time has passed.</summary>
    public void Tick()
    {
        var passed = context.Now - _tickedAt;
        _tickedAt = context.Now;
        Lateness.Add(passed, passed > _threshold ? passed : TimeSpan.Zero, Lateness.Window(_threshold));
    }
}
