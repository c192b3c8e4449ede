using System.Buffers;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host.Records.Detection;

namespace RecoverKV.Host.Records;

/// <summary>Writes the records of a dump, and finds out whether <c>load</c> reads them back without
/// <c>--literal</c>. It runs the detection of <c>load</c> on the first MiB, so that the two cannot disagree.</summary>
/// <param name="format">The format.</param>
/// <param name="fileName">The name of the dump.</param>
internal sealed class DumpEncoder(RecordFormat format, string fileName)
{
    private readonly ArrayBufferWriter<byte> _start = new();
    private bool _valueEndsWithCr;

    /// <summary>Whether <c>load</c> is to be told the format, because the file name does not say it.</summary>
    public bool NeedsFormat => RecordFormat.Choose(null, fileName) != format;

    /// <summary>Writes one record. Returns null, or why the format cannot hold it.</summary>
    public string? Write(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, IBufferWriter<byte> output, long lease = 0)
    {
        var before = _start.WrittenCount;
        var sampled = before < Sample.MaxBytes;
        if (before == 0 && format is CsvFormat && IsBareHeader(key, value))
            _start.Write<byte>([(byte)'"', .. key, (byte)'"', (byte)',', .. value, (byte)'\n']);
        else if (format.Write(key, value, lease, sampled ? _start : output) is { } error)
            return error;
        if (sampled) output.Write(_start.WrittenSpan[before..]);
        _valueEndsWithCr |= value is [.., (byte)'\r'];
        return null;
    }

    /// <summary>Whether <c>load</c> would refuse or change the records written so far.</summary>
    public bool NeedsLiteral()
    {
        if (format is NdjsonFormat) return false;
        var bytes = _start.WrittenMemory[..Math.Min(_start.WrittenCount, Sample.MaxBytes)];
        if (format is TsvFormat && _valueEndsWithCr || TextFile.WideEncoding(bytes.Span) is not null) return true;
        var sample = new Sample(bytes, IsComplete: bytes.Length < Sample.MaxBytes);
        var options = new InputOptions(fileName) { Format = NeedsFormat ? format.Name : null };
        try
        {
            var layout = LayoutDetector.Detect(sample, options, new Findings());
            return !sample.Parse(format).SequenceEqual(
                layout.Records.Parse(layout.NewParser()), EqualityComparer<InputRecord>.Create(AreEqual));
        }
        catch (UsageException)
        {
            return true;
        }
    }

    /// <summary>Whether a record reads like a header and has nothing that CSV must quote.</summary>
    private static bool IsBareHeader(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        ColumnNames.ReadsLikeHeader(key, value) && !key.ContainsAny("\r\n"u8) && !value.ContainsAny("\r\n"u8);

    private static bool AreEqual(InputRecord a, InputRecord b) =>
        a.Record.Key.AsSpan().SequenceEqual(b.Record.Key) && a.Record.Value.AsSpan().SequenceEqual(b.Record.Value);
}
