namespace RecoverKV.Actors.Protocol.Sequencing;

/// <summary>R5, R18: sends heartbeats early while a replica waits for its echo, and rarely while the view rests. Time
/// in which the sequencer sends none does not count as the silence of others. Not thread-safe.</summary>
internal sealed class HeartbeatSchedule(ProtocolContext context, PaceMonitor pace, ReturnPolicy returns)
{
    private readonly ProtocolOptions _options = context.Options;
    private TimeSpan _countedTo;
    private TimeSpan _awakeUntil;

    // The first round since the view began or woke.
    private long _firstRound;

    public bool IsResting { get; private set; }

    /// <summary>A view has become active.</summary>
    public void Begin(LedView view)
    {
        // The members outside the in-sync set get the time to be heard.
        (_countedTo, _awakeUntil) = (context.Now, context.Now + _options.ResendInterval);
        _firstRound = view.Rounds.Round + 1;
        Send(view, isQuiet: false);
    }

    /// <summary>Returns the time since the last tick or the end of a rest.</summary>
    public TimeSpan Elapse(LedView view)
    {
        var elapsed = context.Now - _countedTo;
        _countedTo = context.Now;
        var excused = IsResting ? elapsed : elapsed - Times.Max(2 * _options.HeartbeatInterval, _options.Window / 4);
        if (excused <= TimeSpan.Zero) return elapsed;
        view.Rounds.Excuse(excused);
        foreach (var follower in view.Followers.All) follower.Excuse(context.Now, excused);
        return elapsed;
    }

    /// <summary>Begins a round. The view rests if every replica agrees.</summary>
    public void Send(LedView view, bool isQuiet)
    {
        if (view.Followers.Own.MayRest) view.Followers.ForgetSilent(2 * view.SilenceLimit);
        var rests = isQuiet && context.Now >= _awakeUntil
            && (context.Timing.Slack == TimeSpan.Zero || context.Timing.IsLate);
        foreach (var follower in view.Followers.All) rests &= follower.MayRest && IsPresent(view, follower);
        if (IsResting && !rests) _firstRound = view.Rounds.Round + 1;
        if (IsResting) pace.SkipRound();
        IsResting = rests;
        view.SendHeartbeats(pace, returns, rests ? _options.RestInterval : TimeSpan.Zero);
    }

    public void Wake(LedView view)
    {
        if (!IsResting) return;
        Elapse(view);
        Begin(view);
    }

    /// <summary>A replica has acknowledged a round.</summary>
    public void Acknowledged(LedView view, FollowerProgress follower)
    {
        if (!follower.MayRest) Wake(view);
        if (!IsResting && view.Rounds.IsEchoAwaited) Send(view, isQuiet: false);
    }

    // An overloaded node cannot acknowledge the last round in time, and needs the rest most.
    private bool IsPresent(LedView view, FollowerProgress follower)
    {
        var missed = view.Rounds.Round - follower.Round;
        var silence = missed * (IsResting ? _options.RestInterval : _options.HeartbeatInterval);
        return missed == 0 || (follower.Round >= _firstRound && !follower.IsDisconnected
            && silence < context.Timing.HungAfter && context.IsAlive(follower.Member.Node));
    }
}
