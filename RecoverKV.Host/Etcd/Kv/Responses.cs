using Google.Protobuf;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Host.Etcd;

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

    public static Api.Event Event(WatchChange change) => new()
    {
        Type = change.Item.Version == 0 ? Api.Event.Types.EventType.Delete : Api.Event.Types.EventType.Put,
        Kv = KeyValue(change.Item),
        PrevKv = change.Previous is { } previous ? KeyValue(previous) : null,
    };

    public static Api.RangeResponse Range(Api.ResponseHeader header, OperationOutcome outcome) =>
        new() { Header = header, Kvs = { outcome.Items.Select(KeyValue) }, Count = outcome.Count, More = outcome.More };

    public static Api.PutResponse Put(Api.ResponseHeader header, OperationOutcome outcome) =>
        new() { Header = header, PrevKv = outcome.Items is [var previous] ? KeyValue(previous) : null };

    public static Api.DeleteRangeResponse Delete(Api.ResponseHeader header, OperationOutcome outcome) =>
        new() { Header = header, Deleted = outcome.Count, PrevKvs = { outcome.Items.Select(KeyValue) } };

    public static Api.TxnResponse Txn(Api.ResponseHeader header, Transaction transaction, TransactionOutcome outcome)
    {
        // As in etcd, the responses inside have a header with only the revision.
        var inner = new Api.ResponseHeader { Revision = header.Revision };
        var operations = outcome.Succeeded ? transaction.Then : transaction.Else;
        return new Api.TxnResponse
        {
            Header = header,
            Succeeded = outcome.Succeeded,
            Responses = { operations.Zip(outcome.Outcomes, (operation, its) => Operation(inner, operation, its)) },
        };
    }

    private static Api.ResponseOp Operation(
        Api.ResponseHeader header, TransactionOperation operation, OperationOutcome outcome) => operation switch
        {
            TransactionOperation.Put => new() { ResponsePut = Put(header, outcome) },
            TransactionOperation.Delete => new() { ResponseDeleteRange = Delete(header, outcome) },
            TransactionOperation.Nested nested =>
                new() { ResponseTxn = Txn(header, nested.Transaction, outcome.Transaction!) },
            _ => new() { ResponseRange = Range(header, outcome) },
        };
}
