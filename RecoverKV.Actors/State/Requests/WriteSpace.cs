using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>By how many bytes a write can grow the state at most.</summary>
internal static class WriteSpace
{
    /// <summary>The bound for a request; 0 if it adds nothing.</summary>
    /// <param name="request">The request.</param>
    /// <param name="storedLength">The length of a key's current value. A put that keeps the value is small, but it adds
    /// a copy of the value to the key history.</param>
    public static long Of(WriteRequest request, Func<Key, int> storedLength)
    {
        long space = 0;
        foreach (var operation in request.Operations)
        {
            if (operation.Kind == OperationKind.Put)
                space += KeyTable.MaxBytes(operation.Key, operation.Value.Length);
            else if (operation.Kind == OperationKind.Increment)
                space += KeyTable.MaxBytes(operation.Key, Counter.MaxBytes);
        }

        return space + request.Command switch
        {
            GrantLease => LeaseTable.BytesOfLease,
            Transaction transaction => Of(transaction, storedLength),
            _ => 0,
        };
    }

    /// <summary>The bound if it does not depend on the stored data; otherwise null.</summary>
    public static long? OfRequestAlone(WriteRequest request) =>
        request.Command is Transaction transaction && KeepsValue(transaction) ? null : Of(request, static _ => 0);

    private static long Of(Transaction transaction, Func<Key, int> storedLength) =>
        Math.Max(Of(transaction.Then, storedLength), Of(transaction.Else, storedLength));

    private static long Of(IEnumerable<TransactionOperation> operations, Func<Key, int> storedLength) =>
        operations.Sum(operation => operation switch
        {
            TransactionOperation.Put put =>
                KeyTable.MaxBytes(put.Key, put.KeepValue ? storedLength(put.Key) : put.Value.Length)
                + (put.TimeToLive > 0 ? LeaseTable.BytesOfLease : 0),
            TransactionOperation.Nested nested => Of(nested.Transaction, storedLength),
            _ => 0,
        });

    private static bool KeepsValue(Transaction transaction) => transaction.Then.Concat(transaction.Else).Any(
        operation => operation is TransactionOperation.Put { KeepValue: true }
            || (operation is TransactionOperation.Nested nested && KeepsValue(nested.Transaction)));
}
