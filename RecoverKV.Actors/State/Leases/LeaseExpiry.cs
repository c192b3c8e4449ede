using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>
/// R13: the timing of client leases on the leading node. It renews them, reports their remaining time, and proposes
/// their expiry as a request, so that all replicas end a lease at the same uid and none consults a clock. It also
/// proposes the entries of the <see cref="LeaseClock"/>. Not thread-safe.
/// </summary>
internal sealed class LeaseExpiry
{
    // Many more expire together only after an outage.
    private const int MaxExpiredAtOnce = 1024;

    private readonly KeyValueState _state;
    private readonly OwnRequests _requests;
    private readonly int _answerBytes;
    private readonly LeaseTimes _times;
    private readonly LeaseClockWriter _clock;

    /// <param name="state">The state.</param>
    /// <param name="requests">Creates the requests.</param>
    /// <param name="answerBytes">The approximate size limit of one response.</param>
    /// <param name="leadingNow">The current time while this node leads, also between two of its views; otherwise
    /// null.</param>
    public LeaseExpiry(KeyValueState state, OwnRequests requests, int answerBytes, Func<TimeSpan?> leadingNow)
    {
        (_state, _requests, _answerBytes) = (state, requests, answerBytes);
        _times = new LeaseTimes(state.Leases);
        _clock = new LeaseClockWriter(state.Leases, _times);
        state.Leases.Granted = lease =>
        {
            if (leadingNow() is { } now) _times.Granted(now, lease);
        };
    }

    /// <summary>Whether a request that is not applied yet grants or ends one of these leases, or may change who can
    /// renew them.</summary>
    public static bool Concerns(Uid uid, WriteRequest request, HashSet<long> leases) => request.Command switch
    {
        GrantLease grant => leases.Contains(grant.Lease == 0 ? uid.Value : grant.Lease),
        RevokeLease revoke => leases.Contains(revoke.Lease),
        EndLeases ended => ended.Leases.Any(due => leases.Contains(due.Lease)),
        ChangeAccess => true,
        _ => false,
    };

    /// <summary>Another node may have renewed leases until this time. This node counts from then on.</summary>
    public void Begin(TimeSpan from)
    {
        _times.Begin(from);
        _clock.Begin();
    }

    /// <summary>This node leads the next view too. It keeps counting, but its proposals may be lost.</summary>
    public void Continue() => _times.Continue();

    /// <summary>Called on each tick, on every replica.</summary>
    public void Observe(TimeSpan now) => _clock.Observe(now);

    /// <summary>The request that removes the expired leases; null if there are none.</summary>
    public WriteRequest? Expired(TimeSpan now)
    {
        var due = _times.Due(now, MaxExpiredAtOnce);
        return due.Count == 0 ? null : _requests.Of(new EndLeases(due));
    }

    /// <summary>The next entry of the lease clock; null if none is due. No other one may be in flight, and all requests
    /// of earlier views must be applied.</summary>
    public WriteRequest? NextClockEntry(TimeSpan now) => _clock.Next(now) is { } entry ? _requests.Of(entry) : null;

    /// <inheritdoc cref="LeaseClockWriter.DueIn"/>
    public TimeSpan? ClockEntryDueIn(TimeSpan now, TimeSpan grace) => _clock.DueIn(now, grace);

    /// <inheritdoc cref="LeaseTimes.Sleep"/>
    public TimeSpan Sleep(TimeSpan now, TimeSpan time) => _times.Sleep(now, time);

    /// <summary>The entry of the lease clock that was in flight is committed.</summary>
    public void ClockEntryCommitted() => _clock.Committed();

    /// <summary>The entry of the lease clock that is in flight may never be committed.</summary>
    public void ClockEntryLost() => _clock.Lost();

    /// <summary>Renews the leases of a keep-alive. Returns whether it may be answered: a keep-alive makes the age in
    /// the log wrong, so the first one of each lease in a tenure must be logged first.</summary>
    public bool TryRenew(TimeSpan now, LeaseRequest request)
    {
        if (request.Question != LeaseQuestion.KeepAlive) return true;
        var isLogged = true;
        foreach (var id in request.Leases)
            if (_times.KeepAlive(now, id)) isLogged &= _clock.TryRenew(_state.Leases.Find(id)!);
        return isLogged;
    }

    /// <summary>R16: why a principal may not make this request; null if it may.</summary>
    public Denial? Check(Principal principal, LeaseRequest request) => _state.RulesFor(principal).Check(request);

    /// <summary>The response to a request about leases that has passed <see cref="Check"/>.</summary>
    public LeaseState[] Answer(TimeSpan now, Principal principal, LeaseRequest request)
    {
        if (request.Question == LeaseQuestion.List)
        {
            var from = request.Leases.Count == 0 ? 1 : request.Leases[0];
            var rules = _state.RulesFor(principal);
            var visible = _state.Leases.From(from).Where(lease => rules.MaySee(lease.Record.Id));
            return [.. visible.Take(ClientLimits.BatchItems).Select(lease => StateOf(lease, 0))];
        }

        var keyBytes = request.Question == LeaseQuestion.Show ? _answerBytes / Math.Max(1, request.Leases.Count) : 0;
        return
        [
            .. request.Leases.Select(id =>
                (request.Question == LeaseQuestion.KeepAlive && !_times.KeepAlive(now, id))
                || _state.Leases.Find(id) is not { } lease
                    ? new LeaseState(id, 0, 0, [])
                    : StateOf(lease, keyBytes)),
        ];
    }

    /// <summary>The time that a lease has left.</summary>
    public TimeSpan TimeLeft(Lease lease) => _times.Left(lease);

    private LeaseState StateOf(Lease lease, long keyBytes) =>
        _state.StateOf(lease.Record.Id, (long)TimeLeft(lease).TotalMilliseconds, keyBytes);
}
