namespace RecoverKV.Host.Records.Parsers;

/// <summary>Parses one JSON object per line, and skips blank lines and <c>//</c> comments.</summary>
internal sealed class JsonLinesParser(byte lineEnd, JsonDialect dialect) : RecordParser
{
    /// <inheritdoc/>
    public override byte LineEnd => lineEnd;

    /// <inheritdoc/>
    public override int Read(ReadOnlySpan<byte> data, bool last, out InputRecord item)
    {
        item = default;
        var length = LineLength(data, lineEnd, last);
        if (length < 0) return length;
        var line = data[..length].Trim(" \t\r\n"u8);
        item = line.IsEmpty ? InputRecord.Skipped(InputKind.Blank)
            : line.StartsWith("//"u8) ? InputRecord.Skipped(InputKind.Syntax)
            : JsonEntry.ParseLine(line, dialect);
        return length;
    }
}
