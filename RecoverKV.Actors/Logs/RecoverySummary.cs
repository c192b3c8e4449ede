namespace RecoverKV.Actors.Logs;

/// <summary>Adds up the recoveries of a node's additional key spaces, so that a thousand of them take one line of the
/// log. Thread-safe.</summary>
/// <param name="node">The node's id.</param>
/// <param name="log">Receives the lines.</param>
internal sealed class RecoverySummary(string node, Action<LoggedEvent> log)
{
    private const int MaxNames = 3;

    // A space without a quorum must not keep the others out of the log.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private readonly SortedSet<string> _spaces = new(StringComparer.Ordinal), _peers = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _pending = new(StringComparer.Ordinal);
    private long _checkpoints, _events, _gaps, _uids;
    private TimeSpan? _dueAt;
    private bool _hasNews;

    /// <summary>A number with its noun, such as "1 gap" or "2 gaps".</summary>
    public static string Count(long count, string noun) =>
        FormattableString.Invariant($"{count} {noun}{(count == 1 ? "" : "s")}");

    /// <summary>Where the replica of a space reports.</summary>
    public Space For(string space) => new(this, space);

    /// <summary>Logs the sum once all spaces are in sync, and their progress if that takes long.</summary>
    /// <param name="now">A monotonic clock.</param>
    /// <param name="areAllLoaded">Whether no replica is still to be started.</param>
    public void Tick(TimeSpan now, Func<bool> areAllLoaded)
    {
        lock (_lock)
        {
            if (!_hasNews) return;
            _dueAt ??= now + Patience;
            if (now < _dueAt && (_pending.Count > 0 || !areAllLoaded())) return;
            log(Describe());
            (_hasNews, _dueAt) = (false, null);
            if (_pending.Count > 0 || !areAllLoaded()) return;
            (_checkpoints, _events, _gaps, _uids) = (0, 0, 0, 0);
            _spaces.Clear();
            _peers.Clear();
        }
    }

    private LoggedEvent Describe()
    {
        var done = _spaces.Count - _pending.Count;
        var gaps = _gaps == 0 ? "no gaps"
            : $"{Count(_gaps, "gap")} of {Count(_uids, "uid")} from {string.Join(" and ", _peers)}";
        var state = _pending.Count == 0 ? $"{Count(done, "key space")} in sync{Names(_spaces)}"
            : $"{Count(done, "key space")} in sync, and {_pending.Count} still recovering{Names(_pending)}";
        var message = $"{node} has {state}: it loaded {Count(_checkpoints, "checkpoint")}, replayed "
            + $"{Count(_events, "event")} from SQLite, and filled {gaps}";
        return new LoggedEvent(
            LogEvents.SpacesRecovered, message, ("spaces", done), ("recovering", _pending.Count), ("events", _events),
            ("gaps", _gaps))
        {
            IsAnnounced = true,
        };
    }

    private static string Names(SortedSet<string> spaces) => spaces.Count == 0 ? ""
        : $" ({string.Join(", ", spaces.Take(MaxNames))}{(spaces.Count > MaxNames ? ", ..." : "")})";

    private void Begin(string space)
    {
        _spaces.Add(space);
        _pending.Add(space);
        _hasNews = true;
    }

    /// <summary>The part of one key space.</summary>
    public sealed class Space(RecoverySummary all, string name)
    {
        /// <summary>Its replica has read its disk. A new, empty one has nothing to recover.</summary>
        public void Replayed(bool hasCheckpoint, long events)
        {
            if (!hasCheckpoint && events == 0) return;
            lock (all._lock)
            {
                all.Begin(name);
                (all._checkpoints, all._events) = (all._checkpoints + (hasCheckpoint ? 1 : 0), all._events + events);
            }
        }

        /// <summary>Peers have filled a gap.</summary>
        public void Filled(long uids, string[] peers)
        {
            lock (all._lock)
            {
                all.Begin(name);
                (all._gaps, all._uids) = (all._gaps + 1, all._uids + uids);
                all._peers.UnionWith(peers);
            }
        }

        /// <summary>Its replica is in sync.</summary>
        public void End()
        {
            lock (all._lock) all._hasNews |= all._pending.Remove(name);
        }

        /// <summary>Its replica has stopped. An unfinished recovery no longer counts.</summary>
        public void Stopped()
        {
            lock (all._lock)
            {
                if (all._pending.Remove(name)) all._spaces.Remove(name);
            }
        }
    }
}
