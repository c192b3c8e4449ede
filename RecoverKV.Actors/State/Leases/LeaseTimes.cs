namespace RecoverKV.Actors.State;

/// <summary>
/// R13: when leases end, as the sequencer counts it. Its clock passes over times in which this process did not run, as
/// keep-alives may have waited then: late is possible, early never. Not thread-safe.
/// </summary>
/// <param name="leases">The leases.</param>
internal sealed class LeaseTimes(LeaseTable leases)
{
    // A longer gap between two looks at the clock is a pause of the process.
    private static readonly TimeSpan MaxStep = TimeSpan.FromMilliseconds(100);

    // A proposal to end a lease may get lost with a view.
    private static readonly TimeSpan Again = TimeSpan.FromSeconds(1);

    private readonly PriorityQueue<Lease, TimeSpan> _ends = new();
    private TimeSpan _seen;
    private TimeSpan _time;

    /// <summary>From now on this node counts, and no other one does. Each lease has its full time to live until
    /// <see cref="DeductAges"/> is called.</summary>
    /// <param name="from">When the last one who may have answered a keep-alive cannot do so any more.</param>
    public void Begin(TimeSpan from)
    {
        (_seen, _time) = (from, TimeSpan.Zero);
        foreach (var lease in leases.All) Renew(lease);
        GoOn();
    }

    /// <summary>Deducts from each lease the age that the log proves, unless it was renewed since
    /// <see cref="Begin"/>.</summary>
    /// <param name="elapsed">The milliseconds since the last entry of the lease clock.</param>
    public void DeductAges(long elapsed)
    {
        var hasChanged = false;
        foreach (var lease in leases.All)
        {
            var left = Math.Max(0, lease.Record.TimeToLive - leases.Clock.AgeAtTakeover(lease.Record, elapsed));
            var ends = _time + TimeSpan.FromMilliseconds(left);
            if (lease.Renewal != Renewal.None || ends >= lease.Ends) continue;
            lease.Ends = ends;
            hasChanged = true;
        }

        if (hasChanged) Order();
    }

    /// <summary>The time that has been counted since <see cref="Begin"/>.</summary>
    public TimeSpan Counted(TimeSpan now)
    {
        Pass(now);
        return _time;
    }

    /// <summary>This node goes on counting; what it proposed may be lost.</summary>
    public void GoOn()
    {
        foreach (var lease in leases.All) lease.IsEnding = false;
        Order();
    }

    /// <summary>A lease was granted.</summary>
    public void Granted(TimeSpan now, Lease lease)
    {
        Pass(now);
        Renew(lease);
        _ends.Enqueue(lease, lease.Ends);
        // Leases that ended otherwise stand there until their time is over: those of keys that are put again and again.
        if (_ends.Count > 2 * leases.Count + 1024) Order();
    }

    /// <summary>Gives a lease its whole time again; false if there is none, or it is ending.</summary>
    public bool KeepAlive(TimeSpan now, long id)
    {
        Pass(now);
        if (leases.Find(id) is not { IsEnding: false } lease) return false;
        // Where it stands among the others is found out when its turn comes.
        Renew(lease);
        return true;
    }

    /// <summary>How many ends are waited for; some are of leases that have ended otherwise.</summary>
    public int Waiting => _ends.Count;

    /// <summary>How long a lease still has.</summary>
    public TimeSpan Left(Lease lease) => lease.Ends > _time ? lease.Ends - _time : TimeSpan.Zero;

    /// <summary>Leases whose time is over, so many at most; each again after a while, if it does not end.</summary>
    public List<(long Lease, long Granted)> Due(TimeSpan now, int most)
    {
        Pass(now);
        var due = new List<(long, long)>();
        while (due.Count < most && _ends.TryPeek(out var lease, out var ends) && ends <= _time)
        {
            _ends.Dequeue();
            if (leases.Find(lease.Record.Id) != lease) continue;
            if (lease.Ends > _time)
            {
                _ends.Enqueue(lease, lease.Ends);
                continue;
            }

            lease.IsEnding = true;
            due.Add((lease.Record.Id, lease.Record.Granted));
            _ends.Enqueue(lease, _time + Again);
        }

        return due;
    }

    private void Renew(Lease lease) =>
        lease.Ends = _time + TimeSpan.FromMilliseconds(lease.Record.TimeToLive);

    // All at once, which is much faster than one by one.
    private void Order()
    {
        _ends.Clear();
        _ends.EnqueueRange(leases.All.Select(l => (l, l.Ends)));
    }

    // The view may not be open yet.
    private void Pass(TimeSpan now)
    {
        if (now <= _seen) return;
        var step = now - _seen;
        (_seen, _time) = (now, _time + (step < MaxStep ? step : MaxStep));
    }
}
