using System.Text;
using System.Text.Unicode;
using RecoverKV.Host.Records;
using RecoverKV.Host.Records.Detection;

namespace RecoverKV.Host.Shell;

/// <summary>The lines of an input, which are UTF-8. Used by one caller at a time.</summary>
internal sealed class InputLines(Stream input) : IDisposable
{
    // As bytes first: of what is no UTF-8, two different keys would become one.
    private readonly StreamReader _reader = new(
        input, Encoding.Latin1, detectEncodingFromByteOrderMarks: false, leaveOpen: true);

    private bool _hasText, _isRefused;

    /// <summary>The number of the last line, from 1.</summary>
    public int Number { get; private set; }

    /// <summary>The next line; null at the end.</summary>
    /// <exception cref="UsageException">It is not UTF-8. The next call continues after it, or returns null if the whole
    /// input has another encoding.</exception>
    public async Task<string?> ReadAsync(CancellationToken cancellation)
    {
        if (_isRefused || await _reader.ReadLineAsync(cancellation) is not { } line) return null;
        var bytes = Encoding.Latin1.GetBytes(line).AsSpan();
        if (++Number == 1 && bytes.StartsWith(RecordReader.ByteOrderMark))
            bytes = bytes[RecordReader.ByteOrderMark.Length..];
        _isRefused = !_hasText && (bytes is [0, ..] || FileSignatures.WideEncoding(bytes) is not null);
        if (_isRefused) throw new UsageException("the input is UTF-16 or UTF-32; save it as UTF-8");
        _hasText |= !bytes.IsEmpty;
        return Utf8.IsValid(bytes)
            ? Encoding.UTF8.GetString(bytes)
            : throw new UsageException(
                $"line {Number} is not valid UTF-8; save text as UTF-8, and pass binary data with --hex or --base64");
    }

    /// <inheritdoc/>
    public void Dispose() => _reader.Dispose();
}
