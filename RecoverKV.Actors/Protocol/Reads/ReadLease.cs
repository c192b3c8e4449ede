using RecoverKV.Actors.Protocol.Replication;
using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Protocol;

/// <summary>R5: this replica's read lease. The sequencer echoes readings of the replica's own clock. From them the
/// replica knows that it is in service, and how old its state is at most. The echo is also its read lease, unless it
/// is a follower that asks for short ones. Not thread-safe.</summary>
internal sealed class ReadLease(
    ProtocolContext context, ServiceState service, ReplicaLog log, IStateMachine machine, Rest rest)
{
    // The share of the lease time that may be used. The rest covers clocks that run at different rates.
    private const double UsablePart = 0.9;

    // Outside the in-sync set, a replica serves while its state is at most this many lease times old.
    private const int MaxAge = 2;

    private TimeSpan? _until;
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

    /// <summary>Whether echoes take so long that they hardly give a lease.</summary>
    public bool IsEchoLate => HeardView == log.View.Epoch && context.Now - _echoed > 0.6 * log.LeaseTime;

    /// <summary>Whether the sequencer's node is likely to grant this follower a short lease.</summary>
    public bool ExpectsGrant => IsShort && UsesLeases && context.Now < _echoedUntil;

    /// <summary>Whether it reads by itself only under a short lease in this view.</summary>
    public bool IsShort { get; private set; }

    /// <summary>For how much longer the lease lasts.</summary>
    public TimeSpan Left => (_until ?? Times.Never) - context.Now;

    private bool UsesLeases => !context.Options.ReadsByMajority || context.HasBug(InjectedBugs.ReadModeIgnored);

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
    public bool IsValidAt(TimeSpan now) => IsFit
        && (now < _until || context.HasBug(InjectedBugs.NoLeaseCheck)
            || (context.HasBug(InjectedBugs.RestCountsAsLease) && rest.CoversSilenceAt(now)));

    /// <summary>Whether it is in-sync, and its view has had a majority as recently as the delays allow.</summary>
    public bool IsAliveAt(TimeSpan now) => IsFit && (now < _echoedUntil + context.Slack
        || rest.CoversSilenceAt(now) || context.HasBug(InjectedBugs.NoLeaseCheck));

    /// <summary>Takes the echo of a heartbeat. At the echoed time the sequencer had the authority of a majority, and
    /// nothing above the heartbeat's committed uid was committed. An older echo never shortens the lease.</summary>
    public void TakeEcho(Heartbeat heartbeat)
    {
        if (HeardView != heartbeat.Epoch) (HeardView, _echoed) = (heartbeat.Epoch, context.Now);
        IsShort = log.View.Sequencer != context.Self.Node
            && (!UsesLeases || (heartbeat.OffersShortLease && context.Options.ShortLease > TimeSpan.Zero));
        if (heartbeat.LeaseRun != context.Options.Run) return;
        _echoed = Times.Max(_echoed, heartbeat.LeaseFrom);
        // Until a new sequencer has committed its predecessor's last uids, it does not know which of them were.
        if (heartbeat.Committed >= log.View.FirstUid.Previous)
            _freshWhenApplied ??= (heartbeat.LeaseFrom, heartbeat.Committed);
        Applied(machine.Applied);
        if (!log.IsInSync) return;
        var from = context.HasBug(InjectedBugs.LeaseFromArrival) ? context.Now : heartbeat.LeaseFrom;
        _echoedUntil = Times.Max(from + log.LeaseTime * UsablePart, _echoedUntil);
        if (!IsShort) TakeGrant(from, log.LeaseTime);
    }

    /// <summary>Takes a lease that was granted to this run in the accepted view.</summary>
    public void TakeGrant(TimeSpan from, TimeSpan time)
    {
        if (!UsesLeases || (from <= _doubtedAt && !context.HasBug(InjectedBugs.DoubtedLeaseRevived))) return;
        _until = context.HasBug(InjectedBugs.ShortLeaseNeverEnds)
            ? _echoedUntil
            : Times.Max(from + time * UsablePart, _until);
    }

    /// <summary>Gives up the lease and those that are in flight, because the clock may have stood still. The replica
    /// stays in service.</summary>
    public void Doubt() => (_until, _doubtedAt) = (null, context.Now);

    /// <summary>The state has reached this uid.</summary>
    public void Applied(Uid applied)
    {
        if (_freshWhenApplied is not { } fresh || fresh.Committed > applied) return;
        _freshAt = Times.Max(fresh.At, _freshAt);
        _freshWhenApplied = null;
    }

    /// <summary>Gives the lease up, and leaves the service until an echo of another view.</summary>
    public void End() => (_until, _echoedUntil, _doubtedAt) = (null, null, Times.Never);
}
