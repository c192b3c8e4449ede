namespace RecoverKV.Host.Records.Detection;

/// <summary>The start of an input, or the rest of it after some lines. Detection sees nothing else.</summary>
/// <param name="Bytes">The bytes, decompressed and converted to UTF-8.</param>
/// <param name="IsComplete">Whether the input ends here.</param>
internal sealed record Sample(ReadOnlyMemory<byte> Bytes, bool IsComplete)
{
    public const int MaxBytes = 1024 * 1024;

    /// <summary>The byte that ends a line: LF, or CR in files from old Macs.</summary>
    public byte LineEnd { get; private init; } = FindLineEnd(Bytes.Span, IsComplete);

    /// <summary>The number of bytes of the input before it.</summary>
    public int Offset { get; private init; }

    /// <summary>The number of its first line.</summary>
    public long FirstLine { get; private init; } = 1;

    public ReadOnlySpan<byte> Span => Bytes.Span;

    /// <summary>Whether the first line ends with CRLF or CR.</summary>
    public bool HasCarriageReturns =>
        LineEnd == '\r' || Span.IndexOf((byte)'\n') is > 0 and var end && Span[end - 1] == '\r';

    /// <summary>The length of the first line with its line ending, or -1 if it is incomplete.</summary>
    public int LineLength => RecordParser.LineLength(Span, LineEnd, IsComplete);

    /// <summary>The sample without its first bytes.</summary>
    public Sample Skip(int count) => this with
    {
        Bytes = Bytes[count..],
        Offset = Offset + count,
        FirstLine = FirstLine + Span[..count].Count(LineEnd),
    };

    /// <summary>The records and bad lines that are complete in the sample.</summary>
    /// <exception cref="UsageException">The sample is malformed.</exception>
    public IEnumerable<InputRecord> Parse(RecordParser parser)
    {
        for (var at = 0; parser.Read(Span[at..], IsComplete, out var item) is >= 0 and var length; at += length)
        {
            if (item.Kind == InputKind.Record) yield return item;
        }
    }

    private static byte FindLineEnd(ReadOnlySpan<byte> bytes, bool complete)
    {
        const byte lf = (byte)'\n', cr = (byte)'\r';
        if (!bytes.Contains(cr) || bytes.IndexOf("\r\n"u8) >= 0) return lf;
        // A file with CR line endings can have an LF inside a quoted field, but not at its end.
        if (complete && bytes[^1] == cr) return bytes.Count(cr) > bytes.Count(lf) ? cr : lf;
        if (bytes.Contains(lf)) return lf;

        // Without any LF, the CRs may also be inside one long value.
        var balance = 0;
        foreach (var line in bytes.Split(cr))
        {
            if (!bytes[line].IsEmpty) balance += bytes[line].ContainsAny("\t,;=:"u8) ? 1 : -1;
        }

        return balance > 0 ? cr : lf;
    }
}
