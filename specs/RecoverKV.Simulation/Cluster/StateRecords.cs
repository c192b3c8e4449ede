using RecoverKV.Actors.State;
using RecoverKV.Client;

namespace RecoverKV.Simulation.Cluster;

/// <summary>The records of a state as a disk has them (R10).</summary>
internal sealed class StateRecords
{
    private Key? _lastCaptured;

    public Dictionary<Key, KeyRecord> Keys { get; } = [];

    public Dictionary<long, LeaseRecord> Leases { get; } = [];

    /// <summary>By the number of their first change.</summary>
    public SortedDictionary<long, HistoryRow> History { get; } = [];

    public Dictionary<long, SessionRecord> Sessions { get; } = [];

    public SortedDictionary<long, AccessRecord> Access { get; } = [];

    /// <summary>Adds the next part of a capture, whose keys must ascend.</summary>
    public void TakeCaptured(StatePart part)
    {
        foreach (var key in part.AllKeys.Select(record => new Key(record.Key)))
        {
            if (_lastCaptured is { } last && key.CompareTo(last) <= 0)
                throw new ViolationException("The keys of a capture ascend", $"{key} follows {last}");
            _lastCaptured = key;
        }

        Take(part);
    }

    public void Take(StatePart part)
    {
        foreach (var record in part.AllKeys) Keys[new Key(record.Key)] = record;
        foreach (var lease in part.Leases) Leases[lease.Id] = lease;
        foreach (var row in part.History) History[row.First] = row;
        foreach (var session in part.Sessions) Sessions[session.Id] = session;
        foreach (var record in part.Access) Access[record.Id] = record;
    }

    /// <summary>Puts them into an empty state.</summary>
    public void RestoreTo(KeyValueState state, StateTotals totals)
    {
        foreach (var lease in Leases.Values) state.Restore(lease);
        foreach (var record in Keys.Values.OrderBy(r => new Key(r.Key)))
            state.Restore(record.Key.Span, record.Value.Span, record.Fields, KeySpace.DigestOf(record));
        state.Restore(History.Values, totals);
        foreach (var session in Sessions.Values) state.Sessions.Restore(session);
        state.Restore(Access.Values);
    }
}
