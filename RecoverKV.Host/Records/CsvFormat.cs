using System.Buffers;

namespace RecoverKV.Host.Records;

/// <summary>
/// RFC 4180 with two fields, no heading line. A field with a comma, a quote, a CR or an LF stands in quotes, with
/// quotes doubled. Bytes that are no UTF-8 pass as they are. Lines end with LF or CR LF. See also
/// <see cref="CsvFormulas"/>.
/// </summary>
internal sealed class CsvFormat : RecordFormat
{
    private static readonly SearchValues<byte> Special = SearchValues.Create(",\"\r\n"u8);
    private static readonly CsvSyntax Syntax = new((byte)',', (byte)'\n');

    /// <inheritdoc/>
    public override string Name => "csv";

    /// <inheritdoc/>
    public override IReadOnlyList<string> Extensions => [".csv"];

    /// <inheritdoc/>
    public override bool AllowsByteOrderMark => true;

    /// <inheritdoc/>
    public override bool HasQuotedFields => true;

    /// <inheritdoc/>
    public override string? Write(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, IBufferWriter<byte> output)
    {
        var escapes = CsvFormulas.HasFormula(key) || CsvFormulas.HasFormula(value);
        WriteField(escapes ? CsvFormulas.Escape(key) : key, output);
        output.Write(","u8);
        WriteField(escapes ? CsvFormulas.Escape(value) : value, output);
        if (escapes) output.Write<byte>([(byte)',', .. CsvFormulas.Marker]);
        output.Write("\n"u8);
        return null;
    }

    /// <inheritdoc/>
    protected override int Frame(ReadOnlySpan<byte> data, bool last) => Syntax.Frame(data, last);

    /// <inheritdoc/>
    protected override InputRecord Parse(ReadOnlySpan<byte> content)
    {
        var rest = content is [.. var row, (byte)'\r'] ? row : content;
        if (rest.IsEmpty) return InputRecord.Bad("the line is empty");
        if (Syntax.Field(ref rest, out var key, out var more) is { } keyError) return InputRecord.Bad(keyError);
        if (!more) return InputRecord.Bad(CsvSyntax.OneField);
        if (Syntax.Field(ref rest, out var value, out more) is { } valueError) return InputRecord.Bad(valueError);
        if (!more) return InputRecord.Of(key, value);
        List<byte[]> cells = [key, value, rest.ToArray()];
        CsvFormulas.Unescape(cells);
        return cells.Count > 2 ? InputRecord.Bad(CsvSyntax.TooManyFields) : InputRecord.Of(cells[0], cells[1]);
    }

    private static void WriteField(ReadOnlySpan<byte> field, IBufferWriter<byte> output)
    {
        // A byte order mark at the start of the file would be taken for none of the data.
        if (!field.ContainsAny(Special) && !field.StartsWith(RecordReader.ByteOrderMark))
        {
            output.Write(field);
            return;
        }

        output.Write("\""u8);
        while (field.IndexOf((byte)'"') is >= 0 and var quote)
        {
            output.Write(field[..(quote + 1)]);
            output.Write("\""u8);
            field = field[(quote + 1)..];
        }

        output.Write(field);
        output.Write("\""u8);
    }
}
