using System.Collections;
using System.Text;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using RecoverKV.Actors.State;

namespace RecoverKV.Server.Web;

/// <summary>Encodes a large message piece by piece. Its keys and values are slices of the replica's memory, so the
/// message itself takes little, and is never copied as a whole.</summary>
internal static class Pieces
{
    /// <summary>About the size of a piece. It is a multiple of 3, so that base64 needs no padding in between.</summary>
    public const int Size = 30 * 1024;

    /// <summary>About what the objects of one key, or of another element of a list, take.</summary>
    public const int MemoryPerItem = 256;

    /// <summary>The size of a message in the binary format.</summary>
    public static int SizeOf(IMessage message) =>
        message.CalculateSize() + ((message as IListMessage)?.List?.Size ?? 0);

    /// <summary>About what the objects of a message take. Elements of long lists are taken to be flat.</summary>
    public static long MemoryOf(IMessage message) => message is IListMessage { List: { } encoded }
        ? (long)MemoryPerItem * encoded.Count
        : message.Descriptor.Fields.InDeclarationOrder().Sum(field => field.Accessor.GetValue(message) switch
        {
            IMessage inner => MemoryOf(inner),
            IList list => (long)MemoryPerItem * list.Count
                + (list.Count > 128 ? 0 : list.OfType<IMessage>().Sum(MemoryOf)),
            _ => 0,
        });

    /// <summary>The pieces of Protobuf's binary format. Each is valid until the next is read.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> Binary(IMessage message) =>
        message is IListMessage { List: { } list } ? PieceWriter.Of(list).Prepend(message.ToByteArray())
        : message.CalculateSize() <= Size ? [message.ToByteArray()]
        : Split(message);

    /// <summary>The pieces as UTF-8.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> Utf8(IEnumerable<string> pieces) =>
        pieces.Select(static piece => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(piece));

    private static IEnumerable<ReadOnlyMemory<byte>> Split(IMessage message)
    {
        foreach (var field in message.Descriptor.Fields.InFieldNumberOrder())
        {
            if (!IsSplit(message, field, out var values)) yield return Only(message, field).ToByteArray();
            foreach (var value in values)
            {
                var size = (value as IMessage)?.CalculateSize() ?? ((ByteString)value).Length;
                yield return Head(field, size);
                if (value is ByteString bytes) yield return bytes.Memory;
                else if (size <= Size) yield return ((IMessage)value).ToByteArray();
                else foreach (var piece in Split((IMessage)value)) yield return piece;
            }
        }
    }

    // Whether the field has messages or bytes, which are encoded one by one.
    private static bool IsSplit(IMessage message, FieldDescriptor field, out IEnumerable values)
    {
        var value = field.Accessor.GetValue(message);
        var isSplit = field.FieldType is FieldType.Message or FieldType.Bytes
            && value is IMessage or ByteString { IsEmpty: false } or IList { Count: > 0 };
        values = !isSplit ? Array.Empty<object>() : value as IList ?? new[] { value };
        return isSplit;
    }

    // A message of the same type with only this field.
    private static IMessage Only(IMessage message, FieldDescriptor field)
    {
        var (only, accessor) = (message.Descriptor.Parser.ParseFrom(ByteString.Empty), field.Accessor);
        if (field.IsRepeated)
            foreach (var item in (IList)accessor.GetValue(message)) ((IList)accessor.GetValue(only)).Add(item);
        else if (!field.HasPresence || accessor.HasValue(message)) accessor.SetValue(only, accessor.GetValue(message));
        return only;
    }

    // The tag and the length of a field's value, as two varints.
    private static ReadOnlyMemory<byte> Head(FieldDescriptor field, int length)
    {
        var head = new byte[10];
        var tag = WireFormat.MakeTag(field.FieldNumber, WireFormat.WireType.LengthDelimited);
        var at = Varint.Write(head, tag);
        return head.AsMemory(0, at + Varint.Write(head.AsSpan(at), length));
    }
}
