using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Serialization;

/// <summary>
/// A stream over one control message that guards Hyperion against malformed input. Hyperion trusts a declared length
/// before it reads the data, treats missing bytes at the end as zeros, and does not limit nesting. This stream throws a
/// <see cref="FormatException"/> in each of these cases. Not thread-safe.
/// </summary>
/// <remarks>
/// No message has a 32-bit field. A read of four bytes is therefore the length of an array, a long string or a name,
/// unless the preceding byte marks it as a four-byte string. Every element takes at least one byte and counts toward
/// only one length, because arrays are not nested. The sum of all lengths thus cannot exceed the size of the message.
/// </remarks>
internal sealed class ControlStream(ReadOnlyMemory<byte> message) : SequentialStream
{
    /// <summary>
    /// The stack limit for decoding, in bytes; a message with a view needs 4.5 KiB. It is low because Hyperion catches
    /// and rethrows an exception at every level, each time with more stack and a longer message.
    /// </summary>
    private const int DeepestStack = 16 * 1024;

    private readonly nint _top = Stack();
    private int _position;
    private long _announced;
    private int _lastByte = -1, _byteBefore = -1;

    /// <inheritdoc/>
    public override long Length => message.Length;

    /// <inheritdoc/>
    public override long Position => _position;

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    /// <inheritdoc/>
    public override int Read(Span<byte> buffer)
    {
        CheckDepth();
        if (buffer.Length > message.Length - _position) throw new FormatException("the message is truncated");
        message.Span.Slice(_position, buffer.Length).CopyTo(buffer);
        _position += buffer.Length;
        if (buffer.Length == sizeof(int) && !IsText) Announced(BinaryPrimitives.ReadInt32LittleEndian(buffer));
        (_byteBefore, _lastByte) = (-1, -1);
        return buffer.Length;
    }

    /// <inheritdoc/>
    public override int ReadByte()
    {
        CheckDepth();
        if (_position == message.Length) throw new FormatException("the message is truncated");
        (_byteBefore, _lastByte) = (_lastByte, message.Span[_position++]);
        return _lastByte;
    }

    /// <summary>
    /// Whether the four bytes being read are a string, whose prefix byte is its length plus one. After Hyperion's array
    /// marker (252), the same byte means an array of DateTime, and the four bytes are its length.
    /// </summary>
    private bool IsText => _lastByte == 1 + sizeof(int) && _byteBefore != 252;

    /// <summary>Hyperion does not expose its nesting depth, so this measures the stack, which grows downward.</summary>
    private void CheckDepth()
    {
        if (_top - Stack() > DeepestStack) throw new FormatException("the message is nested too deeply");
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static nint Stack()
    {
        byte here = 0;
        return Unsafe.ByteOffset(ref Unsafe.NullRef<byte>(), ref here);
    }

    private void Announced(int length)
    {
        _announced += length;
        if (length < 0 || _announced > message.Length)
            throw new FormatException($"a length of {length} does not fit in the message");
    }
}
