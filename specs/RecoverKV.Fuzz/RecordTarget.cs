using System.Buffers;
using System.IO.Compression;
using System.Text;
using RecoverKV.Host;
using RecoverKV.Host.Records;
using RecoverKV.Host.Records.Detection;
using RecoverKV.Simulation;

namespace RecoverKV.Fuzz;

/// <summary>What <c>load</c> reads. An input is either refused with a message or read to its end, and what was read
/// can be written again.</summary>
internal static class RecordTarget
{
    private const int MaxRecordLength = 64 * 1024;

    private static readonly byte[][] Words =
    [
        .. new[]
        {
            "\"", "\"\"", ",", "\t", "\r\n", "\n", "{", "}", "\\u", "\\ud800", "\"key\":", "\"keyBase64\":\"", "[", "]",
            "\r", ";", "=", "'", "# ", "//", "null", "sep=;\n", "key,value\n", "\"kvs\":[", "\"flags\":0,",
        }.Select(Encoding.UTF8.GetBytes),
        [0xEF, 0xBB, 0xBF], [0xFF], [0xFF, 0xFE],
    ];

    private static readonly string[] SavedFiles =
    [
        "Settings\t\r\n\t\r\nKey\tValue\tNote\r\na\t\"x \"\"y\"\"\"\t\r\n",
        "sep=;\r\nname;value\r\na;1,5\r\n;\r\nb;\"x\ny\"\r\n",
        "a, 1\rb, \"2\"\r",
        "# comment\nexport A=\"x\\n\ny\" # z\nB='1'\nC=\n",
        "{\"Key\":\"a\",\"Value\":{\"b\":[1,null]}}\n\n{\"key\":1,\"value\":true}\n",
        "// comment\n{\n \"a\": 1,\n \"b\": \"\\u00e9\",\n}\n",
        "[{\"key\":\"a\",\"value\":[{}]},[\"b\",2]]",
        "{\"header\":{\"revision\":2},\"kvs\":[{\"key\":\"YQ==\",\"value\":\"MQ==\",\"lease\":0}],\"count\":1}",
        "[{\"key\":\"a\",\"flags\":0,\"value\":\"MQ==\"}]",
    ];

    /// <summary>The literal reading of each format, and detection.</summary>
    public static IEnumerable<Target> All => [.. RecordFormat.All.Select(Literal), Detected()];

    private static Target Literal(RecordFormat format) => new(
        $"records ({format.Name})", random => Valid(format, random), bytes => Decode(format, bytes),
        e => e is UsageException)
    {
        Words = Words,
        // A line of one byte is an error of its own, with its text; the reader's first buffer.
        Fixed = 512 * 1024,
        PerByte = 1024,
    };

    private static Target Detected() => new("records (detected)", Saved, Detect, e => e is UsageException)
    {
        Words = Words,
        // A sample each for the file, for gzip and for the encoding, and what gzip can expand to.
        Fixed = 8 * 1024 * 1024,
        PerByte = 4096,
        MaxLength = 256 * 1024,
    };

    private static byte[] Saved(Prng random)
    {
        var encoding = random.OneOf(Encoding.UTF8, Encoding.UTF8, Encoding.UTF8, Encoding.Unicode);
        var mark = encoding is UTF8Encoding ? random.OneOf("", "\uFEFF") : "\uFEFF";
        var bytes = encoding.GetBytes(mark + random.OneOf(SavedFiles));
        if (random.Below(8) > 0) return bytes;
        using var compressed = new MemoryStream();
        using (var gzip = new GZipStream(compressed, CompressionLevel.Fastest)) gzip.Write(bytes);
        return compressed.ToArray();
    }

    private static void Detect(byte[] bytes)
    {
        foreach (var item in DetectAsync(bytes).ToBlockingEnumerable())
        {
            if (item is { Error: null, Record: not { Key.Length: > 0, Value: not null } })
                throw new InvalidDataException($"Line {item.Line} is neither a record nor an error.");
        }
    }

    private static async IAsyncEnumerable<InputRecord> DetectAsync(byte[] bytes)
    {
        await using var stream = new Pieces(bytes);
        var input = await RecordInput.OpenAsync(
            stream, new InputOptions("-"), MaxRecordLength, Timeout.InfiniteTimeSpan, CancellationToken.None);
        if (input.Notes.Any(note => note.Any(char.IsControl)))
            throw new InvalidDataException("A note has a control character.");
        await foreach (var item in input.Reader.ReadAsync(CancellationToken.None)) yield return item;
    }

    private static byte[] Valid(RecordFormat format, Prng random)
    {
        var output = new ArrayBufferWriter<byte>();
        for (var i = random.Below(5); i >= 0; i--)
        {
            var value = random.OneOf("", "b", "a,b", "say \"hi\"", "Ä✓", "two\r\nlines", "\ttab");
            format.Write(Encoding.UTF8.GetBytes($"key{i}"), Encoding.UTF8.GetBytes(value), output);
        }

        return output.WrittenSpan.ToArray();
    }

    private static void Decode(RecordFormat format, byte[] bytes)
    {
        using var input = new Pieces(bytes);
        var reader = new RecordReader(input, format, MaxRecordLength);
        var output = new ArrayBufferWriter<byte>(1024);
        foreach (var item in reader.ReadAsync(CancellationToken.None).ToBlockingEnumerable())
        {
            if (item.Error is not null) continue;
            output.ResetWrittenCount();
            if (format.Write(item.Record.Key, item.Record.Value, output) is { } error)
                throw new InvalidDataException(error);
            format.Read(output.WrittenSpan, last: true, out var again);
            if (again.Error is { } wrong) throw new InvalidDataException(wrong);
            if (!again.Record.Key.AsSpan().SequenceEqual(item.Record.Key)
                || !again.Record.Value.AsSpan().SequenceEqual(item.Record.Value))
                throw new InvalidDataException($"The record of line {item.Line} was written as another one.");
        }

        if (reader.Position != bytes.Length)
            throw new InvalidDataException($"{reader.Position} of {bytes.Length} bytes were read.");
    }

    /// <summary>Gives some bytes at a time, as a pipe does.</summary>
    private sealed class Pieces(byte[] bytes) : MemoryStream(bytes, writable: false)
    {
        private readonly Prng _random = new((ulong)bytes.Length);

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            ValueTask.FromResult(
                Read(buffer.Span[..Math.Min(buffer.Length, 1 + _random.Below(_random.OneOf(100, 100_000)))]));
    }
}
