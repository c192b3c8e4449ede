using Google.Protobuf;
using RecoverKV.Client.Contracts;
using Body = RecoverKV.Client.Akka.Serialization.Proto.Request.BodyOneofCase;

namespace RecoverKV.Client.Akka.Serialization;

/// <summary>Converts between the messages to the store and <c>Request</c> of actors.proto.</summary>
internal static class RequestCodec
{
    private static readonly MessageParser<Proto.Request> Parser = Proto.Request.Parser.WithDiscardUnknownFields(true);

    internal static Proto.Request Encode(StoreMessage message)
    {
        var request = EncodeBody(message);
        request.CorrelationId = message.CorrelationId;
        if (message is not StoreWrite write) return request;
        (request.Number, request.IsOnlyCopy) = (write.Number, write.IsOnlyCopy);
        if (write.Session is { } session) request.Session = Fields.Encode(session);
        return request;
    }

    /// <summary>Decodes a request. One that is malformed or unknown becomes an
    /// <see cref="UnreadableRequest"/>.</summary>
    internal static StoreMessage Decode(byte[] bytes)
    {
        long correlationId = 0;
        try
        {
            var request = Parser.ParseFrom(bytes);
            correlationId = request.CorrelationId;
            var message = DecodeBody(request);
            if (message is StoreWrite write && (request.Session is not null || request.Number != 0))
            {
                WriteSession? session = request.Session is null ? null : Fields.Decode(request.Session);
                message = write with { Session = session, Number = request.Number, IsOnlyCopy = request.IsOnlyCopy };
            }

            return correlationId == 0 ? message : message with { CorrelationId = correlationId };
        }
        catch (Exception e) when (e is InvalidProtocolBufferException or FormatException)
        {
            return new UnreadableRequest($"The request is malformed. {e.Message}") { CorrelationId = correlationId };
        }
    }

    private static Proto.Request EncodeBody(StoreMessage message) => message switch
    {
        Put put => new() { Put = Encode(put) },
        Get get => new() { Get = new() { Key = Fields.Encode(get.Key), Consistency = (int)get.Consistency } },
        Delete delete => new()
        {
            Delete = new() { Key = Fields.Encode(delete.Key), ReturnPrevious = delete.ReturnPrevious },
        },
        CompareAndSet { ExpectedRevision: null } swap => new() { CompareAndSet = Encode(swap) },
        CompareAndSet swap => new() { CompareRevisionAndSet = Encode(swap) },
        GetRange range => new() { GetRange = Encode(range.Query, range.Consistency) },
        Transact transact => new() { Transact = Fields.Encode(CommandCodec.Encode(transact.Transaction)) },
        LeaseGrant(var time) grant => new()
        {
            LeaseGrant = new() { Lease = grant.Lease, TimeToLive = time.Ticks, KeepAlive = grant.KeepAlive },
        },
        LeaseKeepAlive keep => new() { LeaseKeepAlive = keep.Lease },
        LeaseRevoke revoke => new() { LeaseRevoke = revoke.Lease },
        LeaseTimeToLive show => new() { LeaseTimeToLive = show.Lease },
        OpenSession => new() { OpenSession = new() },
        Watch watch => new() { Watch = Encode(watch.Range, watch.Options) },
        NodeProbe => new() { NodeProbe = new() },
        WatchAck => new() { WatchAck = new() },
        WatchCancel => new() { WatchCancel = new() },
        UnreadableRequest unreadable => new() { Unreadable = unreadable.Reason },
        _ => throw new ArgumentException($"{message.GetType()} is not a request.", nameof(message)),
    };

    private static StoreMessage DecodeBody(Proto.Request request) => request.BodyCase switch
    {
        Body.Put => Decode(request.Put),
        Body.Get =>
            new Get(Fields.DecodeKey(request.Get.Key)) { Consistency = (ReadConsistency)request.Get.Consistency },
        Body.Delete =>
            new Delete(Fields.DecodeKey(request.Delete.Key)) { ReturnPrevious = request.Delete.ReturnPrevious },
        Body.CompareAndSet => new CompareAndSet(
            Fields.DecodeKey(request.CompareAndSet.Key), request.CompareAndSet.Value.Span,
            request.CompareAndSet.Expected),
        Body.CompareRevisionAndSet when request.CompareRevisionAndSet is var swap =>
            CompareAndSet.AtRevision(Fields.DecodeKey(swap.Key), swap.Value.Span, swap.Expected),
        Body.GetRange => Decode(request.GetRange),
        Body.Transact =>
            new Transact((Transaction)CommandCodec.Decode(OperationKind.Transaction, request.Transact.Memory, out _)),
        Body.LeaseGrant when request.LeaseGrant is var grant =>
            new LeaseGrant(TimeSpan.FromTicks(grant.TimeToLive)) { Lease = grant.Lease, KeepAlive = grant.KeepAlive },
        Body.LeaseKeepAlive => new LeaseKeepAlive(request.LeaseKeepAlive),
        Body.LeaseRevoke => new LeaseRevoke(request.LeaseRevoke),
        Body.LeaseTimeToLive => new LeaseTimeToLive(request.LeaseTimeToLive),
        Body.OpenSession => new OpenSession(),
        Body.Watch => Decode(request.Watch),
        Body.NodeProbe => new NodeProbe(),
        Body.WatchAck => WatchAck.Instance,
        Body.WatchCancel => WatchCancel.Instance,
        Body.Unreadable => new UnreadableRequest(Printable.Excerpt(request.Unreadable, 300)),
        _ => new UnreadableRequest("This node does not know the request. It may be from a newer release."),
    };

    private static Proto.Put Encode(Put put)
    {
        var encoded = new Proto.Put
        {
            Key = Fields.Encode(put.Key),
            Value = Fields.Encode(put.Value),
            Lease = put.Lease,
            KeepLease = put.KeepLease,
            ReturnPrevious = put.ReturnPrevious,
        };
        if (put.TimeToLive is { } timeToLive) encoded.TimeToLive = timeToLive.Ticks;
        return encoded;
    }

    private static Proto.CompareAndSet Encode(CompareAndSet swap) => new()
    {
        Key = Fields.Encode(swap.Key),
        Value = Fields.Encode(swap.Value),
        Expected = swap.ExpectedRevision ?? swap.ExpectedUid,
    };

    private static Put Decode(Proto.Put put) => new(Fields.DecodeKey(put.Key), put.Value.Span)
    {
        Lease = put.Lease,
        TimeToLive = put.HasTimeToLive ? TimeSpan.FromTicks(put.TimeToLive) : null,
        KeepLease = put.KeepLease,
        ReturnPrevious = put.ReturnPrevious,
    };

    private static Proto.GetRange Encode(RangeQuery query, ReadConsistency consistency) => new()
    {
        Range = Fields.Encode(query.Range),
        Consistency = (int)consistency,
        Limit = query.Limit,
        Revision = query.Revision,
        SortBy = (int)query.SortBy,
        Descending = query.Descending,
        KeysOnly = query.KeysOnly,
        CountOnly = query.CountOnly,
        MinModRevision = query.MinModRevision,
        MaxModRevision = query.MaxModRevision,
        MinCreateRevision = query.MinCreateRevision,
        MaxCreateRevision = query.MaxCreateRevision,
    };

    private static GetRange Decode(Proto.GetRange range)
    {
        var query = new RangeQuery
        {
            Range = Fields.Decode(range.Range),
            Limit = range.Limit,
            Revision = range.Revision,
            SortBy = (SortTarget)range.SortBy,
            Descending = range.Descending,
            KeysOnly = range.KeysOnly,
            CountOnly = range.CountOnly,
            MinModRevision = range.MinModRevision,
            MaxModRevision = range.MaxModRevision,
            MinCreateRevision = range.MinCreateRevision,
            MaxCreateRevision = range.MaxCreateRevision,
        };
        return new GetRange(query) { Consistency = (ReadConsistency)range.Consistency };
    }

    private static Proto.Watch Encode(KeyRange range, WatchOptions options) => new()
    {
        Range = Fields.Encode(range),
        FromRevision = options.FromRevision,
        Previous = options.Previous,
        WithoutPuts = options.WithoutPuts,
        WithoutDeletes = options.WithoutDeletes,
        Progress = options.Progress,
    };

    private static Watch Decode(Proto.Watch watch) => new(Fields.Decode(watch.Range))
    {
        Options = new WatchOptions
        {
            FromRevision = watch.FromRevision,
            Previous = watch.Previous,
            WithoutPuts = watch.WithoutPuts,
            WithoutDeletes = watch.WithoutDeletes,
            Progress = watch.Progress,
        },
    };
}
