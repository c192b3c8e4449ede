using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State.Sessions;

/// <summary>
/// R9: finds the session with the oldest response of some kind. The queue is filled only when it is empty and needed,
/// so writes cost nothing while memory suffices. Not thread-safe.
/// </summary>
/// <param name="sessions">All sessions, by id.</param>
/// <param name="oldestOf">A session's oldest response of that kind; null if it has none.</param>
internal sealed class OldestAnswers(Dictionary<long, Session> sessions, Func<Session, WriteAnswer?> oldestOf)
{
    // Session ids, by the uid of the response that was their oldest when they were queued.
    private PriorityQueue<long, long> _queue = new();

    // Sessions that are not queued have no response up to this uid.
    private long _horizon;

    /// <summary>The heap that the queue takes.</summary>
    public long HeldBytes => 16L * _queue.Capacity;

    /// <summary>The session with the oldest response. One must exist.</summary>
    public Session Find()
    {
        while (true)
        {
            if (_queue.Count == 0) Fill();
            var session = sessions.GetValueOrDefault(_queue.Peek());
            var oldest = session is null ? null : oldestOf(session);
            if (_queue.TryPeek(out _, out var uid) && oldest?.Uid == uid) return session!;
            var id = _queue.Dequeue();
            if (oldest?.Uid <= _horizon) _queue.Enqueue(id, oldest.Uid);
        }
    }

    /// <summary>Notes a session from a checkpoint, whose responses can have any age.</summary>
    public void Restoring(Session session)
    {
        _horizon = long.MaxValue;
        if (oldestOf(session) is { } oldest) _queue.Enqueue(session.Id, oldest.Uid);
    }

    /// <summary>All sessions of the checkpoint are restored.</summary>
    public void Restored() => (_queue, _horizon) = (new(), 0);

    private void Fill()
    {
        _queue = new();
        foreach (var session in sessions.Values)
        {
            _horizon = Math.Max(_horizon, session.Used);
            if (oldestOf(session) is { } oldest) _queue.Enqueue(session.Id, oldest.Uid);
        }
    }
}
