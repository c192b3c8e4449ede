using Google.Protobuf;
using Grpc.Core;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Etcd;

/// <summary>Checks etcd's requests in the order in which etcd does, and translates them into native ones.</summary>
/// <param name="limits">The limits of the cluster.</param>
internal sealed class RequestTranslator(RequestLimits limits)
{
    /// <summary>The keys that etcd's pair of key and range end selects: one key without an end, everything from the key
    /// on if the end is a zero byte, and nothing if the end is not above the key.</summary>
    public KeyRange Range(ByteString key, ByteString end)
    {
        var from = Bound(key.Memory);
        if (end.IsEmpty) return key.Length > limits.Key ? Nothing(from) : KeyRange.Only(new Key(from));
        if (end.Span is [0]) return KeyRange.OfBounds(from, null);
        var to = Bound(end.Memory);
        return to.Span.SequenceCompareTo(from.Span) > 0 ? KeyRange.OfBounds(from, to) : Nothing(from);
    }

    /// <summary>The query of a range request.</summary>
    public RangeQuery Query(Api.RangeRequest request)
    {
        if (request.Key.IsEmpty) throw EtcdErrors.EmptyKey;
        if (!Enum.IsDefined(request.SortOrder) || !Enum.IsDefined(request.SortTarget)) throw EtcdErrors.InvalidSort;
        return new RangeQuery
        {
            Range = Range(request.Key, request.RangeEnd),
            Limit = Math.Max(0, request.Limit),
            Revision = Math.Max(0, request.Revision),
            SortBy = (SortTarget)request.SortTarget,
            Descending = request.SortOrder == Api.RangeRequest.Types.SortOrder.Descend,
            KeysOnly = request.KeysOnly,
            CountOnly = request.CountOnly,
            MinModRevision = request.MinModRevision,
            MaxModRevision = request.MaxModRevision,
            MinCreateRevision = request.MinCreateRevision,
            MaxCreateRevision = request.MaxCreateRevision,
        };
    }

    /// <summary>The operation of a put request.</summary>
    public TransactionOperation.Put Put(Api.PutRequest request)
    {
        if (request.Key.IsEmpty) throw EtcdErrors.EmptyKey;
        if (request.IgnoreValue && !request.Value.IsEmpty) throw EtcdErrors.ValueProvided;
        if (request.IgnoreLease && request.Lease != 0) throw EtcdErrors.LeaseProvided;
        if (request.Key.Length > limits.Key || request.Value.Length > limits.Value) throw EtcdErrors.TooLarge;
        // Negative ids belong to keys with a TTL, and cannot be granted.
        if (request.Lease < 0) throw EtcdErrors.LeaseNotFound;
        return new TransactionOperation.Put(
            new Key(request.Key.Memory), request.Value.Memory, request.Lease, 0, request.PrevKv, request.IgnoreValue,
            request.IgnoreLease);
    }

    /// <summary>The operation of a delete request.</summary>
    public TransactionOperation.Delete Delete(Api.DeleteRangeRequest request) => request.Key.IsEmpty
        ? throw EtcdErrors.EmptyKey
        : new TransactionOperation.Delete(Range(request.Key, request.RangeEnd), request.PrevKv);

    /// <summary>The transaction of a txn request.</summary>
    public Transaction Transaction(Api.TxnRequest request)
    {
        var transaction = Transaction(request, limits.Transaction);
        return RequestLimits.ChangesKeyTwice(transaction) ? throw EtcdErrors.DuplicateKey : transaction;
    }

    private static KeyRange Nothing(ReadOnlyMemory<byte> at) => KeyRange.OfBounds(at, at);

    // A bound may be longer than any key. The keys at or above it are exactly those above its longest possible prefix.
    private ReadOnlyMemory<byte> Bound(ReadOnlyMemory<byte> bound) =>
        bound.Length <= limits.Key ? bound : (byte[])[.. bound.Span[..limits.Key], 0];

    // Each level of nesting counts with its longest list.
    private Transaction Transaction(Api.TxnRequest request, int allowed)
    {
        allowed -= Math.Max(request.Compare.Count, Math.Max(request.Success.Count, request.Failure.Count));
        if (allowed < 0) throw EtcdErrors.TooManyOps;
        return new Transaction(
            [.. request.Compare.Select(Condition)],
            [.. request.Success.Select(operation => Operation(operation, allowed))],
            [.. request.Failure.Select(operation => Operation(operation, allowed))]);
    }

    private TransactionOperation Operation(Api.RequestOp operation, int allowed) => operation.RequestCase switch
    {
        Api.RequestOp.RequestOneofCase.RequestRange => new TransactionOperation.Read(Query(operation.RequestRange)),
        Api.RequestOp.RequestOneofCase.RequestPut => Put(operation.RequestPut),
        Api.RequestOp.RequestOneofCase.RequestDeleteRange => Delete(operation.RequestDeleteRange),
        Api.RequestOp.RequestOneofCase.RequestTxn =>
            new TransactionOperation.Nested(Transaction(operation.RequestTxn, allowed)),
        _ => throw EtcdErrors.KeyNotFound,
    };

    // An operand of another kind than the target counts as zero, as the unset fields of the message do.
    private Condition Condition(Api.Compare compare)
    {
        if (compare.Key.IsEmpty) throw EtcdErrors.EmptyKey;
        if (!Enum.IsDefined(compare.Target) || !Enum.IsDefined(compare.Result))
            throw EtcdErrors.Other(StatusCode.InvalidArgument, "a comparison has an unknown target or result");
        if (compare.Value.Length > limits.Value) throw EtcdErrors.TooLarge;
        var target = (ConditionTarget)compare.Target;
        var number = target switch
        {
            ConditionTarget.Version => compare.Version,
            ConditionTarget.CreateRevision => compare.CreateRevision,
            ConditionTarget.ModRevision => compare.ModRevision,
            ConditionTarget.Lease => compare.Lease,
            _ => 0,
        };
        return new Condition(
            Range(compare.Key, compare.RangeEnd), target, (Comparison)compare.Result, number,
            target == ConditionTarget.Value ? compare.Value.Memory : default);
    }
}
