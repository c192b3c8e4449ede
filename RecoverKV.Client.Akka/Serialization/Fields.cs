using Google.Protobuf;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Akka.Serialization;

/// <summary>Converts the values that several messages have. Bytes are not copied, because nobody changes
/// them.</summary>
internal static class Fields
{
    internal static ByteString Encode(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);

    internal static ByteString Encode(Key key) => Encode(key.Bytes);

    internal static Key DecodeKey(ByteString key) => new(key.Memory);

    internal static Proto.KeyRange Encode(KeyRange range)
    {
        var encoded = new Proto.KeyRange { From = Encode(range.From) };
        if (range.To is { } to) encoded.To = Encode(to);
        return encoded;
    }

    /// <exception cref="FormatException">The range is missing. It does not default to all keys.</exception>
    internal static KeyRange Decode(Proto.KeyRange? range) => range switch
    {
        null => throw new FormatException("The range is missing."),
        { HasTo: true } => KeyRange.OfBounds(range.From.Memory, range.To.Memory),
        _ => KeyRange.OfBounds(range.From.Memory, null),
    };

    internal static ByteString Encode(Guid cluster) => Encode(cluster.ToByteArray(bigEndian: true).AsMemory());

    /// <exception cref="FormatException">The id has the wrong length.</exception>
    internal static Guid DecodeCluster(ByteString id) => id.Length == 16
        ? new Guid(id.Span, bigEndian: true)
        : throw new FormatException("The cluster id does not have 16 bytes.");

    internal static Proto.Session Encode(WriteSession session) =>
        new() { Cluster = Encode(session.Cluster), Id = session.Id };

    internal static WriteSession Decode(Proto.Session session) => new(DecodeCluster(session.Cluster), session.Id);

    internal static Proto.StoredValue? Encode(StoredValue? value) =>
        value is null ? null : new() { Value = Encode(value.Bytes), Uid = value.Uid, Revision = value.Revision };

    internal static StoredValue? Decode(Proto.StoredValue? value) =>
        value is null ? null : new(new OwnedBytes(value.Value.Memory), value.Uid, value.Revision);

    internal static Proto.KeyValue Encode(KeyValue item) => new()
    {
        Key = Encode(item.Key),
        Value = Encode(item.Value),
        CreateRevision = item.CreateRevision,
        ModRevision = item.ModRevision,
        Version = item.Version,
        Lease = item.Lease,
        Uid = item.Uid,
    };

    internal static KeyValue Decode(Proto.KeyValue item) => new(
        DecodeKey(item.Key), item.Value.Memory, item.CreateRevision, item.ModRevision, item.Version, item.Lease,
        item.Uid);
}
