using RecoverKV.Client.Contracts;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client;

// Writes without a returnPrevious argument. Their callers expect WriteResult.Previous to be filled and may never look
// at PreviousOmitted. Nodes keep only 4 KiB of previous versions for the response to a retried write, so the client
// reads larger ones from the key history.
public sealed partial class RecoverKvClient
{
    private Task<WriteResult> WriteWithPreviousAsync(WriteOperation[] operations, CancellationToken cancellation)
    {
        var deadline = Deadline;
        return WriteAllAsync(
            operations, returnPrevious: true, cancellation,
            result => FillPreviousAsync(result, operations, deadline, cancellation));
    }

    private async Task<WriteResult> FillPreviousAsync(
        WriteResult result, WriteOperation[] operations, long deadline, CancellationToken cancellation)
    {
        if (RevisionBefore(result, operations) is not (> 0 and var revision)) return result;
        return await ReadHistoryAsync(operations, revision, deadline, cancellation).ConfigureAwait(false) is { } found
            ? result with { Previous = found, PreviousOmitted = false }
            : result;
    }

    /// <summary>The revision that a write with omitted previous versions saw, or null if that cannot be told.</summary>
    private static long? RevisionBefore(WriteResult result, WriteOperation[] operations)
    {
        if (!result.Applied || operations.All(o => o.Kind == OperationKind.Check)) return result.Revision;
        // A deletion creates a revision only if its key existed. That is certain only if it is the one operation: the
        // previous version of a single absent key is never omitted.
        return operations.Length == 1 || operations.Any(o => o.Kind is OperationKind.Put or OperationKind.Increment)
            ? result.Revision - 1
            : null;
    }

    /// <summary>The versions of the keys at a revision, or null if they cannot be read by the deadline or are together
    /// larger than one message.</summary>
    private async Task<Contracts.Version?[]?> ReadHistoryAsync(
        WriteOperation[] operations, long revision, long deadline, CancellationToken cancellation)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        using var timer = Loop.CancelAfter(end, TimeSpan.FromMilliseconds(Math.Max(0, deadline - _clock())));
        var versions = new Contracts.Version?[operations.Length];
        var bytesLeft = Limits.MessageBytes(View);
        try
        {
            for (var i = 0; i < versions.Length; i++)
            {
                var query = new RangeQuery { Range = KeyRange.Only(operations[i].Key), Revision = revision };
                var found = await RangeAsync(query, cancellationToken: end.Token).ConfigureAwait(false);
                if (found.Items is not [var item]) continue;
                bytesLeft -= item.Value.Length;
                if (bytesLeft < 0) return null;
                versions[i] = new(item.Value, item.Uid);
            }

            return versions;
        }
        catch (Exception e) when (e is RecoverKvException or OperationCanceledException or ObjectDisposedException)
        {
            // The write is committed, so the call must not fail.
            return null;
        }
    }
}
