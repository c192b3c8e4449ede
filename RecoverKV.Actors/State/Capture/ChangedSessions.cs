namespace RecoverKV.Actors.State;

/// <summary>
/// R10: tracks the sessions changed since the last capture, and those that the current capture has yet to emit. A
/// pending session is emitted before it changes. Only the ids of evicted sessions are kept. Not thread-safe.
/// </summary>
/// <param name="maxEvicted">Tracking stops above this many evictions, and the next capture is a full one.</param>
internal sealed class ChangedSessions(int maxEvicted)
{
    private HashSet<Session> _changed = [];
    private HashSet<Session> _captured = [];
    private List<long> _ended = [];
    private StatePart? _part;

    /// <summary>Whether the next capture must have all sessions.</summary>
    public bool IsAll { get; private set; }

    /// <summary>The heap that the sets and the list take.</summary>
    public long HeldBytes => 20L * (_changed.Capacity + _captured.Capacity) + 8L * _ended.Capacity;

    /// <summary>The session is about to change, or is new.</summary>
    public void Changing(Session session)
    {
        Emit(session);
        if (IsAll || session.IsChanged) return;
        session.IsChanged = true;
        _changed.Add(session);
    }

    /// <summary>The session is about to be evicted.</summary>
    public void Ending(Session session)
    {
        Emit(session);
        if (session.IsChanged) _changed.Remove(session);
        if (IsAll) return;
        _ended.Add(session.Id);
        // This does not affect the capture in progress.
        if (_ended.Count > maxEvicted) Overflow();
    }

    /// <summary>Begins a capture.</summary>
    /// <param name="all">All open sessions.</param>
    public void Begin(IEnumerable<Session> all)
    {
        (_captured, _changed) = (IsAll ? [.. all] : _changed, []);
        foreach (var session in _captured) (session.IsCaptured, session.IsChanged) = (true, false);
        _part = new StatePart { Ended = _ended };
        _ended = [];
        IsAll = false;
    }

    /// <summary>Returns the next part, with about this many sessions; null at the end.</summary>
    public StatePart? Next(int sessions)
    {
        if (_part is not { } part) return null;
        foreach (var session in _captured)
        {
            if (part.Sessions.Count >= sessions)
            {
                _part = new StatePart();
                return part;
            }

            Emit(session);
        }

        (_part, _captured) = (null, []);
        return part;
    }

    /// <summary>Discards an unfinished or lost capture. The next one contains all sessions.</summary>
    public void Abandon()
    {
        foreach (var session in _captured) session.IsCaptured = false;
        (_part, _captured) = (null, []);
        Overflow();
    }

    private void Overflow()
    {
        foreach (var session in _changed) session.IsChanged = false;
        (IsAll, _changed, _ended) = (true, [], []);
    }

    private void Emit(Session session)
    {
        if (!session.IsCaptured) return;
        session.IsCaptured = false;
        _captured.Remove(session);
        _part!.Sessions.Add(session.Record);
    }
}
