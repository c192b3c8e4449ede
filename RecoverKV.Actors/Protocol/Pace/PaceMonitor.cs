namespace RecoverKV.Actors.Protocol;

/// <summary>R8: measures how long writes wait for each replica, and compares that with the fastest majority. Distance,
/// packet loss, pauses and a slow disk all show as delay. Not thread-safe.</summary>
/// <param name="context">The sequencer's context.</param>
internal sealed class PaceMonitor(ProtocolContext context)
{
    // What a busy link carries at least, in bytes per millisecond.
    private const double LinkRate = 4096;

    private readonly ProtocolOptions _options = context.Options;
    private readonly Dictionary<NodeId, DelayMeter> _meters = [];

    // How long a probe may wait behind the batches in flight. Any sequencer would have that delay.
    private readonly DelayMeter _queueing = new(context.Options);

    // Null until the delays of all in-sync members are known.
    private TimeSpan? _majorityDelay;
    private TimeSpan _roundAt;
    private TimeSpan _surveyUntil = Times.Never;

    /// <summary>Whether writes have recently been slow enough for another sequencer to be noticeably faster.</summary>
    public bool WantsSurvey => context.Now < _surveyUntil;

    // Whether this process has missed a round. The open rounds then measure its pause, and not the replicas.
    private bool WasPaused => context.Now - _roundAt > 2 * _options.HeartbeatInterval + _options.ToleratedDelay;

    /// <summary>The mean delay of a node; null if it is not known.</summary>
    public TimeSpan? DelayOf(NodeId node) => _meters.GetValueOrDefault(node)?.Delay;

    /// <summary>Whether a node is known to delay writes noticeably beyond a majority.</summary>
    public bool IsSlow(NodeId node) => DelayMeter.Exceeds(DelayOf(node), _majorityDelay, _options);

    /// <summary>Whether a node is known to add next to nothing to the delay of a majority. That takes all windows,
    /// because in a few of them a recurring pause looks like a single one.</summary>
    public bool KeepsPace(NodeId node) =>
        _meters.GetValueOrDefault(node) is { IsFull: true } meter
        && DelayMeter.Matches(meter.Delay, _majorityDelay, _options);

    /// <summary>A view begins. A member that it admits is not judged by its absence, or by its time to catch
    /// up.</summary>
    public void BeginView(View? previous, View view)
    {
        foreach (var (node, meter) in _meters)
        {
            var isAdmitted = view.InSync.Contains(node) && previous?.InSync.Contains(node) != true;
            if (!view.Lists(node) || (isAdmitted && !KeepsPace(node))) _meters.Remove(node);
            else meter.AbandonRounds();
        }

        _roundAt = context.Now;
    }

    /// <summary>A heartbeat round begins that measures nothing.</summary>
    public void SkipRound()
    {
        foreach (var meter in _meters.Values) meter.AbandonRounds();
        (_roundAt, _surveyUntil) = (context.Now, Times.Never);
    }

    /// <summary>A heartbeat round begins.</summary>
    public void BeginRound(LedView led, long round)
    {
        foreach (var node in context.Nodes)
        {
            if (!_meters.TryGetValue(node, out var meter)) _meters.Add(node, meter = new DelayMeter(_options));
            if (WasPaused) meter.AbandonRounds();
            meter.Begin(context.Now, round, led.Batches.Last);
        }

        _queueing.Add(TimeSpan.FromMilliseconds(led.Batches.BytesInFlight / LinkRate));
        var view = led.View;
        var members = Array.ConvertAll(view.Members, member => _meters[member.Node]);
        _majorityDelay = Array.TrueForAll(view.InSync, node => DelayOf(node) is not null)
            ? DelayMeter.OfMajority(members.Select(meter => meter.Delay), view.Majority)
            : null;
        var tolerated = _options.ToleratedDelay;
        var isSlow = _meters[context.Self.Node].Latest > tolerated
            || members.Count(meter => meter.Latest <= tolerated) < view.Majority;
        if ((WasPaused || isSlow) && members.Length > 1)
            _surveyUntil = context.Now + DelayMeter.Windows * _options.Window;
        _roundAt = context.Now;
    }

    /// <summary>A replica has acknowledged a round or entries.</summary>
    public void Acknowledged(FollowerProgress follower)
    {
        var node = follower.Member.Node;
        if (!WasPaused) _meters.GetValueOrDefault(node)?.Reached(context.Now, follower.Round, follower.Contiguous);
    }

    /// <summary>Whether the survey shows that writes would be noticeably faster if this member led.</summary>
    public bool WouldLeadFaster(FollowerProgress member, FollowerProgress own) =>
        member.LeadCost > TimeSpan.Zero
        && DelayMeter.Exceeds(own.LeadCost - (_queueing.Delay ?? _queueing.Latest), member.LeadCost, _options);
}
