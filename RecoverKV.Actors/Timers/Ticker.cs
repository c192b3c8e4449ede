using Akka.Actor;

namespace RecoverKV.Actors.Timers;

/// <summary>
/// Sends an actor its ticks: at a short interval while there is work, and at a longer one once there has been none for
/// a second. Ticks decide only when something is noticed, never what is committed. Used by one actor.
/// </summary>
internal sealed class Ticker
{
    /// <summary>The shortest time between ticks.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(20);

    private static readonly TimeSpan IdleAfter = TimeSpan.FromSeconds(1);

    private readonly ITimerScheduler _timers;
    private readonly TimeSpan _interval, _idleInterval;
    private TimeSpan _workedAt;

    // Whether the timer fires only once, so that each tick must plan the next.
    private bool _isSingle;

    /// <summary>Starts to tick.</summary>
    /// <param name="timers">The actor's timers.</param>
    /// <param name="interval">The time between ticks while there is work, if it fits twice into the idle
    /// one.</param>
    /// <param name="idleInterval">The time between ticks while there is no work.</param>
    /// <param name="now">The local clock.</param>
    public Ticker(ITimerScheduler timers, TimeSpan interval, TimeSpan idleInterval, TimeSpan now)
    {
        (_timers, _idleInterval, _workedAt) = (timers, idleInterval, now);
        _interval = idleInterval >= 2 * interval ? interval : Interval;
        Start(_interval);
    }

    /// <summary>The message.</summary>
    public sealed class Tick
    {
        /// <summary>The only one.</summary>
        public static readonly Tick Instance = new();
    }

    /// <summary>Whether ticks come at the longer interval.</summary>
    public bool IsIdle { get; private set; }

    /// <summary>Whether the next tick is the one of <see cref="Rest"/>.</summary>
    public bool IsResting { get; private set; }

    /// <summary>There is work.</summary>
    public void Work(TimeSpan now)
    {
        _workedAt = now;
        if (!IsIdle) return;
        if (IsResting) StartSingle(_interval);
        else Start(_interval);
        IsIdle = IsResting = false;
    }

    /// <summary>Called after each tick.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="isSettled">Whether nothing waits for the next tick.</param>
    public void Review(TimeSpan now, bool isSettled)
    {
        if (!isSettled || IsResting) Work(now);
        if (_isSingle) Start(_interval);
        if (IsIdle || now - _workedAt < IdleAfter || _idleInterval <= Interval) return;
        IsIdle = true;
        // The first of these ticks is not late for whatever the last short one found not yet due.
        _timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, Interval, _idleInterval);
    }

    /// <summary>R18: called after a tick in place of <see cref="Review"/>, while nodes are short of CPU time. The next
    /// tick counts from this one, so none pile up. The random part spreads the ticks of a node's spaces.</summary>
    public void Slow(TimeSpan interval)
    {
        IsIdle = IsResting = false;
        StartSingle(interval * (1 - Random.Shared.NextDouble() / 4));
    }

    /// <summary>R18: no tick is needed for this time, unless there is work.</summary>
    public void Rest(TimeSpan time)
    {
        IsIdle = IsResting = true;
        StartSingle(time > _interval ? time : _interval);
    }

    private void Start(TimeSpan interval)
    {
        _isSingle = false;
        _timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, interval);
    }

    private void StartSingle(TimeSpan time)
    {
        _isSingle = true;
        _timers.StartSingleTimer(Tick.Instance, Tick.Instance, time);
    }
}
