namespace RecoverKV.Host.Records;

/// <summary>Splits an input into records. It works on bytes, so that nothing is lost in decoding.</summary>
internal abstract class RecordParser
{
    /// <summary>The byte that ends a line.</summary>
    public virtual byte LineEnd => (byte)'\n';

    /// <summary>Whether a UTF-8 byte order mark at the start of the input is to be skipped.</summary>
    public virtual bool AllowsByteOrderMark => false;

    /// <summary>Whether parsing can resume on the next line after a record that is too long.</summary>
    public virtual bool CanSkipLines => true;

    /// <summary>Whether a field in double quotes can span lines.</summary>
    public virtual bool HasQuotedFields => false;

    /// <summary>Parses the next piece of the input.</summary>
    /// <param name="data">The input that has not been consumed. It may be empty.</param>
    /// <param name="last">No more data will follow.</param>
    /// <param name="item">The piece. Its line is counted from 0 at the start of <paramref name="data"/>.</param>
    /// <returns>The number of bytes consumed, or -1 if <paramref name="data"/> holds no complete piece.</returns>
    /// <exception cref="UsageException">The input is malformed, and parsing cannot resume.</exception>
    public abstract int Read(ReadOnlySpan<byte> data, bool last, out InputRecord item);

    /// <summary>The length of the first line with its line ending, or -1 if there is no complete line.</summary>
    public static int LineLength(ReadOnlySpan<byte> data, byte lineEnd, bool last) =>
        data.IndexOf(lineEnd) is >= 0 and var end ? end + 1 : last && !data.IsEmpty ? data.Length : -1;

    /// <summary>A line without its LF, CRLF or CR.</summary>
    public static ReadOnlySpan<byte> TrimLineEnd(ReadOnlySpan<byte> line)
    {
        if (line is [.. var content, (byte)'\n']) line = content;
        while (line is [.. var rest, (byte)'\r']) line = rest;
        return line;
    }
}
