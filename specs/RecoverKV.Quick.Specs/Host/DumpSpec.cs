using System.Globalization;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host;
using RecoverKV.Host.Commands;
using RecoverKV.Host.Records;
using Version = RecoverKV.Client.Contracts.Version;

namespace RecoverKV.Specs.Host;

public sealed class DumpSpec : IDisposable
{
    private readonly TestTerminal _terminal = new();
    private readonly string _folder = Directory.CreateTempSubdirectory("recoverkv-dump").FullName;

    public void Dispose()
    {
        _terminal.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task All_items_go_to_the_standard_output()
    {
        Assert.Equal(0, await DumpAsync("-", "tsv", ("a", "1"), ("b", "2\t3")));
        Assert.Equal("a\t1\nb\t2\t3\n", _terminal.Output);
        Assert.Equal("dumped 2", _terminal.Error.Trim());
    }

    [Fact]
    public async Task Keys_that_are_no_users_are_left_out()
    {
        Assert.Equal(0, await DumpAsync("-", "ndjson", ("a", "1"), ("\0grpc-client/id", "node1"), ("\0b", "2")));
        Assert.Equal(2, _terminal.Output.TrimEnd('\n').Split('\n').Length);
        Assert.DoesNotContain("grpc", _terminal.Output, StringComparison.Ordinal);
        Assert.Equal("dumped 2", _terminal.Error.Trim());
    }

    [Fact]
    public async Task What_the_format_cannot_hold_is_left_out_and_named()
    {
        Assert.Equal(2, await DumpAsync("-", "tsv", ("a", "1"), ("tab\there", "2"), ("b", "two\nlines")));
        Assert.Equal("a\t1\n", _terminal.Output);
        Assert.Contains("key tab\\there: tsv cannot hold a key with a tab", _terminal.Error, StringComparison.Ordinal);
        Assert.Contains("left out 2", _terminal.Error, StringComparison.Ordinal);
        Assert.Contains("--format ndjson", _terminal.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, "\"1\"}\n", "left out 1 key with a lease or TTL")]
    [InlineData(true, "\"lease\":7}\n", "included 1 key with a lease or TTL")]
    public async Task Leased_keys_are_left_out_unless_they_are_asked_for(bool include, string output, string note)
    {
        Assert.Equal(
            0, await DumpCommand.RunAsync(_terminal.Terminal, WithLock(), "-", new NdjsonFormat(), include));
        Assert.EndsWith(output, _terminal.Output, StringComparison.Ordinal);
        Assert.StartsWith(note, _terminal.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_dump_that_load_would_misread_fails_and_names_the_option_that_reads_it()
    {
        Assert.Equal(2, await DumpAsync("-", "tsv", ("a", "1\r")));
        Assert.Equal("a\t1\r\n", _terminal.Output);
        Assert.Contains("`load --literal`", _terminal.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_result_can_be_json()
    {
        var file = Path.Combine(_folder, "dump");
        Assert.Equal(
            0, await DumpCommand.RunAsync(_terminal.Terminal, WithLock(), file, RecordFormat.All[0], json: true));
        Assert.Equal(
            """
            {"dumped":1,"unrepresentable":0,"leased":1,"leasedIncluded":false,"format":"tsv","needsLiteral":false}
            """,
            _terminal.Output.Trim());
    }

    [Fact]
    public async Task A_dump_that_fails_leaves_the_file_before_it()
    {
        var file = Path.Combine(_folder, "dump.csv");
        Assert.Equal(0, await DumpAsync(file, "csv", ("a", "1,2")));
        Assert.Equal("a,\"1,2\"\n", await File.ReadAllTextAsync(file));
        await Assert.ThrowsAsync<NotDoneException>(() => DumpCommand.RunAsync(
            _terminal.Terminal, Broken(), file, RecordFormat.Choose("csv", null)));
        Assert.Equal("a,\"1,2\"\n", await File.ReadAllTextAsync(file));
        Assert.Equal([file], Directory.GetFiles(_folder));
    }

    [LinuxFact]
    public async Task A_dump_over_a_public_file_is_private_and_what_stands_beside_it_stays()
    {
        if (OperatingSystem.IsWindows()) return;
        var (file, link, other) = (
            Path.Combine(_folder, "dump"), Path.Combine(_folder, "link"), Path.Combine(_folder, "dump.partial"));
        await File.WriteAllTextAsync(file, "old");
        await File.WriteAllTextAsync(other, "another's");
        File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.OtherRead);
        File.CreateSymbolicLink(link, "dump");
        Assert.Equal(0, await DumpAsync(link, "tsv", ("a", "1")));
        Assert.Equal("a\t1\n", await File.ReadAllTextAsync(file));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
        Assert.Equal("dump", new FileInfo(link).LinkTarget);
        Assert.Equal([file, other, link], Directory.GetFiles(_folder).Order());
    }

    [LinuxFact]
    public async Task A_new_dump_is_private()
    {
        if (OperatingSystem.IsWindows()) return;
        var file = Path.Combine(_folder, "dump.ndjson");
        Assert.Equal(0, await DumpAsync(file, "ndjson", ("db/password", "hunter2")));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
    }

    /// <summary>Whoever has it open goes on with it, such as a shell whose output it is.</summary>
    [LinuxFact]
    public async Task What_is_named_by_a_descriptor_is_written_where_it_is()
    {
        if (!OperatingSystem.IsLinux()) return;
        var file = Path.Combine(_folder, "log");
        await File.WriteAllTextAsync(file, "before\n");
        using (var open = File.OpenHandle(file, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite))
        {
            var name = string.Create(
                CultureInfo.InvariantCulture, $"/proc/self/fd/{open.DangerousGetHandle()}");
            Assert.Equal(0, await DumpAsync(name, "tsv", ("a", "1")));
            Assert.Equal("before\na\t1\n".Length, RandomAccess.GetLength(open));
        }

        Assert.Equal("before\na\t1\n", await File.ReadAllTextAsync(file));
        Assert.Equal([file], Directory.GetFiles(_folder));
    }

    [Fact]
    public async Task A_place_that_cannot_be_written_is_named()
    {
        var error = await Assert.ThrowsAsync<CommandFailedException>(
            () => DumpAsync(Path.Combine(_folder, "no", "such", "folder"), "tsv"));
        Assert.StartsWith("cannot write ", error.Message, StringComparison.Ordinal);
    }

    private Task<int> DumpAsync(string file, string format, params (string Key, string Value)[] items) =>
        DumpCommand.RunAsync(_terminal.Terminal, Items(items), file, RecordFormat.Choose(format, null));

    private static async IAsyncEnumerable<ScanItem> Items((string Key, string Value)[] items)
    {
        foreach (var (key, value) in items) yield return new ScanItem(key, new Version(new Key(value).Bytes, 1));
        await Task.CompletedTask;
    }

    private static async IAsyncEnumerable<ScanItem> WithLock()
    {
        await foreach (var item in Items([("a", "1")])) yield return item;
        yield return new ScanItem("lock", new Version(default, 2), new KeyNumbers(2, 2, 1, Lease: 7));
    }

    private static async IAsyncEnumerable<ScanItem> Broken()
    {
        yield return new ScanItem("z", new Version(default, 1));
        await Task.CompletedTask;
        throw new NotDoneException("the node is gone");
    }
}
