using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.State;

/// <summary>
/// R10: the state at one uid, handed over in small parts while it goes on changing: what changed since the capture
/// before, or all. Of one that was not written to its end nothing may be used; the next one then has all
/// (<see cref="KeyValueState.ForgetCapture"/>). Used by the state's thread only; a part may be read by any.
/// </summary>
internal sealed class StateCapture
{
    private const int PartSessions = 64;
    private readonly ChangedKeys _keys;
    private readonly ChangedSessions _sessions;
    private readonly bool _losesOrder;

    private readonly IEnumerator<(long Id, LeaseRecord? Record)> _leases;
    private readonly Queue<HistoryRow> _history;
    private StatePart? _access;
    private bool _isAtHistory;

    internal StateCapture(
        Uid uid, StateTotals totals, bool isAll, IEnumerable<HistoryRow> history,
        IEnumerable<(long, LeaseRecord?)> leases, ChangedKeys keys, ChangedSessions sessions, StatePart? access,
        bool losesOrder) =>
        (Uid, Totals, IsAll, _history, _leases, _keys, _sessions, _access, _losesOrder) =
        (uid, totals, isAll, new(history), leases.GetEnumerator(), keys, sessions, access, losesOrder);

    /// <summary>The point of the log that it shows.</summary>
    public Uid Uid { get; }

    /// <summary>What there was at that point.</summary>
    public StateTotals Totals { get; }

    /// <summary>Whether it has everything, and not only what changed: nothing of before counts then.</summary>
    public bool IsAll { get; }

    /// <summary>The next part; null at the end.</summary>
    /// <param name="records">About so many keys at most.</param>
    /// <param name="bytes">About so many bytes of them, or of history.</param>
    public StatePart? Next(int records, long bytes)
    {
        // History last: it does not change meanwhile, as keys do that wait.
        var part = NextLeases(records) ?? _keys.Next(records, bytes) ?? _sessions.Next(PartSessions)
            ?? NextAccess() ?? NextHistory(bytes);
        if (part is null) return null;
        part.HistoryFrom = Totals.FirstChange;
        if (_losesOrder)
            for (var i = 0; i < part.Sessions.Count; i++)
                part.Sessions[i] = part.Sessions[i] with { Used = part.Sessions[i].Id };
        return part;
    }

    private StatePart? NextAccess()
    {
        (var part, _access) = (_access, null);
        return part;
    }

    // Under load it is most of what changed.
    private StatePart? NextHistory(long most)
    {
        if (_isAtHistory && _history.Count == 0) return null;
        var part = new StatePart();
        _isAtHistory = true;
        for (var bytes = 0L; bytes < most && _history.TryDequeue(out var row); bytes += row.Bytes.Length)
            part.History.Add(row);
        return part;
    }

    private StatePart? NextLeases(int most)
    {
        StatePart? part = null;
        for (var i = 0; i < most && _leases.MoveNext(); i++)
        {
            part ??= new StatePart();
            // It may have been there before, and be there again.
            part.EndedLeases.Add(_leases.Current.Id);
            if (_leases.Current.Record is { } lease) part.Leases.Add(lease);
        }

        return part;
    }
}
