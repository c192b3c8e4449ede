using System.Text;
using System.Text.Unicode;
using RecoverKV.Host.Records;

namespace RecoverKV.Host.Shell;

/// <summary>The lines of an input, which are UTF-8. Used by one caller at a time.</summary>
internal sealed class InputLines(Stream input) : IDisposable
{
    // As bytes first: of what is no UTF-8, two different keys would become one.
    private readonly StreamReader _reader = new(
        input, Encoding.Latin1, detectEncodingFromByteOrderMarks: false, leaveOpen: true);

    /// <summary>The number of the last line, from 1.</summary>
    public int Number { get; private set; }

    /// <summary>The next line; null at the end.</summary>
    /// <exception cref="UsageException">It is no UTF-8; the call after this one goes on behind it.</exception>
    public async Task<string?> ReadAsync(CancellationToken cancellation)
    {
        if (await _reader.ReadLineAsync(cancellation) is not { } line) return null;
        var bytes = Encoding.Latin1.GetBytes(line).AsSpan();
        if (++Number == 1 && bytes.StartsWith(RecordReader.ByteOrderMark))
            bytes = bytes[RecordReader.ByteOrderMark.Length..];
        return Utf8.IsValid(bytes)
            ? Encoding.UTF8.GetString(bytes)
            : throw new UsageException("the line is not valid UTF-8; pass binary data with --hex or --base64");
    }

    /// <inheritdoc/>
    public void Dispose() => _reader.Dispose();
}
