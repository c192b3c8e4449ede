using Google.Protobuf;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Etcd;

/// <summary>
/// Translates native results into etcd's messages. Keys and values are immutable, and are not copied.
/// </summary>
internal static class Responses
{
    public static ByteString Bytes(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);

    public static Api.KeyValue KeyValue(KeyValue item) => new()
    {
        Key = Bytes(item.Key.Bytes),
        Value = Bytes(item.Value),
        CreateRevision = item.CreateRevision,
        ModRevision = item.ModRevision,
        Version = item.Version,
        Lease = item.Lease,
    };

    public static Api.RangeResponse Range(Api.ResponseHeader header, OperationOutcome outcome) =>
        new() { Header = header, Kvs = { outcome.Items.Select(KeyValue) }, Count = outcome.Count, More = outcome.More };

    public static Api.PutResponse Put(Api.ResponseHeader header, OperationOutcome outcome) =>
        new() { Header = header, PrevKv = outcome.Items is [var previous] ? KeyValue(previous) : null };

    public static Api.DeleteRangeResponse Delete(Api.ResponseHeader header, OperationOutcome outcome) =>
        new() { Header = header, Deleted = outcome.Count, PrevKvs = { outcome.Items.Select(KeyValue) } };

    /// <summary>As in etcd, the header of each operation has only the revision, which is the previous one until the
    /// first change. The header of a nested transaction is empty.</summary>
    public static Api.TxnResponse Txn(Api.ResponseHeader header, Transaction transaction, TransactionOutcome outcome)
    {
        var (inner, changed) = (new Api.ResponseHeader { Revision = header.Revision }, false);
        return Nested(header, transaction, outcome);

        Api.TxnResponse Nested(Api.ResponseHeader own, Transaction asked, TransactionOutcome done) => new()
        {
            Header = own,
            Succeeded = done.Succeeded,
            Responses = { (done.Succeeded ? asked.Then : asked.Else).Zip(done.Outcomes, Operation) },
        };

        Api.ResponseOp Operation(TransactionOperation operation, OperationOutcome its)
        {
            if (!changed && (operation is TransactionOperation.Put
                || (operation is TransactionOperation.Delete && its.Count > 0)))
            {
                // The responses so far share this header.
                inner.Revision--;
                (inner, changed) = (new Api.ResponseHeader { Revision = header.Revision }, true);
            }

            return operation switch
            {
                TransactionOperation.Put => new() { ResponsePut = Put(inner, its) },
                TransactionOperation.Delete => new() { ResponseDeleteRange = Delete(inner, its) },
                TransactionOperation.Nested nested =>
                    new() { ResponseTxn = Nested(new(), nested.Transaction, its.Transaction!) },
                _ => new() { ResponseRange = Range(inner, its) },
            };
        }
    }
}
