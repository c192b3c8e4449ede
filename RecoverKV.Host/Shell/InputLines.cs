using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using System.Text.Unicode;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host.Records;

namespace RecoverKV.Host.Shell;

/// <summary>The lines of an input. Used by one caller at a time.</summary>
internal sealed class InputLines(Stream input) : IDisposable
{
    private StreamReader? _reader;
    private bool _hasText, _isRefused;

    /// <summary>The number of the last line, from 1.</summary>
    public int Number { get; private set; }

    /// <summary>The next line; null at the end.</summary>
    /// <exception cref="UsageException">It is not UTF-8. The next call continues after it, or returns null if the whole
    /// input has another encoding.</exception>
    public async Task<string?> ReadAsync(CancellationToken cancellation)
    {
        if (_isRefused || await ReadBytesAsync(cancellation) is not { } line) return null;
        var bytes = Encoding.Latin1.GetBytes(line).AsSpan();
        if (++Number == 1 && bytes.StartsWith(RecordReader.ByteOrderMark))
            bytes = bytes[RecordReader.ByteOrderMark.Length..];
        _isRefused = !_hasText && (TextFile.LacksMark(line) || TextFile.WideEncoding(bytes) is not null);
        if (_isRefused) throw new UsageException($"the input {TextFile.NoMark}");
        _hasText |= !bytes.IsEmpty;
        return Utf8.IsValid(bytes)
            ? Encoding.UTF8.GetString(bytes)
            : throw new UsageException(
                $"line {Number} is not valid UTF-8; save text as UTF-8, and pass binary data with --hex or --base64");
    }

    /// <inheritdoc/>
    public void Dispose() => _reader?.Dispose();

    // A line of UTF-8 with a character for each byte, because decoding invalid bytes could turn two keys into one.
    private async Task<string?> ReadBytesAsync(CancellationToken cancellation)
    {
        _reader ??= new(await AsUtf8Async(cancellation), Encoding.Latin1, detectEncodingFromByteOrderMarks: false);
        try
        {
            return await _reader.ReadLineAsync(cancellation);
        }
        catch (DecoderFallbackException)
        {
            _isRefused = true;
            throw new UsageException($"the input after line {Number} is not valid UTF-16 or UTF-32; save it as UTF-8");
        }
    }

    private async Task<Stream> AsUtf8Async(CancellationToken cancellation)
    {
        var pipe = PipeReader.Create(input, new(leaveOpen: true));
        var start = (await pipe.ReadAsync(cancellation)).Buffer;
        var wide = TextFile.WideEncoding(start.ToArray());
        pipe.AdvanceTo(start.Start);
        // A terminal reports the end of its input only once.
        return start.IsEmpty ? Stream.Null
            : wide is null ? pipe.AsStream()
            : Encoding.CreateTranscodingStream(pipe.AsStream(), wide, Encoding.UTF8);
    }
}
