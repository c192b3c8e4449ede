namespace RecoverKV.Actors.State;

/// <summary>
/// R13: the expiry times of client leases on the sequencer. Its clock skips pauses of the process, during which
/// keep-alives may have been waiting. A lease can therefore expire late, but never early. Not thread-safe.
/// </summary>
/// <param name="leases">The leases.</param>
internal sealed class LeaseTimes(LeaseTable leases)
{
    // A longer interval between two clock readings counts as a pause of the process.
    private static readonly TimeSpan MaxStep = TimeSpan.FromMilliseconds(100);

    // A proposed expiry can be lost in a view change.
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    // This much of a lease is counted in short steps, so that a keep-alive which waited out a pause is in time.
    // In a key space that rests, up to 2 s of a pause can count, but not toward the last 0.4 s (this less MaxStep).
    private static readonly TimeSpan LastStretch = TimeSpan.FromMilliseconds(500);

    private readonly PriorityQueue<Lease, TimeSpan> _ends = new();
    private TimeSpan _seen;
    private TimeSpan _time;
    private TimeSpan _sleepsUntil = TimeSpan.MinValue;

    /// <summary>From now on this node counts, and no other one does. Each lease has its full time to live until
    /// <see cref="DeductAges"/> is called.</summary>
    /// <param name="from">The time from which no earlier sequencer can acknowledge a keep-alive.</param>
    public void Begin(TimeSpan from)
    {
        (_seen, _time, _sleepsUntil) = (from, TimeSpan.Zero, from);
        foreach (var lease in leases.All) Renew(lease);
        Continue();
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

        if (hasChanged) RebuildQueue();
    }

    /// <summary>The time that has been counted since <see cref="Begin"/>.</summary>
    public TimeSpan Counted(TimeSpan now)
    {
        Advance(now);
        return _time;
    }

    /// <summary>R18: plans a time without clock readings, which therefore is no pause. Returns its end, which is
    /// earlier if a lease is about to expire.</summary>
    public TimeSpan Sleep(TimeSpan now, TimeSpan time)
    {
        Advance(now);
        while (time > TimeSpan.Zero && _ends.TryPeek(out var lease, out var ends) && ends - _time - LastStretch < time)
        {
            if (leases.Find(lease.Record.Id) != lease) _ends.Dequeue();
            else if (lease.Ends > ends) _ends.DequeueEnqueue(lease, lease.Ends);
            else time = ends - _time - LastStretch;
        }

        return _sleepsUntil = now + time;
    }

    /// <summary>Continues counting in a new view. Expiries that were proposed earlier may be lost.</summary>
    public void Continue()
    {
        foreach (var lease in leases.All) lease.IsEnding = false;
        RebuildQueue();
    }

    /// <summary>A lease was granted.</summary>
    public void Granted(TimeSpan now, Lease lease)
    {
        Advance(now);
        _sleepsUntil = now;
        Renew(lease);
        _ends.Enqueue(lease, lease.Ends);
        // Removed leases stay queued until their expiry time, and pile up if keys with a TTL are often overwritten.
        if (_ends.Count > 2 * leases.Count + 1024) RebuildQueue();
    }

    /// <summary>Resets a lease to its full time to live. Returns false if it is unknown or expiring.</summary>
    public bool KeepAlive(TimeSpan now, long id)
    {
        Advance(now);
        if (leases.Find(id) is not { IsEnding: false } lease) return false;
        // Its queue position is corrected when it reaches the head.
        Renew(lease);
        return true;
    }

    /// <summary>The number of queued expiry times, including those of removed leases.</summary>
    public int Waiting => _ends.Count;

    /// <summary>The remaining time of a lease.</summary>
    public TimeSpan Left(Lease lease) => lease.Ends > _time ? lease.Ends - _time : TimeSpan.Zero;

    /// <summary>
    /// Returns up to <paramref name="limit"/> expired leases. A lease that is not removed is returned again after a
    /// delay.
    /// </summary>
    public List<(long Lease, long Granted)> Due(TimeSpan now, int limit)
    {
        Advance(now);
        var due = new List<(long, long)>();
        while (due.Count < limit && _ends.TryPeek(out var lease, out var ends) && ends <= _time)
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
            _ends.Enqueue(lease, _time + RetryAfter);
        }

        return due;
    }

    private void Renew(Lease lease) =>
        lease.Ends = _time + TimeSpan.FromMilliseconds(lease.Record.TimeToLive);

    // A bulk insert is much faster than single inserts.
    private void RebuildQueue()
    {
        _ends.Clear();
        _ends.EnqueueRange(leases.All.Select(l => (l, l.Ends)));
    }

    // The start time given to Begin may still be in the future, because the view may not be open yet.
    private void Advance(TimeSpan now)
    {
        if (now <= _seen) return;
        var step = now - _seen;
        var longest = _sleepsUntil > _seen ? _sleepsUntil - _seen + MaxStep : MaxStep;
        (_seen, _time) = (now, _time + (step < longest ? step : longest));
    }
}
