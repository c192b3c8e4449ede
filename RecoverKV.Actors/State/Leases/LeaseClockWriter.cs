using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>R13: whether the log says that the current sequencer renews a lease.</summary>
internal enum Renewal
{
    /// <summary>No keep-alive has had to be logged in this tenure.</summary>
    None,

    /// <summary>A keep-alive has arrived, and the entry that says so is not committed yet.</summary>
    Pending,

    /// <summary>The entry is committed, so keep-alives are answered at once.</summary>
    Logged,
}

/// <summary>R13: decides which entries the sequencer proposes for the <see cref="LeaseClock"/>. At most one is in
/// flight. Not thread-safe.</summary>
/// <param name="leases">The leases.</param>
/// <param name="times">The sequencer's own count of time.</param>
internal sealed class LeaseClockWriter(LeaseTable leases, LeaseTimes times)
{
    private const int MaxRenewed = 1024;

    // The interval is a quarter of the tenure so far, within these bounds, so that short tenures are counted too.
    private const long MinIntervalMs = 100;
    private const long MaxIntervalMs = 1000;

    private readonly Queue<Lease> _queued = new();
    private readonly List<Lease> _inFlight = [];
    private (long Entries, TimeSpan At) _lastApplied = (-1, default);
    private bool _hasProposed;
    private bool _hasTakenOver;

    // The instant of the sequencer's own count that the last proposed entry stands for.
    private TimeSpan _recorded;

    /// <summary>Whether the clock has started, or an entry that starts it may yet be committed.</summary>
    public bool IsRunning => _hasProposed || leases.Clock.Reading > 0;

    /// <summary>Notes when this replica has applied the latest entry, whatever its role.</summary>
    public void Observe(TimeSpan now)
    {
        if (_lastApplied.Entries != leases.Clock.Entries) _lastApplied = (leases.Clock.Entries, now);
    }

    /// <summary>A new tenure begins. Its first entry ends the renewals that earlier sequencers have logged.</summary>
    public void Begin()
    {
        foreach (var lease in leases.All) lease.Renewal = Renewal.None;
        _queued.Clear();
        _inFlight.Clear();
        _hasProposed = _hasTakenOver = false;
    }

    /// <summary>Returns whether a keep-alive of the lease can be answered now. If not, its renewal will be
    /// logged.</summary>
    public bool TryRenew(Lease lease)
    {
        if (!IsRunning || lease.Renewal == Renewal.Logged) return true;
        if (lease.Renewal == Renewal.None) _queued.Enqueue(lease);
        lease.Renewal = Renewal.Pending;
        return false;
    }

    /// <summary>R18: the time until the next entry is due; null if no lease would gain from one.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="grace">How much later an entry may come that only logs time.</param>
    public TimeSpan? DueIn(TimeSpan now, TimeSpan grace)
    {
        if (leases.Count == 0) return null;
        if (!_hasTakenOver || _queued.Count > 0) return TimeSpan.Zero;
        var time = times.Counted(now);
        return leases.Aging == 0 ? null : _recorded + TimeSpan.FromMilliseconds(IntervalAt(time)) + grace - time;
    }

    /// <summary>The entry to propose, or null if none is due. Every entry of earlier views must be applied, and the
    /// previous entry must be <see cref="Committed"/> or <see cref="Lost"/>.</summary>
    public AdvanceLeaseClock? Next(TimeSpan now)
    {
        if (leases.Count == 0) return null;
        var time = times.Counted(now);
        var elapsed = Milliseconds(_hasTakenOver ? time - _recorded : now - _lastApplied.At);
        if (!_hasTakenOver)
        {
            // A clock that starts now has nothing to catch up with.
            if (leases.Clock.Reading == 0) elapsed = 0;
            times.DeductAges(elapsed);
            _recorded = time;
        }
        else if (_queued.Count == 0 && elapsed < IntervalAt(time))
        {
            return null;
        }
        else if (elapsed >= LeaseClock.MaxStep)
        {
            (elapsed, _recorded) = (LeaseClock.MaxStep, time);
        }
        else
        {
            _recorded += TimeSpan.FromMilliseconds(elapsed);
        }

        while (_inFlight.Count < MaxRenewed && _queued.TryDequeue(out var lease)) _inFlight.Add(lease);
        _hasProposed = true;
        return new AdvanceLeaseClock(elapsed, !_hasTakenOver, [.. _inFlight.Select(l => l.Record.Id)]);
    }

    /// <summary>The entry in flight is committed.</summary>
    public void Committed()
    {
        foreach (var lease in _inFlight) lease.Renewal = Renewal.Logged;
        _inFlight.Clear();
        _hasTakenOver = true;
    }

    /// <summary>The entry in flight may never be committed.</summary>
    public void Lost()
    {
        foreach (var lease in _inFlight) _queued.Enqueue(lease);
        _inFlight.Clear();
    }

    private static long IntervalAt(TimeSpan time) => Math.Clamp(Milliseconds(time) / 4, MinIntervalMs, MaxIntervalMs);

    private static long Milliseconds(TimeSpan time) => time.Ticks / TimeSpan.TicksPerMillisecond;
}
