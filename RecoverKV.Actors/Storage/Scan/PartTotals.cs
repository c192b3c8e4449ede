using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Storage.Scan;

/// <summary>Adds up the consecutive parts of one checkpoint. Only the totals show that a whole row is missing.
/// </summary>
internal sealed class PartTotals
{
    private long _keys, _leases, _sessions, _sessionBytes, _access, _firstChange = 1, _lastChange;
    private ulong _digest;
    private long? _lastSession;

    public StateTotals Sum => new(
        0, _keys, _digest, _sessions, _sessionBytes, 0, _leases, _firstChange, _lastChange, Access: _access);

    /// <exception cref="FormatException">The key history lacks changes.</exception>
    public void Add(StatePart part)
    {
        (_keys, _leases, _access) = (_keys + part.KeyCount, _leases + part.Leases.Count, _access + part.Access.Count);
        foreach (var row in part.Rows)
        {
            for (var block = new KeyBlock(row.Records.Span); block.Next();)
                _digest += KeySpace.DigestOf(block.Key, block.Value, block.Fields);
        }

        foreach (var key in part.Keys) _digest += KeySpace.DigestOf(key);
        foreach (var lease in part.Leases) _digest += LeaseTable.DigestOf(lease);
        foreach (var record in part.Access) _digest += record.Digest;
        foreach (var row in part.History)
        {
            if (_lastChange == 0) _firstChange = row.First;
            else if (row.First != _lastChange + 1)
                throw new FormatException($"the key history is missing changes after change {_lastChange}");
            _lastChange = row.Last;
        }

        foreach (var session in part.Sessions)
        {
            // A large session continues in the next part.
            if (session.Id != _lastSession) _sessions++;
            _lastSession = session.Id;
            foreach (var answer in session.Answers) _sessionBytes += SessionTable.Size(answer);
        }
    }
}
