using System.Runtime.CompilerServices;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Wire;

/// <summary>
/// The fields of a Protobuf message by number, up to 31. An absent field has its default value. Of a single field that
/// occurs several times, each value is checked and the last one counts. Bytes are slices of the buffer. Anything
/// malformed throws <see cref="FormatException"/>.
/// </summary>
/// <remarks>It reads the message twice, so what is decoded for each key uses a <see cref="WireReader"/>.</remarks>
internal readonly ref struct WireMessage
{
    private const int FieldCount = 33;

    private readonly ReadOnlyMemory<byte> _encoded;
    private readonly Occurrences _fields;

    internal WireMessage(ReadOnlyMemory<byte> encoded)
    {
        _encoded = encoded;
        var reader = new WireReader(encoded);
        for (var start = 0; reader.Next() is var field and not 0; start = reader.Position)
        {
            if (field < FieldCount && _fields[field].Count++ == 0) _fields[field].Start = start;
            reader.Skip();
        }
    }

    private delegate T ValueReader<T>(ref WireReader reader);

    internal bool Has(int field) => _fields[field].Count > 0;

    internal int Count(int field) => _fields[field].Count;

    internal long Int(int field) => Last(field, static (ref reader) => reader.Int());

    internal int Int32(int field) => Last(field, static (ref reader) => reader.Int32());

    internal bool Bool(int field) => Int(field) != 0;

    internal Guid Id(int field) => Last(field, static (ref reader) => reader.Id());

    internal ReadOnlyMemory<byte> Bytes(int field) => Last(field, static (ref reader) => reader.Bytes());

    internal string String(int field) => OptionalString(field) ?? "";

    /// <summary>Null if the string is absent or empty.</summary>
    internal string? OptionalString(int field) => Last(field, WireEnums.OptionalString);

    /// <summary>Values that this version does not know are refused.</summary>
    internal T Enum<T>(int field) where T : struct, Enum => Last(field, WireEnums.Defined<T>);

    internal T? Message<T>(int field, Converter<ReadOnlyMemory<byte>, T> decode) =>
        Messages(field, decode) is [.., var last] ? last : default;

    internal T[] Messages<T>(int field, Converter<ReadOnlyMemory<byte>, T> decode, int limit = int.MaxValue) =>
        Has(field) ? Array.ConvertAll(All(field, static (ref reader) => reader.Bytes(), limit), decode) : [];

    internal long[] Ints(int field, int limit = int.MaxValue) => All(field, static (ref reader) => reader.Int(), limit);

    internal string[] Strings(int field, int limit = int.MaxValue) =>
        All(field, static (ref reader) => reader.String(), limit);

    private T? Last<T>(int field, ValueReader<T> read)
    {
        var (start, count) = _fields[field];
        var reader = new WireReader(_encoded[start..]);
        T? value = default;
        for (var i = 0; i < count; i++) value = Next(ref reader, field, read);
        return value;
    }

    private T[] All<T>(int field, ValueReader<T> read, int limit)
    {
        var (start, count) = _fields[field];
        if (count > limit) throw ClientLimits.TooMany(limit);
        var reader = new WireReader(_encoded[start..]);
        var values = count == 0 ? [] : new T[count];
        for (var i = 0; i < count; i++) values[i] = Next(ref reader, field, read);
        return values;
    }

    private static T Next<T>(ref WireReader reader, int field, ValueReader<T> read)
    {
        while (reader.Next() != field) reader.Skip();
        return read(ref reader);
    }

    /// <summary>For each field, where it first occurs, and how often.</summary>
    [InlineArray(FieldCount)]
    private struct Occurrences
    {
        private (int Start, int Count) _first;
    }
}
