using System.Buffers;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host.Records.Detection;

namespace RecoverKV.Host.Records;

/// <summary>What <c>load</c> does with an output if it is not given <c>--literal</c>.</summary>
internal enum ReadBack
{
    Exact,

    /// <summary>It fails.</summary>
    Refused,

    /// <summary>It succeeds with other data, so the writer has to fail.</summary>
    Changed,
}

/// <summary>Writes the records of a dump or scan, and finds out whether <c>load</c> reads them back without
/// <c>--literal</c>. It runs the detection of <c>load</c> on the first MiB, so that the two cannot disagree.</summary>
/// <param name="format">The format.</param>
/// <param name="fileName">The name of the dump.</param>
internal sealed class DumpEncoder(RecordFormat format, string fileName)
{
    private readonly ArrayBufferWriter<byte> _start = new();
    private bool _valueEndsWithCr;

    private bool NeedsFormat => RecordFormat.Choose(null, fileName) != format;

    /// <summary>Writes one record. Returns null, or why the format cannot hold it.</summary>
    public string? Write(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, IBufferWriter<byte> output, long lease = 0)
    {
        var before = _start.WrittenCount;
        var sampled = before < Sample.MaxBytes;
        if (before == 0 && lease == 0 && format is CsvFormat && IsBareHeader(key, value))
            _start.Write<byte>([(byte)'"', .. key, (byte)'"', (byte)',', .. value, (byte)'\n']);
        else if (format.Write(key, value, lease, sampled ? _start : output) is { } error)
            return error;
        if (sampled) output.Write(_start.WrittenSpan[before..]);
        _valueEndsWithCr |= value is [.., (byte)'\r'];
        return null;
    }

    /// <summary>What <c>load</c> does with the records written so far, with or without <c>--format</c>.</summary>
    public ReadBack Check()
    {
        if (format is NdjsonFormat) return ReadBack.Exact;
        var bytes = _start.WrittenMemory[..Math.Min(_start.WrittenCount, Sample.MaxBytes)];
        if (format is TsvFormat && _valueEndsWithCr || TextFile.WideEncoding(bytes.Span) is not null)
            return ReadBack.Changed;
        var sample = new Sample(bytes, IsComplete: bytes.Length < Sample.MaxBytes);
        var (unnamed, named) = (Check(sample, null), Check(sample, format.Name));
        if (unnamed == ReadBack.Changed || named == ReadBack.Changed) return ReadBack.Changed;
        return NeedsFormat ? named : unnamed;
    }

    /// <summary>Tells the user if <c>load</c> needs an option.</summary>
    public void Report(ReadBack result, TextWriter error)
    {
        var command = $"`load --literal{(NeedsFormat ? $" --format {format.Name}" : "")}`";
        if (result == ReadBack.Refused) error.WriteLine($"read this output with {command}, because it is ambiguous");
        if (result == ReadBack.Changed)
            error.WriteLine(
                $"{Failures.Prefix}the output is complete, but `load` would take some of its data for a line ending, a "
                + $"header or the like; use --format ndjson, or read it with {command}");
    }

    private ReadBack Check(Sample sample, string? named)
    {
        try
        {
            var layout = LayoutDetector.Detect(sample, new InputOptions(fileName) { Format = named }, new Findings());
            var read = layout.Records.Parse(layout.NewParser()).ToList();
            return sample.Parse(format).SequenceEqual(read, EqualityComparer<InputRecord>.Create(AreEqual))
                ? ReadBack.Exact
                : read.Exists(record => record.Error is not null) ? ReadBack.Refused : ReadBack.Changed;
        }
        catch (UsageException)
        {
            return ReadBack.Refused;
        }
    }

    /// <summary>Whether a record reads like a header and has nothing that CSV must quote.</summary>
    private static bool IsBareHeader(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        ColumnNames.ReadsLikeHeader(key, value) && !key.ContainsAny("\r\n"u8) && !value.ContainsAny("\r\n"u8);

    private static bool AreEqual(InputRecord a, InputRecord b) =>
        a.Record.Key.AsSpan().SequenceEqual(b.Record.Key) && a.Record.Value.AsSpan().SequenceEqual(b.Record.Value);
}
