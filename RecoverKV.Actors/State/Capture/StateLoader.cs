using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.State.Capture;

/// <summary>R10: builds a state from the parts of a checkpoint as they arrive, in the order of
/// <see cref="StateKind"/>. After an exception the state is unusable. Not thread-safe.</summary>
/// <param name="state">An empty state.</param>
internal sealed class StateLoader(KeyValueState state)
{
    private ReadOnlyMemory<byte> _lastKey;

    /// <summary>The approximate memory of what has been added.</summary>
    public long Bytes => state.Bytes + state.Keys.HistoryBytes + state.Sessions.HeldBytes;

    /// <exception cref="FormatException">The part is malformed.</exception>
    public void Add(StateChunk chunk)
    {
        var part = chunk.Part;
        foreach (var record in part.Keys)
        {
            Follow(record.Key, record.Key);
            Restore(record.Key.Span, record.Value.Span, record.Fields);
        }

        foreach (var row in part.Rows)
        {
            Follow(row.First, row.Last);
            for (var block = new KeyBlock(row.Records.Span); block.Next();)
                Restore(block.Key, block.Value, block.Fields);
        }

        state.Keys.Keys.Index(chunk.Totals.Keys);
        foreach (var lease in part.Leases) state.Restore(lease);
        foreach (var row in part.History) state.Restore(row);
        foreach (var session in part.Sessions) state.Sessions.Restore(session);
        state.Restore(part.Access);
    }

    /// <summary>Completes the state, and verifies its counts and its digest.</summary>
    /// <exception cref="FormatException">It is malformed, or does not match the totals.</exception>
    public KeyValueState Finish(Uid at, StateTotals totals)
    {
        state.Restore([], totals);
        state.Restored(at, totals);
        return state;
    }

    private void Follow(ReadOnlyMemory<byte> first, ReadOnlyMemory<byte> last) =>
        _lastKey = first.Span.SequenceCompareTo(_lastKey.Span) > 0
            ? last
            : throw new FormatException("its keys are not in ascending order");

    private void Restore(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RecordFields fields) =>
        state.Restore(key, value, fields, KeySpace.DigestOf(key, value, fields));
}
