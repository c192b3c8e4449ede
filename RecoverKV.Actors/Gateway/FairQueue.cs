using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Gateway;

/// <summary>The request units per second that a node serves for a key space, and for each of its users; 0 is no
/// limit.</summary>
internal readonly record struct RateLimits(int Space, int User);

/// <summary>
/// Gives the users of a key space equal shares by start-time fair queuing: the least-served user goes next. A rate
/// limit allows a burst of one second. The caller supplies the time. Not thread-safe.
/// </summary>
/// <param name="maxBytes">About the most bytes that wait.</param>
internal sealed class FairQueue<T>(long maxBytes)
{
    /// <summary>Clients send a request again after 250 ms, and the copies would use up the limit.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(200);

    private const int MaxIdleUsers = 1024;
    private static readonly TimeSpan Burst = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, User> _users = [];
    private readonly List<User> _waiting = [];
    private double _virtualTime;
    private long _bytes;
    private TimeSpan _paidUntil = TimeSpan.MinValue;

    private readonly record struct Entry(T Item, RequestCost Cost, TimeSpan At);

    private sealed class User
    {
        public Queue<Entry> Reads { get; } = new();
        public Queue<Entry> Writes { get; } = new();
        public double Served { get; set; }
        public long Bytes { get; set; }
        public TimeSpan PaidUntil { get; set; } = TimeSpan.MinValue;
        public bool IsEmpty => Reads.Count + Writes.Count == 0;
    }

    public bool IsEmpty => _waiting.Count == 0;

    /// <summary>Returns false if the user has too much waiting.</summary>
    public bool TryAdd(TimeSpan now, Principal principal, T item, RequestCost cost)
    {
        if (!_users.TryGetValue(principal.Name, out var user)) user = AddUser(now, principal.Name);
        if (user.Bytes > maxBytes / (_waiting.Count + 1) || _bytes > 2 * maxBytes) return false;
        if (user.IsEmpty)
        {
            user.Served = Math.Max(user.Served, _virtualTime);
            _waiting.Add(user);
        }

        (cost.IsWrite ? user.Writes : user.Reads).Enqueue(new Entry(item, cost, now));
        user.Bytes += cost.Bytes;
        _bytes += cost.Bytes;
        return true;
    }

    /// <summary>The next request that the limits allow; null if there is none.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="limits">The limits.</param>
    /// <param name="takesWrites">False while the sequencer has a backlog, where all users would wait in line.</param>
    public (T Item, double Units)? Take(TimeSpan now, RateLimits limits, bool takesWrites)
    {
        if (limits.Space > 0 && _paidUntil > now) return null;
        User? next = null;
        foreach (var user in _waiting)
        {
            if ((limits.User == 0 || user.PaidUntil <= now) && (takesWrites || user.Reads.Count > 0)
                && (next is null || user.Served < next.Served))
                next = user;
        }

        if (next is null) return null;
        var isWrite = takesWrites && next.Writes.TryPeek(out var write)
            && (!next.Reads.TryPeek(out var read) || write.At <= read.At);
        var entry = Remove(next, isWrite ? next.Writes : next.Reads);
        _virtualTime = Math.Max(_virtualTime, next.Served);
        Charge(now, next, entry.Cost.Units, limits);
        return (entry.Item, entry.Cost.Units);
    }

    /// <summary>Charges a user for work that is known only afterwards, such as the keys that a scan returns.</summary>
    public void Charge(TimeSpan now, Principal principal, double units, RateLimits limits)
    {
        if (_users.TryGetValue(principal.Name, out var user)) Charge(now, user, units, limits);
    }

    /// <summary>Removes the requests that have waited too long. A user's later writes go with the first, so that they
    /// do not overtake it.</summary>
    public void Expire(TimeSpan now, Action<T> refuse)
    {
        for (var i = _waiting.Count - 1; i >= 0; i--)
        {
            var user = _waiting[i];
            while (user.Reads.TryPeek(out var read) && now - read.At >= MaxWait) refuse(Remove(user, user.Reads).Item);
            if (!user.Writes.TryPeek(out var write) || now - write.At < MaxWait) continue;
            while (user.Writes.Count > 0) refuse(Remove(user, user.Writes).Item);
        }
    }

    private static TimeSpan Pay(TimeSpan now, TimeSpan paidUntil, double units, int limit) => limit == 0
        ? TimeSpan.MinValue
        : (paidUntil > now - Burst ? paidUntil : now - Burst) + TimeSpan.FromSeconds(units / limit);

    private void Charge(TimeSpan now, User user, double units, RateLimits limits)
    {
        user.Served += units;
        user.PaidUntil = Pay(now, user.PaidUntil, units, limits.User);
        _paidUntil = Pay(now, _paidUntil, units, limits.Space);
    }

    private Entry Remove(User user, Queue<Entry> queue)
    {
        var entry = queue.Dequeue();
        user.Bytes -= entry.Cost.Bytes;
        _bytes -= entry.Cost.Bytes;
        if (user.IsEmpty) _waiting.Remove(user);
        return entry;
    }

    private User AddUser(TimeSpan now, string name)
    {
        if (_users.Count >= MaxIdleUsers + _waiting.Count)
        {
            foreach (var (other, user) in _users)
                if (user.IsEmpty && user.PaidUntil < now - Burst) _users.Remove(other);
        }

        return _users[name] = new User();
    }
}
