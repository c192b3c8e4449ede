using RecoverKV.Actors.Protocol;
using RecoverKV.Client;

namespace RecoverKV.Actors.State;

// R10: how the state is handed over, and comes back.
public sealed partial class KeyValueState
{
    // Up to this change earlier captures have history.
    private long _captured;

    // The users and roles that earlier captures have.
    private AccessState _capturedAccess = AccessState.Empty;

    /// <summary>R10: what all of it has.</summary>
    internal StateTotals Totals => new(
        Revision, Count, Digest, Sessions.Count, Sessions.Bytes, LacksPast ? -Compacted : Compacted, _leases.Count,
        _keys.History.First, _keys.History.Last, _leases.Clock.Reading, _access.Records.Count);

    /// <summary>R10: begins to hand over what was changed since the last capture, as it is now. One at a
    /// time.</summary>
    /// <param name="movesOn">Whether keys are handed over as they are when it is their turn; only for specs.</param>
    /// <param name="losesOrder">Whether it does not tell when sessions were used; only for specs.</param>
    internal StateCapture Capture(bool movesOn = false, bool losesOrder = false)
    {
        var isAll = _keys.Changed.IsAll || Sessions.Changed.IsAll || _leases.IsAll;
        if (isAll) ForgetCapture();
        var leases = _leases.Capture();
        if (HasBug(InjectedBugs.EndedLeasesKept)) leases = leases.Where(l => l.Record is not null);
        var history = _keys.History.RowsBehind(_captured);
        _captured = _keys.History.Last;
        var capture = new StateCapture(
            Applied, Totals, isAll, history, leases, _keys.Changed, Sessions.Changed, CaptureAccess(),
            losesOrder);
        _keys.Changed.Begin(movesOn);
        Sessions.Changed.Begin(Sessions.All);
        return capture;
    }

    private StatePart? CaptureAccess()
    {
        var (before, now) = (_capturedAccess.Records, _access.Records);
        _capturedAccess = _access;
        return before == now ? null : new StatePart
        {
            EndedAccess = [.. before.Keys.Where(id => !now.ContainsKey(id))],
            Access = [.. now.Values.Where(record => before.GetValueOrDefault(record.Id) != record)],
        };
    }

    /// <summary>R10: what a capture handed over, or may yet, is of no use: the next one has all.</summary>
    internal void ForgetCapture()
    {
        _keys.Changed.Forget();
        _leases.Forget();
        Sessions.Changed.Forget();
        (_captured, _capturedAccess) = (0, AccessState.Empty);
    }

    /// <summary>R10: puts the users and roles of a checkpoint back.</summary>
    /// <exception cref="FormatException">A record is malformed.</exception>
    internal void Restore(IEnumerable<AccessRecord> records) =>
        _capturedAccess = _access = records.Aggregate(_access, (state, record) => state.With(record));

    /// <summary>R10: puts a lease of a checkpoint back, into a state that nothing was applied to; before the
    /// keys.</summary>
    internal void Restore(LeaseRecord lease) => _leases.Restore(lease);

    /// <summary>R10: puts a key of a checkpoint back; in their order is fastest.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">Its value.</param>
    /// <param name="fields">The rest.</param>
    /// <param name="digest">What it adds to the digest: <see cref="KeySpace.DigestOf(in KeyRecord)"/>.</param>
    internal void Restore(
        ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RecordFields fields, ulong digest) =>
        _keys.Restore(key, value, fields, digest);

    /// <summary>R10: puts history back, when all keys are.</summary>
    /// <param name="rows">In their order.</param>
    /// <param name="totals">What the checkpoint has.</param>
    /// <exception cref="FormatException">It is malformed, or not whole.</exception>
    internal void Restore(IEnumerable<HistoryRow> rows, StateTotals totals)
    {
        _keys.Restored();
        var isFirst = true;
        foreach (var row in rows)
        {
            if (isFirst) _keys.History.Begin(row.First);
            isFirst = false;
            _keys.Restore(row);
        }

        if (isFirst) _keys.History.Begin(totals.LastChange + 1);
        _captured = _keys.History.Last;
    }

    /// <summary>R10: all of a checkpoint is back.</summary>
    /// <exception cref="FormatException">It is not what the checkpoint should have.</exception>
    internal void Restored(Uid applied, StateTotals totals)
    {
        (Applied, Revision, Compacted) = (applied, totals.Revision, Math.Abs(totals.Compacted));
        LacksPast = totals.Compacted < 0;
        _leases.Clock.Restore(totals.LeaseClock);
        _keys.History.Compact(Compacted);
        if (totals.Differs(Totals) is { } wrong)
            throw new FormatException($"its contents do not match its header ({wrong})");
    }
}
