using System.Buffers;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;

namespace RecoverKV.Server.Web;

/// <summary>Bounds the fields of a request before it is parsed. An empty operation of a transaction takes two bytes on
/// the wire and fifty times as many in memory.</summary>
internal static class FieldCount
{
    /// <summary>Far more than any valid request has.</summary>
    public const int Max = 128 * 1024;

    /// <summary>The size up to which any message is cheap to parse.</summary>
    public const int UncheckedBytes = 256;

    // The parser refuses deeper messages.
    private const int MaxDepth = 100;

    /// <summary>The error for a request with more.</summary>
    public static RpcException TooMany =>
        RpcCall.Error(StatusCode.InvalidArgument, $"the request has more than {Max} fields");

    /// <summary>Whether an encoded message has too many fields. One that is malformed is left to the parser.</summary>
    /// <exception cref="RpcException">It repeats a message field of a oneof. The parser would copy all earlier
    /// occurrences for each one, in quadratic time.</exception>
    public static bool IsTooHigh(ReadOnlySequence<byte> message, MessageDescriptor type) =>
        Count(message, type, MaxDepth) > Max;

    private static int Count(ReadOnlySequence<byte> message, MessageDescriptor type, int depth)
    {
        var (count, seen) = (0, 0UL);
        for (var reader = new SequenceReader<byte>(message); !reader.End && count <= Max; count++)
        {
            var tag = (uint)ReadVarint(ref reader);
            var wireType = WireFormat.GetTagWireType(tag);
            if (wireType == WireFormat.WireType.Varint) ReadVarint(ref reader);
            var length = wireType switch
            {
                WireFormat.WireType.LengthDelimited => (int)ReadVarint(ref reader),
                WireFormat.WireType.Fixed64 => 8,
                WireFormat.WireType.Fixed32 => 4,
                _ => 0,
            };
            if (length < 0) break;
            var content = reader.UnreadSequence.Slice(0, Math.Min(length, reader.Remaining));
            var field = type.FindFieldByNumber(WireFormat.GetTagFieldNumber(tag));
            if (depth > 0 && field is { FieldType: FieldType.Message })
            {
                if (field.ContainingOneof is not null && (seen & (1UL << field.Index)) != 0)
                    throw RpcCall.Error(StatusCode.InvalidArgument, $"the request repeats the field {field.Name}");
                seen |= 1UL << field.Index;
                count += Count(content, field.MessageType, depth - 1);
            }

            reader.Advance(content.Length);
        }

        return count;
    }

    private static ulong ReadVarint(ref SequenceReader<byte> reader)
    {
        ulong value = 0;
        for (var shift = 0; shift < 64 && reader.TryRead(out var next); shift += 7)
        {
            value |= (ulong)(next & 0x7f) << shift;
            if (next < 0x80) break;
        }

        return value;
    }
}
