namespace RecoverKV.Actors.State.Capture;

/// <summary>R10: the sessions that the current capture has yet to emit, in any order. A pending session is emitted
/// before it changes. Not thread-safe.</summary>
internal sealed class CapturedSessions
{
    private HashSet<Session> _pending = [];
    private StatePart? _part;

    public long HeldBytes => 20L * _pending.Capacity;

    /// <summary>The session is about to change, or to be evicted.</summary>
    public void Changing(Session session)
    {
        if (!session.IsCaptured) return;
        session.IsCaptured = false;
        _pending.Remove(session);
        _part!.Sessions.Add(session.Record);
    }

    public void Begin(IEnumerable<Session> all)
    {
        (_pending, _part) = ([.. all], new StatePart());
        foreach (var session in _pending) session.IsCaptured = true;
    }

    /// <summary>Returns the next part, with about this many sessions; null at the end.</summary>
    public StatePart? Next(int sessions)
    {
        if (_part is not { } part) return null;
        foreach (var session in _pending)
        {
            if (part.Sessions.Count >= sessions)
            {
                _part = new StatePart();
                return part;
            }

            Changing(session);
        }

        End();
        return part;
    }

    /// <summary>Discards the rest of the capture.</summary>
    public void End()
    {
        foreach (var session in _pending) session.IsCaptured = false;
        (_part, _pending) = (null, []);
    }
}
