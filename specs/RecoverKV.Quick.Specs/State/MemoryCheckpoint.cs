using RecoverKV.Actors.State;
using RecoverKV.Client;

namespace RecoverKV.Specs.State;

/// <summary>R10: a checkpoint that is taken from one uid to the next in memory, as its file is.</summary>
internal sealed class MemoryCheckpoint
{
    private readonly SortedDictionary<Key, KeyRecord> _keys = [];
    private readonly SortedDictionary<long, LeaseRecord> _leases = [];
    private readonly SortedDictionary<long, HistoryRow> _history = [];
    private readonly Dictionary<long, SessionRecord> _sessions = [];
    private readonly SortedDictionary<long, AccessRecord> _access = [];

    /// <summary>Takes all parts of a capture that are still to come.</summary>
    public void Save(StateCapture capture)
    {
        var parts = new List<StatePart>();
        while (capture.Next(3, 1000) is { } part) parts.Add(part);
        Save(capture, parts);
    }

    public void Save(StateCapture capture, List<StatePart> parts)
    {
        if (capture.IsAll)
        {
            _keys.Clear();
            _leases.Clear();
            _history.Clear();
            _sessions.Clear();
            _access.Clear();
        }

        foreach (var part in parts)
        {
            foreach (var key in part.Deleted) _keys.Remove(key);
            foreach (var record in part.Keys) _keys[new Key(record.Key)] = record;
            foreach (var id in part.EndedLeases) _leases.Remove(id);
            foreach (var lease in part.Leases) _leases[lease.Id] = lease;
            foreach (var row in _history.Values.Where(r => r.Last < part.HistoryFrom).ToList())
                _history.Remove(row.First);
            foreach (var row in part.History) _history[row.First] = row;
            foreach (var id in part.Ended) _sessions.Remove(id);
            foreach (var session in part.Sessions) _sessions[session.Id] = session;
            foreach (var id in part.EndedAccess) _access.Remove(id);
            foreach (var record in part.Access) _access[record.Id] = record;
        }
    }

    /// <summary>The state of the last capture that was saved.</summary>
    public KeyValueState Restore(StateCapture capture, KeyValueState state)
    {
        foreach (var lease in _leases.Values) state.Restore(lease);
        foreach (var r in _keys.Values) state.Restore(r.Key.Span, r.Value.Span, r.Fields, KeySpace.DigestOf(r));
        state.Restore(_history.Values, capture.Totals);
        foreach (var session in _sessions.Values) state.Sessions.Restore(session);
        state.Restore(_access.Values);
        state.Restored(capture.Uid, capture.Totals);
        return state;
    }
}
