using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State.Capture;

namespace RecoverKV.Actors.State;

/// <summary>
/// R10: a snapshot of the whole state at one uid, emitted in small parts while the state keeps changing. Each kind of
/// record comes in consecutive parts, and all but the leases and sessions come in order. Only the state's thread may
/// use a capture, but any thread may read a part.
/// </summary>
internal sealed class StateCapture
{
    private const int PartSessions = 64;
    private readonly CapturedKeys _keys;
    private readonly CapturedSessions _sessions;
    private readonly IEnumerator<LeaseRecord> _leases;
    private readonly Queue<HistoryRow> _history;
    private AccessState? _access;

    internal StateCapture(
        Uid uid, StateTotals totals, IEnumerable<HistoryRow> history, IEnumerable<LeaseRecord> leases,
        CapturedKeys keys, CapturedSessions sessions, AccessState access) =>
        (Uid, Totals, _history, _leases, _keys, _sessions, _access) =
        (uid, totals, new(history), leases.GetEnumerator(), keys, sessions, access);

    /// <summary>The log position of the snapshot.</summary>
    public Uid Uid { get; }

    /// <summary>The state's totals at that position.</summary>
    public StateTotals Totals { get; }

    /// <inheritdoc cref="CapturedKeys.IsOverrun"/>
    public bool IsOverrun => _keys.IsOverrun;

    /// <inheritdoc cref="CapturedKeys.IsPressed"/>
    public bool IsPressed => _keys.IsPressed;

    /// <summary>The changes that it has yet to emit, and that only it keeps in memory.</summary>
    public long BytesFreedBy(History history) =>
        !_history.TryPeek(out var first) || !history.HasFreed(first.Last) ? 0
        : _history.TakeWhile(row => history.HasFreed(row.Last)).Sum(row => (long)row.Bytes.Length);

    /// <summary>The next part; null at the end.</summary>
    /// <param name="records">The approximate limit on the number of keys.</param>
    /// <param name="bytes">The approximate limit on the bytes of keys and values, or of key history.</param>
    public StatePart? Next(int records, long bytes) => IsOverrun
        ? null
        // Key history comes last because it is immutable, whereas pending keys may be overwritten.
        : NextLeases(records) ?? _keys.Next(records, bytes) ?? _sessions.Next(PartSessions) ?? NextAccess()
            ?? NextHistory(bytes);

    private StatePart? NextAccess()
    {
        (var access, _access) = (_access, null);
        return access is null ? null : new StatePart { Access = [.. access.Records.Values] };
    }

    private StatePart? NextHistory(long bytes)
    {
        StatePart? part = null;
        for (; bytes > 0 && _history.TryDequeue(out var row); bytes -= row.Bytes.Length)
            (part ??= new StatePart()).History.Add(row);
        return part;
    }

    private StatePart? NextLeases(int most)
    {
        StatePart? part = null;
        for (var i = 0; i < most && _leases.MoveNext(); i++) (part ??= new StatePart()).Leases.Add(_leases.Current);
        return part;
    }
}
