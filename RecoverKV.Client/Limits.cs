using RecoverKV.Client.Contracts;

namespace RecoverKV.Client;

/// <summary>Refuses what the nodes would refuse, before it travels.</summary>
internal static class Limits
{
    /// <summary>The most bytes of keys and values in one message to the nodes.</summary>
    internal static int MessageBytes(ClusterView view) =>
        Math.Min(view.FrameBytes, ClientLimits.FrameBytesMost) - ClientLimits.FrameOverhead;

    internal static InvalidRequestException? Broken(
        WriteOperation[] operations, ClusterView view, out int bytes)
    {
        // The numbers and lengths around keys and values have their room too.
        long total = 64;
        bytes = 0;
        if (operations.Length is 0 or > ClientLimits.Operations)
            return new($"The write has {operations.Length} operations; expected 1 to {ClientLimits.Operations}.");
        for (var i = 0; i < operations.Length; i++)
        {
            var operation = operations[i];
            if (Broken(operation.Key, view) is { } broken) return broken;
            if (operation.Kind is < OperationKind.Put or > OperationKind.Increment)
                return new($"Invalid operation kind for a key: {operation.Kind}.");
            if (operation.Kind is OperationKind.Delete or OperationKind.Check && !operation.Value.IsEmpty)
                return new($"A {operation.Kind} operation must not have a value.");
            if (Broken(operation.Value, view) is { } tooLong) return tooLong;
            if (operation.ExpectedUid < 0)
                return new($"Invalid uid {operation.ExpectedUid}; expected a positive uid, or 0 for an absent key.");
            total += operation.Key.Length + operation.Value.Length + 32;
        }

        if (TooLong(total, view) is { } beyond) return beyond;
        bytes = (int)total;
        return null;
    }

    /// <summary>Of a write as a whole.</summary>
    internal static InvalidRequestException? TooLong(long bytes, ClusterView view)
    {
        var most = Math.Min(view.MaxWriteBytes, MessageBytes(view));
        return bytes > most ? new($"The write has {bytes} bytes; at most {most} are allowed in total.") : null;
    }

    internal static InvalidRequestException? Broken(
        IReadOnlyList<Key> keys, ReadConsistency consistency, ClusterView view)
    {
        if (consistency is < ReadConsistency.Linearizable or > ReadConsistency.Available)
            return new($"Invalid consistency level: {consistency}.");
        if (keys.Count > ClientLimits.KeysOfRead)
            return new($"The read has {keys.Count} keys; at most {ClientLimits.KeysOfRead} are allowed.");
        long total = 16;
        for (var i = 0; i < keys.Count; i++)
        {
            if (Broken(keys[i], view) is { } broken) return broken;
            total += keys[i].Length + 8;
        }

        var most = MessageBytes(view);
        return total > most
            ? new($"The keys of the read have {total} bytes; at most {most} are allowed in total.")
            : null;
    }

    internal static InvalidRequestException? Broken(Key key, ClusterView view)
    {
        if (key.Length == 0) return new("The key is empty.");
        return key.Length > view.MaxKeyBytes
            ? new($"The key has {key.Length} bytes; at most {view.MaxKeyBytes} are allowed.")
            : null;
    }

    internal static InvalidRequestException? Broken(ReadOnlyMemory<byte> value, ClusterView view) =>
        value.Length > view.MaxValueBytes
            ? new($"The value has {value.Length} bytes; at most {view.MaxValueBytes} are allowed.")
            : null;

    internal static InvalidRequestException? Broken(KeyRange range, ClusterView view)
    {
        if (range.Single is { Length: > 0 } single) return Broken(single, view);
        // The next one behind the longest key has a byte more.
        if (Math.Max(range.From.Length, range.To?.Length ?? 0) - 1 > view.MaxKeyBytes)
            return new($"A bound of the range has more than {view.MaxKeyBytes} bytes.");
        return range.To is { } to && to.Span.SequenceCompareTo(range.From.Span) < 0
            ? new("The end of the range is before its start.")
            : null;
    }

    internal static InvalidRequestException? Broken(RangeQuery query, ClusterView view)
    {
        if (query.SortBy is < SortTarget.Key or > SortTarget.Value) return new($"Invalid sort target: {query.SortBy}.");
        if (query.Limit < 0) return new($"Invalid limit {query.Limit}; expected a positive number, or 0 for no limit.");
        return query.Revision < 0 ? NoRevision(query.Revision) : Broken(query.Range, view);
    }

    internal static InvalidRequestException NoRevision(long revision) =>
        new($"Invalid revision {revision}; revisions start at 1.");
}
