using System.Text;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host;

namespace RecoverKV.Specs.Configuration;

/// <summary>The encodings in which a node's configuration file is accepted.</summary>
public sealed class FileEncodingSpec : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16LE")]
    [InlineData("utf-16BE")]
    [InlineData("utf-32LE")]
    [InlineData("utf-32BE")]
    public void A_byte_order_mark_selects_the_encoding(string name)
    {
        var encoding = Encoding.GetEncoding(name);
        var text = WithFourthLine("data = \"/tmp/caf\u00E9-\U0001F600\" # \u20AC");
        AssertPath("/tmp/caf\u00E9-\U0001F600", Load([.. encoding.Preamble, .. encoding.GetBytes(text)]).Data);
        if (name != "utf-8")
            Assert.Contains("without a byte order mark", Refusal(encoding.GetBytes(text)), StringComparison.Ordinal);
    }

    // Latin-1 turns each character below U+0100 into the byte of that value: 0x80 is the euro sign of Windows-1252.
    [Theory]
    [InlineData("# caf\u00E9\r\ndata = /tmp/x")]
    [InlineData("// \u0093quoted\u0094 \"\u0080\r\ndata = /tmp/x")]
    [InlineData("data = \"/tmp/x\" # \u00FC\u00DF")]
    [InlineData("# \u00F0\ndata = /tmp/x # \u00E2\n# \u00C3")]
    public void Windows_1252_bytes_in_a_comment_are_ignored(string line) =>
        AssertPath("/tmp/x", Load(Encoding.Latin1.GetBytes(WithFourthLine(line) + "# \u00E9")).Data);

    [Theory]
    [InlineData("data = \"/tmp/caf\u00E9\"", 4)]
    [InlineData("data = /tmp/caf\u00E9# comment", 4)]
    [InlineData("data = \"/tmp/#caf\u00E9\"", 4)]
    [InlineData("data = \"/tmp/\\\"//caf\u00E9\"", 4)]
    [InlineData("data = /tmp/x # \u00E9\r\nsecret = \"0123456789abcdef\u00E9\"", 5)]
    [InlineData("data = /tmp/x\r\nsecret = \"\"\"0123456789abcdef\r\n# \u00E9\"\"\"", 6)]
    [InlineData("d\u00E4ta = /tmp/x", 4)]
    public void Invalid_UTF_8_outside_a_comment_is_refused_with_its_line(string line, int number) => Assert.Equal(
        $"{_file}: Line {number} contains bytes that are not valid UTF-8 outside a comment. Save the file as UTF-8.",
        Refusal(Encoding.Latin1.GetBytes(WithFourthLine(line))));

    [Theory]
    [InlineData("data = \u201C/tmp/x\u201D", "a typographic quote (U+201C)")]
    [InlineData("data = \u2018/tmp/x\u2019", "a typographic quote (U+2018)")]
    [InlineData("data = \"/tmp/x\"\u200B", "an invisible character (U+200B)")]
    public void Pasted_punctuation_is_refused_outside_quotes(string line, string name) => Assert.Contains(
        $"Line 4 is not valid HOCON: found {name}", Refusal(Encoding.UTF8.GetBytes(WithFourthLine(line))),
        StringComparison.Ordinal);

    [Fact]
    public void Typographic_quotes_are_kept_in_quotes_and_ignored_in_comments() => AssertPath(
        "/tmp/\u201Cx\u201D",
        Load(Encoding.UTF8.GetBytes(WithFourthLine("data = \"/tmp/\u201Cx\u201D\" # \u201Cy\u201D"))).Data);

    [Fact]
    public void Lines_that_end_with_CR_alone_are_refused_by_name() => Assert.Contains(
        "ends with CR alone", Refusal(Encoding.UTF8.GetBytes(WithFourthLine("data = x").ReplaceLineEndings("\r"))),
        StringComparison.Ordinal);

    [Fact]
    public void An_unpaired_surrogate_in_a_UTF_16_value_is_refused_with_its_line()
    {
        var bytes = Encoding.Unicode.GetBytes("\uFEFF" + WithFourthLine("data = \"/tmp/~\""));
        bytes[Array.IndexOf(bytes, (byte)'~') + 1] = 0xD8;
        Assert.StartsWith(
            $"{_file}: Line 4 contains bytes that are not valid UTF-16 ", Refusal(bytes), StringComparison.Ordinal);
    }

    [Fact]
    public void A_replacement_character_that_the_file_really_contains_is_kept()
    {
        var text = WithFourthLine("data = \"/tmp/caf\uFFFD\"") + "# ";
        AssertPath("/tmp/caf\uFFFD", Load([.. Encoding.UTF8.GetBytes(text), 0xE9]).Data);
    }

    [Fact]
    public void The_size_limit_counts_bytes()
    {
        var text = ("\uFEFF" + WithFourthLine("data = /tmp/x") + "#").PadRight(128 * 1024, 'x');
        AssertPath("/tmp/x", Load(Encoding.Unicode.GetBytes(text)).Data);
        Assert.Equal(
            $"{_file}: The configuration file is larger than 256KiB.", Refusal(Encoding.Unicode.GetBytes(text + "x")));
    }

    private static string WithFourthLine(string line) =>
        $"recoverkv {{\r\nnode = a\r\nmembers = [\"a@127.0.0.1:1\"]\r\n{line}\r\n}}\r\n";

    private NodeSettings Load(byte[] bytes)
    {
        File.WriteAllBytes(_file, bytes);
        return NodeConfig.Load(_file, []);
    }

    private string Refusal(byte[] bytes) => Assert.Throws<InvalidSettingsException>(() => Load(bytes)).Message;

    private static void AssertPath(string expected, string actual) => Assert.Equal(Path.GetFullPath(expected), actual);
}
