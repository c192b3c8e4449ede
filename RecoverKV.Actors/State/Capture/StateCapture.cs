using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.State;

/// <summary>
/// R10: a snapshot of the state at one uid, emitted in small parts while the state keeps changing. It is either full or
/// contains the changes since the previous capture. A capture that was not written completely must not be used, and the
/// next one is then full (<see cref="KeyValueState.AbandonCapture"/>). Only the state's thread may use a capture, but
/// any thread may read a part.
/// </summary>
internal sealed class StateCapture
{
    private const int PartSessions = 64;
    private readonly ChangedKeys _keys;
    private readonly ChangedSessions _sessions;

    private IEnumerator<(long Id, LeaseRecord? Record)> _leases;
    private readonly Queue<HistoryRow> _history;
    private StatePart? _access;
    private bool _isAtHistory;

    internal StateCapture(
        Uid uid, StateTotals totals, bool isAll, IEnumerable<HistoryRow> history,
        IEnumerable<(long, LeaseRecord?)> leases, ChangedKeys keys, ChangedSessions sessions, StatePart? access) =>
        (Uid, Totals, IsAll, _history, _leases, _keys, _sessions, _access) =
        (uid, totals, isAll, new(history), leases.GetEnumerator(), keys, sessions, access);

    /// <summary>The log position of the snapshot.</summary>
    public Uid Uid { get; }

    /// <summary>The state's totals at that position.</summary>
    public StateTotals Totals { get; }

    /// <summary>Whether this is a full capture, which replaces all earlier ones.</summary>
    public bool IsAll { get; }

    /// <inheritdoc cref="ChangedKeys.IsOverrun"/>
    public bool IsOverrun => _keys.IsOverrun;

    /// <summary>The changes that it has yet to emit, and that only it keeps in memory.</summary>
    public long BytesFreedBy(History history) => _keys.BytesFreedBy(history) + RowBytesFreedBy(history);

    private long RowBytesFreedBy(History history) =>
        !_history.TryPeek(out var first) || !history.HasFreed(first.Last) ? 0
        : _history.TakeWhile(row => history.HasFreed(row.Last)).Sum(row => (long)row.Bytes.Length);

    /// <summary>The next part; null at the end.</summary>
    /// <param name="records">The approximate limit on the number of keys.</param>
    /// <param name="bytes">The approximate limit on the bytes of keys and values, or of key history.</param>
    public StatePart? Next(int records, long bytes)
    {
        if (IsOverrun) return null;
        // Key history comes last because it is immutable, whereas pending keys may be overwritten.
        var part = NextLeases(records) ?? _keys.Next(records, bytes) ?? _sessions.Next(PartSessions)
            ?? NextAccess() ?? NextHistory(bytes);
        if (part is null)
        {
            // The state keeps its latest capture, which must not keep the leases that have changed.
            _leases = Enumerable.Empty<(long, LeaseRecord?)>().GetEnumerator();
            return null;
        }

        part.HistoryFrom = Totals.FirstChange;
        return part;
    }

    private StatePart? NextAccess()
    {
        (var part, _access) = (_access, null);
        return part;
    }

    // Under load, key history is the largest part of a capture.
    private StatePart? NextHistory(long most)
    {
        if (_isAtHistory && _history.Count == 0) return null;
        var part = new StatePart();
        _isAtHistory = true;
        for (; part.OwnBytes < most && _history.TryDequeue(out var row); part.OwnBytes += row.Bytes.Length)
            part.History.Add(row);
        return part;
    }

    private StatePart? NextLeases(int most)
    {
        StatePart? part = null;
        for (var i = 0; i < most && _leases.MoveNext(); i++)
        {
            part ??= new StatePart();
            // The id may have been reused, so any earlier lease with it is removed first.
            part.EndedLeases.Add(_leases.Current.Id);
            if (_leases.Current.Record is { } lease) part.Leases.Add(lease);
        }

        return part;
    }
}
