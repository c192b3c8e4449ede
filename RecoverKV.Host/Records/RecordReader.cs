using System.Runtime.CompilerServices;
using RecoverKV.Client;

namespace RecoverKV.Host.Records;

/// <summary>Reads the records of an input of any length in bounded memory. For one caller at a time.</summary>
/// <param name="input">The input.</param>
/// <param name="parser">Splits it into records.</param>
/// <param name="maxRecordBytes">A record that is still incomplete at this length is refused.</param>
/// <param name="firstLine">The number of the first line.</param>
internal sealed class RecordReader(
    Stream input, RecordParser parser, int maxRecordBytes = 8 * 1024 * 1024, long firstLine = 1)
{
    /// <summary>How much of a refused line is skipped in search of its end. The line may be endless.</summary>
    private const int MaxSkippedBytes = 64 * 1024 * 1024;

    private readonly byte _lineEnd = parser.LineEnd;
    private byte[] _buffer = new byte[128 * 1024];
    private int _start;
    private int _end;
    private bool _last;
    private long _line = firstLine;

    /// <summary>U+FEFF in UTF-8.</summary>
    public static ReadOnlySpan<byte> ByteOrderMark => [0xEF, 0xBB, 0xBF];

    /// <summary>How many bytes of the input have been consumed.</summary>
    public long Position { get; private set; }

    /// <summary>How many blank lines were skipped.</summary>
    public long Blank { get; private set; }

    /// <summary>How many leased keys were left out.</summary>
    public long Leased { get; private set; }

    /// <summary>Whether a record that shows a lease may become a permanent key. Otherwise it is bad.</summary>
    public bool IncludesLeased { get; set; }

    private ReadOnlySpan<byte> Unread => _buffer.AsSpan(_start, _end - _start);

    /// <summary>The longest record that can hold a key and value of this size. JSON needs up to six bytes for one, and
    /// a record may have other fields.</summary>
    public static int MaxRecordBytes(int keyAndValueBytes) => (6 * keyAndValueBytes) + (64 * 1024);

    /// <summary>Every record, the bad ones too.</summary>
    /// <exception cref="UsageException">The input is malformed, and reading cannot resume.</exception>
    public async IAsyncEnumerable<InputRecord> ReadAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        while (_end < ByteOrderMark.Length && !_last) await FillAsync(cancellation);
        if (parser.AllowsByteOrderMark && Unread.StartsWith(ByteOrderMark)) Advance(ByteOrderMark.Length);
        while (true)
        {
            if (TryTake(out var record))
            {
                yield return record;
            }
            else if (_last)
            {
                Advance(_end - _start);
                yield break;
            }
            else if (_end - _start >= maxRecordBytes)
            {
                yield return new InputRecord(_line, default, $"the record is longer than {maxRecordBytes} bytes");
                await SkipLineAsync(cancellation);
            }
            else
            {
                await FillAsync(cancellation);
            }
        }
    }

    private bool TryTake(out InputRecord item)
    {
        while (parser.Read(Unread, _last, out item) is >= 0 and var length)
        {
            item = item with { Line = _line + item.Line };
            Advance(length);
            if (item is { ShowsLease: true, Error: null } && !IncludesLeased)
                item = item with { Error = "the key has a lease or TTL; `load --include-leased` makes it permanent" };
            if (item.Kind == InputKind.Record) return true;
            if (item.Kind == InputKind.Blank) Blank++;
            else if (item.Kind == InputKind.Leased) Leased++;
        }

        return false;
    }

    /// <summary>Skips a record that is too long. It stops the load if the record does not end with its first line,
    /// because the lines inside a value must not be read as records.</summary>
    private async Task SkipLineAsync(CancellationToken cancellation)
    {
        if (!parser.CanSkipLines) throw new UsageException($"line {_line}: cannot continue after this record");
        var (line, start, quotes) = (_line, Position, 0L);
        var spansLines = Unread.Contains(_lineEnd);
        while (!spansLines)
        {
            var end = Unread.IndexOf(_lineEnd);
            var length = end < 0 ? _end - _start : end + 1;
            if (parser.HasQuotedFields) quotes += Unread[..length].Count((byte)'"');
            Advance(length);
            if (end >= 0 || _last) break;
            if (Position - start > (long)maxRecordBytes + MaxSkippedBytes)
                throw new UsageException($"line {line}: no end of the line within {ByteSize.Down(Position - start)}");
            await FillAsync(cancellation);
        }

        if (spansLines || quotes % 2 != 0)
            throw new UsageException($"line {line}: a quoted field is too long, or its closing quote is missing");
    }

    private void Advance(int count)
    {
        _line += Unread[..count].Count(_lineEnd);
        _start += count;
        Position += count;
    }

    private async Task FillAsync(CancellationToken cancellation)
    {
        if (_start > 0)
        {
            _buffer.AsSpan(_start, _end - _start).CopyTo(_buffer);
            _end -= _start;
            _start = 0;
        }

        if (_end == _buffer.Length) Array.Resize(ref _buffer, Math.Min(_buffer.Length * 2, maxRecordBytes));
        var read = await input.ReadAsync(_buffer.AsMemory(_end), cancellation);
        _last = read == 0;
        _end += read;
    }
}
