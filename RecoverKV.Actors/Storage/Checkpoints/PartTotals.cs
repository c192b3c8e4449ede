using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Storage.Checkpoints;

/// <summary>Adds up the records of one state, because only the totals show that a whole part is missing. It throws
/// <see cref="FormatException"/> unless the records of each kind ascend.</summary>
internal sealed class PartTotals
{
    private long _keys, _leases, _sessions, _sessionBytes, _access, _firstChange = 1, _lastChange;
    private ulong _digest;
    private long? _lastLease, _lastSession, _lastAccess;

    /// <summary>The revisions and the lease clock are left at 0.</summary>
    public StateTotals Sum => new(
        0, _keys, _digest, _sessions, _sessionBytes, 0, _leases, _firstChange, _lastChange, Access: _access);

    public byte[] LastKey { get; private set; } = [];

    /// <summary>Adds a part whose keys are in rows.</summary>
    public void Add(StatePart part)
    {
        foreach (var row in part.Rows) AddKeys(row.Records.Span);
        foreach (var lease in part.Leases) Add(lease);
        foreach (var row in part.History) Add(row);
        foreach (var session in part.Sessions) Add(session);
        foreach (var record in part.Access) Add(record);
    }

    public void AddKeys(ReadOnlySpan<byte> records, KeyAction? eachKey = null)
    {
        ReadOnlySpan<byte> last = LastKey;
        for (var block = new KeyBlock(records); block.Next(); _keys++, last = block.Key)
        {
            if (block.Key.SequenceCompareTo(last) <= 0) throw OutOfOrder("keys");
            var fields = block.Fields;
            _digest += KeySpace.DigestOf(block.Key, block.Value, fields);
            eachKey?.Invoke(block.Key, block.Value, fields);
        }

        LastKey = last.ToArray();
    }

    public void Add(LeaseRecord lease)
    {
        if (lease.Id <= _lastLease) throw OutOfOrder("leases");
        (_lastLease, _leases, _digest) = (lease.Id, _leases + 1, _digest + LeaseTable.DigestOf(lease));
    }

    public void Add(HistoryRow row)
    {
        if (_lastChange == 0) _firstChange = row.First;
        else if (row.First != _lastChange + 1)
            throw new FormatException($"the key history is missing changes after change {_lastChange}");
        _lastChange = row.Last;
    }

    /// <summary>Adds a session, or more responses of the last one.</summary>
    public void Add(SessionRecord session)
    {
        if (session.Id < _lastSession) throw OutOfOrder("sessions");
        if (session.Id != _lastSession) _sessions++;
        (_lastSession, _sessionBytes) = (session.Id, _sessionBytes + session.Bytes);
    }

    public void Add(AccessRecord record)
    {
        if (record.Id <= _lastAccess) throw OutOfOrder("users and roles");
        (_lastAccess, _access, _digest) = (record.Id, _access + 1, _digest + record.Digest);
    }

    private static FormatException OutOfOrder(string what) => new($"its {what} are not in ascending order");
}
