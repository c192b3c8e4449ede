namespace RecoverKV.Actors.Protocol.Elections;

/// <summary>
/// R1: how slow the fastest majority is. A replica pings all nodes while an election or its echoes take unusually
/// long, and its time limits grow by the result. Each reply replaces the last one, and a node that does not respond
/// adds nothing. Not thread-safe.
/// </summary>
internal sealed class QuorumDelay(ProtocolContext context, Journal journal, ReplicaLog log)
{
    private readonly Dictionary<NodeId, (ProbeReply Reply, TimeSpan At)> _replies = [];
    private NodeId[] _pinged = [];
    private TimeSpan _pingedAt = Times.Never;
    private TimeSpan? _tickedAt;
    private (TimeSpan Length, TimeSpan End) _lastPause = (TimeSpan.Zero, Times.Never);
    private TimeSpan _recurringPause;

    /// <summary>The time for a response from memory.</summary>
    public TimeSpan RoundTrip => OwnPause + OfQuorum(static reply => reply.Pause);

    /// <summary>The same without recurring pauses.</summary>
    public TimeSpan Network => OfQuorum(static _ => TimeSpan.Zero);

    /// <summary>The time for a response that needs a sync.</summary>
    public TimeSpan WithSync => OwnPause + OfQuorum(static reply => reply.Pause + reply.Sync);

    /// <summary>What a response with a sync is known to take: a round trip and this replica's last sync.</summary>
    public TimeSpan Proven => RoundTrip + journal.LastSyncTime;

    /// <summary>Whether this process has just been paused, so that messages may be waiting for it.</summary>
    public bool WasPaused => context.Now - _lastPause.End < context.Options.HeartbeatInterval / 2
        && _recurringPause == TimeSpan.Zero;

    /// <summary>For how long this process has been running without a pause.</summary>
    public TimeSpan SincePause => context.Now - _lastPause.End;

    /// <summary>When another node last replied.</summary>
    public TimeSpan RepliedAt { get; private set; } = Times.Never;

    /// <summary>The members that have just reported a slow or hanging sync.</summary>
    public NodeId[] SlowDisks => [.. _pinged.Where(node => log.View.HasMember(node)
        && _replies.GetValueOrDefault(node) is ({ } reply, var at) && reply.Sync > context.Options.Window
        && context.Now - at < 2 * context.Options.Lease)];

    private TimeSpan OwnPause => RecursAt(context.Now, _recurringPause);

    /// <summary>Notices the pauses of this process. A host ticks an idle replica twice per lease time.</summary>
    public void Tick(bool isResting)
    {
        if (!isResting && context.Now - _tickedAt is { } gap && gap > 0.6 * context.Options.Lease)
        {
            _recurringPause = RecursAt(context.Now - gap, Times.Min(gap, _lastPause.Length));
            _lastPause = (gap, context.Now);
        }

        _tickedAt = isResting ? null : context.Now;
    }

    /// <summary>Pings the nodes, at most once in an interval.</summary>
    /// <param name="nodes">All nodes.</param>
    /// <param name="campaign">The epoch of this replica's campaign; zero if it has none.</param>
    /// <param name="interval">The interval.</param>
    public void Ping(NodeId[] nodes, Epoch campaign, TimeSpan interval)
    {
        if (context.Now - _pingedAt < interval) return;
        (_pinged, _pingedAt) = (nodes, context.Now);
        foreach (var node in nodes) context.Send(node, new Probe(campaign, 0) { Clock = context.Now });
    }

    public void OnPing(NodeId from, Probe ping)
    {
        if (ping.Clock == TimeSpan.Zero) return;
        var sync = journal.SyncTimeAt(context.Now, recent: context.Options.Lease);
        var reply = new ProbeReply(Epoch.Zero, 0) { Clock = ping.Clock, Sync = sync, Pause = OwnPause };
        context.Send(from, reply with { Uptime = context.Now - context.StartedAt });
    }

    /// <summary>Keeps the reply to the latest ping. That to a survey has no clock.</summary>
    public void OnReply(NodeId from, ProbeReply reply)
    {
        if (reply.Clock == TimeSpan.Zero || reply.Clock > _pingedAt || !_pinged.Contains(from)) return;
        if (from != context.Self.Node) RepliedAt = context.Now;
        // A reply that has overtaken many others would expire before the next newer one arrives.
        if (!_replies.TryGetValue(from, out var last) || reply.Clock > last.Reply.Clock
            || context.Now - last.At > context.Options.Lease)
            _replies[from] = (reply, context.Now);
    }

    // A process that runs for longer between its pauses can hold an election and serve in that time.
    private TimeSpan RecursAt(TimeSpan now, TimeSpan pause) =>
        now - _lastPause.End < Times.Min(pause, 3 * context.Options.Lease) ? pause : TimeSpan.Zero;

    // The results are used only while they are kept up to date.
    private TimeSpan OfQuorum(Func<ProbeReply, TimeSpan> extra) =>
        context.Now - _pingedAt > 2 * (context.Options.Lease + OwnPause) ? TimeSpan.Zero : Measure(extra);

    private TimeSpan Measure(Func<ProbeReply, TimeSpan> extra)
    {
        var view = log.View;
        // The first view needs all nodes.
        if (!log.HasView) return _pinged.Max(DelayOf) ?? TimeSpan.Zero;
        if (!view.IsJoint) return OfMajority(view.Members);
        return Times.Max(OfMajority(view.Members), OfMajority(view.Roster!.Previous));

        // A newer view than the accepted one may need any node.
        TimeSpan OfMajority(MemberId[] members) =>
            DelayMeter.OfMajority(members.Select(m => DelayOf(m.Node)), members.Length / 2 + 1)
            ?? _pinged.Where(node => node != context.Self.Node).Max(DelayOf) ?? TimeSpan.Zero;

        TimeSpan? DelayOf(NodeId node) => _replies.GetValueOrDefault(node) is ({ } reply, var at)
            && context.Now - at < 2 * (context.Options.Lease + reply.Pause + OwnPause)
                ? at - reply.Clock + extra(reply)
                : null;
    }
}
