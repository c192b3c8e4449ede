using RecoverKV.Actors.Protocol.Replication;
using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Protocol;

/// <summary>R5: whether this replica may answer reads. A majority grants its read lease. The sequencer echoes readings
/// of its clock, from which it knows that it is in service, and how old its state is at most. Not
/// thread-safe.</summary>
internal sealed class ReadLease(
    ProtocolContext context, ServiceState service, ReplicaLog log, IStateMachine machine, Rest rest)
{
    // The share of the lease time that may be used. The rest covers clocks that run at different rates.
    private const double UsablePart = 0.9;

    // Outside the in-sync set, a replica serves while its state is at most this many lease times old.
    private const int MaxAge = 2;

    // A lease is renewed at half its time, which leaves two round trips for that.
    private const int RoundTripsPerLease = 4;

    // The end of each member's latest grant.
    private readonly Dictionary<NodeId, TimeSpan> _grants = [];
    private TimeSpan _until = Times.Never;
    private TimeSpan _askedAt = Times.Never;

    // The shorter one counts, so that a single pause does not lengthen the next lease.
    private (TimeSpan Last, TimeSpan Shorter) _roundTrips;
    private TimeSpan? _echoedUntil;

    // Readings up to this one give no lease.
    private TimeSpan _doubtedAt = Times.Never;

    // The latest echoed reading, or the arrival of the view's first heartbeat.
    private TimeSpan _echoed;

    // The applied state has everything that was committed at _freshAt. The other field is the next such time, which
    // holds once its uid is applied.
    private TimeSpan? _freshAt;
    private (TimeSpan At, Uid Committed)? _freshWhenApplied;

    /// <summary>The latest view whose sequencer has been heard. That view has been active, and its sequencer answers
    /// read index requests.</summary>
    public Epoch? HeardView { get; private set; }

    /// <summary>Whether the lease is valid at the time of the current input.</summary>
    public bool IsValid => IsValidAt(context.Now);

    /// <summary>Whether this replica may answer linearizable reads at the time of the current input.</summary>
    public bool Serves => ServesAt(context.Now);

    /// <inheritdoc cref="IsAliveAt"/>
    public bool IsAlive => IsAliveAt(context.Now);

    /// <summary>Whether echoes take so long that they hardly keep it in service.</summary>
    public bool IsEchoLate => HeardView == log.View.Epoch && context.Now - _echoed > 0.6 * log.LeaseTime;

    /// <summary>Whether half of the lease is over, and no recent request may renew it.</summary>
    public bool IsRenewalDue => Times.Min(Wanted, log.LeaseTime).Ticks is > 0 and var time
        && (_until - context.Now).Ticks < time / 2 && (context.Now - _askedAt).Ticks > time / 4;

    /// <summary>Whether it is renewed without reads too.</summary>
    public bool IsKept => context.Options.ShortLease == TimeSpan.Zero && !rest.MayRest;

    private TimeSpan Wanted =>
        context.Options.ReadsByMajority ? TimeSpan.Zero
            : context.Options.ShortLease == TimeSpan.Zero ? log.LeaseTime
            : Times.Max(context.Options.ShortLease, new TimeSpan(RoundTripsPerLease * _roundTrips.Shorter.Ticks));

    private bool IsFit => log.IsViewCurrent && log.IsInSync && log.Applicable == log.Committed
        && service is { IsLeaving: false, IsHalted: false };

    /// <summary>An upper bound on the age of the state, in milliseconds; -1 if none is known.</summary>
    public long Age => _freshAt is { } at ? (long)Math.Ceiling((context.Now - at).TotalMilliseconds) : -1;

    /// <summary>Whether this replica may answer linearizable reads at this time: under its lease, or with the
    /// <see cref="ReadIndex"/>. The times only turn away the reads that would wait long; safety does not depend on
    /// them.</summary>
    public bool ServesAt(TimeSpan now) => log.IsInSync
        ? IsAliveAt(now)
        : log.IsViewCurrent && HeardView == log.View.Epoch && now - _freshAt < MaxAge * log.Patience
            && (log.View.HasMember(context.Self) || log.View.HasObserver(context.Self.Node))
            && service is { IsLeaving: false, IsHalted: false, DataLoss: null };

    /// <summary>Whether this replica may answer linearizable reads by itself at this time.</summary>
    public bool IsValidAt(TimeSpan now) => IsFit && now < _until;

    /// <summary>Whether it is in-sync, and its view has had a majority as recently as the delays allow.</summary>
    public bool IsAliveAt(TimeSpan now) =>
        IsFit && (now < _echoedUntil + context.Timing.Slack || rest.CoversSilenceAt(now));

    /// <summary>Takes the echo of a heartbeat. At the echoed time the sequencer had the authority of a majority, and
    /// nothing above the heartbeat's committed uid was committed.</summary>
    public void TakeEcho(Heartbeat heartbeat)
    {
        if (HeardView != heartbeat.Epoch) (HeardView, _echoed) = (heartbeat.Epoch, context.Now);
        if (heartbeat.LeaseRun != context.Options.Run) return;
        _echoed = Times.Max(_echoed, heartbeat.LeaseFrom);
        // Until a new sequencer has committed its predecessor's last uids, it does not know which of them were.
        if (heartbeat.Committed >= log.View.FirstUid.Previous)
            _freshWhenApplied ??= (heartbeat.LeaseFrom, heartbeat.Committed);
        Applied(machine.Applied);
        if (log.IsInSync) _echoedUntil = Times.Max(heartbeat.LeaseFrom + log.LeaseTime * UsablePart, _echoedUntil);
    }

    /// <summary>Returns the time to ask the other members for now, which this one grants; zero for no lease.</summary>
    public TimeSpan Ask()
    {
        var time = Wanted;
        TakeGrant(context.Self.Node, _askedAt = context.Now, time);
        return time;
    }

    /// <summary>Takes what a member has granted to this run in the accepted view.</summary>
    public void OnReply(MemberId from, ConfirmReply reply)
    {
        if (reply.Run == context.Options.Run && reply.Epoch == log.View.Epoch && log.View.HasMember(from))
            TakeGrant(from.Node, reply.Clock, reply.Lease);
    }

    /// <summary>Gives up the lease and those that are in flight, because the clock may have stood still. The replica
    /// stays in service.</summary>
    public void Doubt()
    {
        (_until, _doubtedAt) = (Times.Never, context.Now);
        _grants.Clear();
    }

    /// <summary>The state has reached this uid.</summary>
    public void Applied(Uid applied)
    {
        if (_freshWhenApplied is not { } fresh || fresh.Committed > applied) return;
        _freshAt = Times.Max(fresh.At, _freshAt);
        _freshWhenApplied = null;
    }

    /// <summary>Gives the lease up, and leaves the service until an echo of another view.</summary>
    public void End()
    {
        Doubt();
        (_echoedUntil, _doubtedAt, _askedAt) = (null, Times.Never, Times.Never);
    }

    private void TakeGrant(NodeId member, TimeSpan from, TimeSpan time)
    {
        if (time == TimeSpan.Zero || from <= _doubtedAt) return;
        var end = from + time * UsablePart;
        _grants[member] = Times.Max(end, _grants.GetValueOrDefault(member, end));
        var needed = log.View.Majority;
        if (_grants.Count < needed) return;
        var until = _grants.Values.OrderDescending().ElementAt(needed - 1);
        // A sequencer that continues its tenure goes by its own list of leases alone.
        until = Times.Min(until, _grants.GetValueOrDefault(log.View.Sequencer, Times.Never));
        if (until <= _until) return;
        _until = until;
        var roundTrip = Times.Min(context.Now - from, log.LeaseTime);
        if (member != context.Self.Node) _roundTrips = (roundTrip, Times.Min(roundTrip, _roundTrips.Last));
    }
}
