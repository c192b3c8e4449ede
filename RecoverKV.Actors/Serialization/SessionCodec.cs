using System.Buffers.Binary;
using System.IO.Hashing;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Serialization;

/// <summary>
/// Encodes and decodes a session's cached responses for checkpoints and state transfers, in the format of the client
/// protocol. Stateless.
/// </summary>
internal static class SessionCodec
{
    public static byte[] Encode(WriteAnswer[] answers) => WritesCodec.Encode(new WriteReplies(answers)).ToArray();

    /// <exception cref="FormatException">The bytes are malformed.</exception>
    public static WriteAnswer[] Decode(ReadOnlyMemory<byte> bytes) => [.. WritesCodec.DecodeReplies(bytes).Answers];

    /// <summary>
    /// Computes a session's checksum. An owner of 0 is left out, so that the result matches that of older formats,
    /// which have no owners.
    /// </summary>
    public static ulong Checksum(long id, long lowWater, long used, long owner, ReadOnlySpan<byte> answers)
    {
        Span<byte> numbers = stackalloc byte[4 * sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(numbers, id);
        BinaryPrimitives.WriteInt64LittleEndian(numbers[8..], lowWater);
        BinaryPrimitives.WriteInt64LittleEndian(numbers[16..], used);
        BinaryPrimitives.WriteInt64LittleEndian(numbers[24..], owner);
        return XxHash3.HashToUInt64(answers, (long)XxHash3.HashToUInt64(owner == 0 ? numbers[..24] : numbers));
    }
}
