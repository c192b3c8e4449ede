namespace RecoverKV.Actors.Protocol;

/// <summary>
/// R8: measures how long a write would take if this member led. A sequencer whose writes are slow cannot tell whether
/// it is the cause, so it asks for a survey. Each member then probes all members at the heartbeat interval, and reports
/// its result with its heartbeat acknowledgements. Not thread-safe.
/// </summary>
internal sealed class LeadSurvey(ProtocolContext context, Journal journal, ReplicaLog log)
{
    // A survey outlasts the lost heartbeats and the view changes of a sequencer with bad links.
    private const int LingerWindows = 4;

    // A member that does not reply gets one probe in so many.
    private const int SilentRounds = 10;

    private readonly ProtocolOptions _options = context.Options;
    private readonly Dictionary<NodeId, DelayMeter> _meters = [];

    // The latest probe of each node whose reply waits for the disk.
    private readonly Dictionary<NodeId, Probe> _waiting = [];

    // When each member has last replied, or was first probed.
    private readonly Dictionary<NodeId, TimeSpan> _repliedAt = [];

    // The time to reach a commit point is this replica's lag. Lost batches cause a lag of a few windows.
    private (Uid Uid, TimeSpan Since) _awaited;
    private bool _isFar;
    private TimeSpan _endsAt = Times.Never;
    private TimeSpan _dueAt;
    private long _number;

    /// <summary>Whether probes are being sent.</summary>
    public bool IsRunning => context.Now < _endsAt;

    /// <summary>The delay of this replica or of a majority, whichever is longer; zero if it is not known.</summary>
    public TimeSpan LeadCost =>
        IsRunning && DelayOf(context.Self.Node) is { } own
        && DelayMeter.OfMajority(log.View.Members.Select(m => DelayOf(m.Node)), log.View.Majority) is { } majority
            ? Times.Max(Times.Max(own, majority), TimeSpan.FromTicks(1))
            : TimeSpan.Zero;

    /// <summary>A heartbeat asks for a survey. A member that is far behind is excluded, because the probes of five
    /// members use most of what a link of 1 Mbit/s has to spare for catching up.</summary>
    public void Continue(Uid committed)
    {
        var lag = context.Now - _awaited.Since;
        if (log.Entries.Held.Contiguous < _awaited.Uid) _isFar |= lag > DelayMeter.Windows * _options.Window;
        else (_awaited, _isFar) = ((committed, context.Now), _isFar && lag > _options.Window);
        if (_isFar || !log.View.HasMember(context.Self)) return;
        if (!IsRunning)
        {
            _meters.Clear();
            _repliedAt.Clear();
            _dueAt = context.Now;
        }

        _endsAt = context.Now + LingerWindows * _options.Window;
    }

    /// <summary>Time has passed.</summary>
    public void Tick()
    {
        if (!IsRunning || context.Now < _dueAt) return;

        // While this process was paused, writes would have waited for it.
        for (; _dueAt + _options.HeartbeatInterval <= context.Now; _dueAt += _options.HeartbeatInterval)
            foreach (var member in log.View.Members) MeterOf(member.Node).Add(context.Now - _dueAt);
        _dueAt += _options.HeartbeatInterval;
        var probe = new Probe(log.Promised.Epoch, ++_number);
        foreach (var member in log.View.Members)
        {
            MeterOf(member.Node).Begin(context.Now, _number);
            _repliedAt.TryAdd(member.Node, context.Now);
            var isSilent = context.Now - _repliedAt[member.Node] > LingerWindows * _options.Window;
            if (!isSilent || _number % SilentRounds == 0) context.Send(member.Node, probe);
        }
    }

    /// <summary>Answers a probe once everything so far is on disk. A stalled disk holds one reply for each
    /// node.</summary>
    public void OnProbe(NodeId from, Probe probe)
    {
        if (_isFar || !log.View.HasMember(from)) return;
        var isWaiting = _waiting.ContainsKey(from);
        _waiting[from] = probe;
        if (isWaiting) return;
        journal.WhenDurable(() =>
        {
            if (_waiting.Remove(from, out var latest)) context.Send(from, new ProbeReply(latest.Epoch, latest.Number));
        });
    }

    /// <summary>A member has answered this probe, and with it all earlier ones.</summary>
    public void OnReply(NodeId from, long number)
    {
        if (number > _number || !_meters.TryGetValue(from, out var meter)) return;
        meter.Reached(context.Now, number);
        _repliedAt[from] = context.Now;
    }

    private TimeSpan? DelayOf(NodeId node) => _meters.GetValueOrDefault(node)?.Delay;

    private DelayMeter MeterOf(NodeId node) =>
        _meters.TryGetValue(node, out var meter) ? meter : _meters[node] = new DelayMeter(_options);
}
