using RecoverKV.Actors.State;
using RecoverKV.Client;

namespace RecoverKV.Simulation.Cluster;

/// <summary>The records of a state as a disk has them (R10).</summary>
internal sealed class StateRecords
{
    public Dictionary<Key, KeyRecord> Keys { get; private init; } = [];

    public Dictionary<long, LeaseRecord> Leases { get; private init; } = [];

    /// <summary>By the number of their first change.</summary>
    public SortedDictionary<long, HistoryRow> History { get; private init; } = [];

    public Dictionary<long, SessionRecord> Sessions { get; private init; } = [];

    public SortedDictionary<long, AccessRecord> Access { get; private init; } = [];

    public StateRecords Copy() => new()
    {
        Keys = new(Keys),
        Leases = new(Leases),
        History = new(History),
        Sessions = new(Sessions),
        Access = new(Access),
    };

    /// <summary>Writes what has changed.</summary>
    public void Take(StatePart part)
    {
        foreach (var key in part.Deleted) Keys.Remove(key);
        foreach (var record in part.Keys) Keys[new Key(record.Key)] = record;
        foreach (var lease in part.EndedLeases) Leases.Remove(lease);
        foreach (var lease in part.Leases) Leases[lease.Id] = lease;
        foreach (var row in History.Values.Where(r => r.Last < part.HistoryFrom).ToList()) History.Remove(row.First);
        foreach (var row in part.History) History[row.First] = row;
        foreach (var session in part.Ended) Sessions.Remove(session);
        foreach (var session in part.Sessions) Sessions[session.Id] = session;
        foreach (var id in part.EndedAccess) Access.Remove(id);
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
