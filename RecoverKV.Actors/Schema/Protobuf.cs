using Google.Protobuf;
using Google.Protobuf.Collections;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Schema;

/// <summary>Conversions for the generated messages. Malformed input throws <see cref="FormatException"/>.</summary>
internal static class Protobuf
{
    public static T Parse<T>(this MessageParser<T> parser, ReadOnlyMemory<byte> encoded) where T : IMessage<T>
    {
        try
        {
            return parser.WithDiscardUnknownFields(true).ParseFrom(encoded.Span);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new FormatException($"The message is malformed: {e.Message}", e);
        }
    }

    public static TResult[] ConvertAll<T, TResult>(
        this RepeatedField<T> items, Func<T, TResult> map, int limit = int.MaxValue) =>
        items.Count <= limit ? [.. items.Select(map)] : throw ClientLimits.TooMany(limit);

    /// <summary>The bytes are not copied, so they must not change until the message is encoded.</summary>
    public static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);

    public static ByteString Id(Guid id) => Wrap(id.ToByteArray(bigEndian: true));

    public static ByteString OptionalId(Guid id) => id == Guid.Empty ? ByteString.Empty : Id(id);

    public static Guid ToId(this ByteString bytes) => bytes.Length switch
    {
        0 => Guid.Empty,
        16 => new Guid(bytes.Span, bigEndian: true),
        _ => throw new FormatException("The message is malformed: bad id."),
    };
}
