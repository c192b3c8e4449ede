using RecoverKV.Actors.Protocol;
using RecoverKV.Client;

namespace RecoverKV.Actors.State;

// R10: capturing the state for a checkpoint, and restoring it.
internal sealed partial class KeyValueState
{
    private StateCapture? _capture;

    /// <summary>R10: the compacted key history that stays in memory until the latest capture has emitted it.</summary>
    internal long CapturedBytes => _capture?.BytesFreedBy(History) ?? 0;

    /// <summary>R10: the counts and the digest of the current state.</summary>
    internal StateTotals Totals => new(
        Revision, Count, Digest, Sessions.Count, Sessions.Bytes, LacksHistory ? -Compacted : Compacted, _leases.Count,
        _keys.History.First, _keys.History.Last, _leases.Clock.Reading, _access.Records.Count);

    /// <summary>R10: begins a capture, which ends any other.</summary>
    internal StateCapture Capture()
    {
        _keys.Captured.Begin();
        Sessions.Captured.Begin(Sessions.All);
        return _capture = new StateCapture(
            Applied, Totals, History.RowsAfter(History.First - 1), _leases.Capture(), _keys.Captured,
            Sessions.Captured, _access);
    }

    /// <summary>R10: discards the rest of the latest capture.</summary>
    internal void AbandonCapture()
    {
        _keys.Captured.End();
        _leases.Abandon();
        Sessions.Captured.End();
        _capture = null;
    }

    /// <summary>R10: restores the users and roles from a checkpoint.</summary>
    /// <exception cref="FormatException">A record is malformed.</exception>
    internal void Restore(IEnumerable<AccessRecord> records) =>
        _access = records.Aggregate(_access, (state, record) => state.With(record));

    /// <summary>R16: gives an offline state the users and roles of a later point of its log.</summary>
    internal void TakeLater(AccessState users) => _access = users.After(Applied);

    /// <summary>R10: restores a lease into a new state.</summary>
    /// <exception cref="FormatException">It has been restored already.</exception>
    internal void Restore(LeaseRecord lease)
    {
        if (_leases.Find(lease.Id) is not null) throw new FormatException($"it has lease {lease.Id} twice");
        _leases.Restore(lease);
    }

    /// <summary>R10: restores a key from a checkpoint. Ascending key order is fastest.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">Its value.</param>
    /// <param name="fields">Its metadata.</param>
    /// <param name="digest">What it adds to the digest: <see cref="KeySpace.DigestOf(in KeyRecord)"/>.</param>
    internal void Restore(
        ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RecordFields fields, ulong digest) =>
        _keys.Restore(key, value, fields, digest);

    /// <summary>R10: restores the key history, after all keys and leases.</summary>
    /// <param name="rows">The rows, in order.</param>
    /// <param name="totals">The checkpoint's totals.</param>
    /// <exception cref="FormatException">The history is malformed or incomplete.</exception>
    internal void Restore(IEnumerable<HistoryRow> rows, StateTotals totals)
    {
        _keys.Restored();
        foreach (var row in rows) Restore(row);
        if (_keys.History.Last == 0) _keys.History.Begin(totals.LastChange + 1);
    }

    /// <summary>R10: restores one row of the key history ahead of the rest, after all keys and leases.</summary>
    /// <exception cref="FormatException">It is malformed, or does not follow the one before.</exception>
    internal void Restore(HistoryRow row)
    {
        if (_keys.History.Last == 0)
        {
            _keys.Restored();
            _keys.History.Begin(row.First);
        }

        _keys.Restore(row);
    }

    /// <summary>R10: completes the restore and verifies it.</summary>
    /// <exception cref="FormatException">The state does not match the checkpoint's totals.</exception>
    internal void Restored(Uid applied, StateTotals totals)
    {
        if (totals.Compacted == long.MinValue) throw new FormatException("its compacted revision is out of range");
        (Applied, Revision, Compacted) = (applied, totals.Revision, Math.Abs(totals.Compacted));
        LacksHistory = totals.Compacted < 0;
        Sessions.Restored();
        _leases.Clock.Restore(totals.LeaseClock);
        _keys.History.Compact(Compacted);
        if (totals.Differs(Totals) is { } wrong)
            throw new FormatException($"its contents do not match its header ({wrong})");
    }
}
