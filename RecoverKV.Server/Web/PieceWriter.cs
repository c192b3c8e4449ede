using System.Buffers;
using System.Numerics;
using Google.Protobuf;
using RecoverKV.Actors.State;

namespace RecoverKV.Server.Web;

/// <summary>A repeated field that is encoded straight from the replica's records, with no object for an
/// element.</summary>
internal interface IEncodedList
{
    /// <summary>Its number in its message.</summary>
    int Field { get; }

    int Count { get; }

    /// <summary>Its size in the binary format.</summary>
    int Size { get; }

    /// <summary>The elements as messages, for other formats.</summary>
    IEnumerable<IMessage> Messages { get; }

    /// <summary>Writes the elements from an index on until the writer is full, and returns the next index.</summary>
    int Write(PieceWriter writer, int from);
}

/// <summary>A message that may have one of its repeated fields as an <see cref="IEncodedList"/>.</summary>
internal interface IListMessage : IMessage
{
    IEncodedList? List { get; }
}

/// <summary>Writes fields in Protobuf's binary format, whose numbers are below 16. Short keys and values are copied,
/// and long ones become pieces of their own.</summary>
internal sealed class PieceWriter : IDisposable
{
    // The rest of the buffer has space for one element with a few copied fields.
    private const int BufferBytes = 32 * 1024, FullAt = 24 * 1024, MaxCopied = 1024;

    private readonly byte[] _buffer = ArrayPool<byte>.Shared.Rent(BufferBytes);
    private readonly List<ReadOnlyMemory<byte>> _pieces = [];
    private int _from, _used;

    public bool IsFull => _used >= FullAt || _pieces.Count >= 64;

    /// <summary>The pieces of a list. Each is valid until the next is read.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> Of(IEncodedList list)
    {
        using var writer = new PieceWriter();
        for (var next = 0; next < list.Count; writer._from = writer._used = 0)
        {
            next = list.Write(writer, next);
            writer.EndPiece();
            foreach (var piece in writer._pieces) yield return piece;
            writer._pieces.Clear();
        }
    }

    /// <summary>The size of a number's field.</summary>
    public static int SizeOfNumber(long number) => number == 0 ? 0 : 2 + BitOperations.Log2((ulong)number) / 7;

    /// <summary>The size of a field with this many bytes, or of a message that is not empty.</summary>
    public static int SizeOfBytes(int length) => SizeOfNumber(length) + length;

    public void Number(int field, long number)
    {
        if (number != 0) Write(field << 3, number);
    }

    /// <summary>Begins a message of this size.</summary>
    public void Begin(int field, int size) => Write(field << 3 | (int)WireFormat.WireType.LengthDelimited, size);

    public void Bytes(int field, ReadOnlyMemory<byte> bytes)
    {
        if (bytes.IsEmpty) return;
        Begin(field, bytes.Length);
        if (bytes.Length <= MaxCopied)
        {
            bytes.Span.CopyTo(_buffer.AsSpan(_used));
            _used += bytes.Length;
            return;
        }

        EndPiece();
        _pieces.Add(bytes);
    }

    public void Dispose() => ArrayPool<byte>.Shared.Return(_buffer);

    private void Write(int tag, long number)
    {
        _buffer[_used] = (byte)tag;
        _used += 1 + Varint.Write(_buffer.AsSpan(_used + 1), number);
    }

    private void EndPiece()
    {
        if (_used > _from) _pieces.Add(_buffer.AsMemory(_from.._used));
        _from = _used;
    }
}
