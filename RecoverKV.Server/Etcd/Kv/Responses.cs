using Google.Protobuf;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Etcd;

/// <summary>
/// Translates native results into etcd's messages. Keys and values are immutable, and are not copied.
/// </summary>
internal static class Responses
{
    private const int MaxEncodedBytes = 256 * 1024;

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

    public static Api.Event Event(WatchChange change) =>
        change.Shared is { } shared ? (Api.Event)(shared.Etcd ??= NewEvent(change)) : NewEvent(change);

    /// <summary>Whether its events keep their encodings for other watches. A large revision is sent in pieces, and must
    /// not be copied as a whole.</summary>
    public static bool SharesEvents(Api.WatchResponse response) =>
        response.Events.Any(one => one.IsShared) && response.Events.Sum(one => (long)one.Size) <= MaxEncodedBytes;

    /// <summary>A message with the same binary format, which reuses that of shared events.</summary>
    public static IMessage Encoded(Api.WatchResponse response)
    {
        if (!SharesEvents(response)) return response;
        var events = response.Events;
        var encoded = new Api.EncodedEvents
        {
            Header = response.Header,
            WatchId = response.WatchId,
            Fragment = response.Fragment,
            Events = { Capacity = events.Count },
        };
        for (var i = 0; i < events.Count; i++) encoded.Events.Add(events[i].Binary);
        return encoded;
    }

    private static Api.Event NewEvent(WatchChange change) => new()
    {
        IsShared = change.Shared is not null,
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
