using System.Buffers;
using System.Text;
using CsCheck;
using RecoverKV.Host.Records;
using RecoverKV.Host.Records.Detection;

namespace RecoverKV.Specs.Host;

/// <summary>A dump is loaded exactly, with <c>--literal</c> if <c>dump</c> says so.</summary>
public sealed class DumpAndLoadSpec
{
    /// <summary>Pieces that mean something to detection. Each character stands for one byte.</summary>
    private static readonly string[] Pieces =
    [
        "a", "1", "key", "value", "Title", "sep=", "# ", " ", "\t", "\r", "\n", ",", ";", "=", "\"", "{", "[", "\0",
        "'", "-", "@", "formula-escaped",
        "\u00EF\u00BB\u00BF", "\u00FF\u00FE", "\u001F\u008B\u0008", "PK\u0003\u0004",
    ];

    private static readonly Gen<string> Field =
        Gen.Int[0, Pieces.Length - 1].Select(i => Pieces[i]).Array[0, 3].Select(pieces => string.Concat(pieces));

    [Theory]
    [InlineData("tsv")]
    [InlineData("csv")]
    [InlineData("ndjson")]
    public Task Any_bytes_come_back(string format) =>
        Gen.Select(Field.Where(key => key.Length > 0), Field).Array[0, 4].SampleAsync(
            async records =>
            {
                var (written, read, _) = await RoundTripAsync(format, records);
                Assert.Equal(written, read);
            },
            iter: 500);

    [Theory]
    [InlineData("csv", "key", "value", false)]
    [InlineData("csv", "a", "ends with CR\r", false)]
    [InlineData("csv", "a", "\u00FF\0;\"\n", false)]
    [InlineData("csv", "\u00FF\u00FE", "1", true)]
    [InlineData("tsv", "a", "1", false)]
    [InlineData("tsv", "key", "value", true)]
    [InlineData("tsv", "a", "ends with CR\r", true)]
    [InlineData("tsv", "\u00EF\u00BB\u00BFa", "1", true)]
    public async Task The_option_is_asked_for_only_where_it_is_needed(
        string format, string key, string value, bool needed)
    {
        var (written, read, literal) = await RoundTripAsync(format, [(key, value), ("\u00FF\u00FF", "last")]);
        Assert.Equal(written, read);
        Assert.Equal(needed, literal);
    }

    [Fact]
    public async Task A_value_that_ends_with_cr_is_noticed_beyond_the_first_mib()
    {
        var (written, read, literal) = await RoundTripAsync("tsv", [("a", new string('v', 1 << 20)), ("b", "x\r")]);
        Assert.Equal(written, read);
        Assert.True(literal);
    }

    private static async Task<(List<(string, string)> Written, List<(string, string)> Read, bool Literal)>
        RoundTripAsync(string format, (string Key, string Value)[] records)
    {
        var (name, bytes) = ($"dump.{format}", Encoding.Latin1);
        var encoder = new DumpEncoder(RecordFormat.Choose(format, null), name);
        var output = new ArrayBufferWriter<byte>();
        var written = new List<(string, string)>();
        foreach (var (key, value) in records.OrderBy(r => r.Key, StringComparer.Ordinal))
        {
            if (encoder.Write(bytes.GetBytes(key), bytes.GetBytes(value), output) is null) written.Add((key, value));
        }

        var options = new InputOptions(name) { Literal = encoder.Check() != ReadBack.Exact };
        using var file = new MemoryStream(output.WrittenSpan.ToArray());
        var input = await RecordInput.OpenAsync(
            file, options, 8 << 20, Timeout.InfiniteTimeSpan, CancellationToken.None);
        var read = new List<(string, string)>();
        await foreach (var item in input.Reader.ReadAsync(CancellationToken.None))
            read.Add((item.Error ?? bytes.GetString(item.Record.Key), bytes.GetString(item.Record.Value ?? [])));
        return (written, read, options.Literal);
    }
}
