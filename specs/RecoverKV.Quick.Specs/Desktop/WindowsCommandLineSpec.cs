using RecoverKV.Host;
using RecoverKV.Host.Commands.Programs;

namespace RecoverKV.Specs.Desktop;

public sealed class WindowsCommandLineSpec
{
    [Theory]
    [InlineData(@"C:\a\", @"C:\a\", @"C:\a\")]
    [InlineData("", "\"\"", "\"\"")]
    [InlineData(@"a b\", "\"a b\\\\\"", "\"a b\\\\\"")]
    [InlineData("a&b", "a&b", "\"a&b\"")]
    [InlineData("a\"&b", "\"a\\\"&b\"", "\"a\"\"&b\"")]
    [InlineData("5%", "5%", "\"5%RECOVERKV_PERCENT%\"")]
    public void An_argument_is_quoted_for_its_reader(string argument, string forProgram, string forBatchFile)
    {
        Assert.Equal(forProgram, WindowsCommandLine.Of("t.exe", [argument]).Arguments);
        Assert.EndsWith($"/s /c \"\"t.CMD\" {forBatchFile}\"", WindowsCommandLine.Of("t.CMD", [argument]).Arguments);
    }

    [Fact]
    public void A_batch_file_gets_no_line_break() => Assert.Contains(
        "line break", Assert.Throws<UsageException>(() => WindowsCommandLine.Of("t.bat", ["a\nb"])).Message);

    [Fact]
    public void A_bare_name_finds_the_batch_file_and_not_the_script_for_Unix()
    {
        using var folder = new TemporaryFolder();
        File.WriteAllText(folder.File("tool"), "");
        Assert.Null(WindowsCommandLine.Find("tool", folder.Path));
        File.WriteAllText(folder.File("tool.cmd"), "");
        Assert.Equal(folder.File("tool.cmd"), WindowsCommandLine.Find("tool", $"missing;;\"{folder.Path}\""));
        Assert.Equal(folder.File("tool.cmd"), WindowsCommandLine.Find(folder.File("tool"), ""));
    }

    [Fact]
    public void Typed_lines_are_UTF_8_up_to_Ctrl_Z()
    {
        using var input = new TypedInput(new StringReader("Zürich\r\n\r\n\u001A\r\nlater"));
        using var bytes = new MemoryStream();
        while (input.ReadByte() is >= 0 and var next) bytes.WriteByte((byte)next);
        Assert.Equal("Zürich\n\n"u8.ToArray(), bytes.ToArray());
    }
}
