using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

/// <summary>What one command writes, another reads back exactly, or one of them fails.</summary>
public sealed class ReadBackSpec : IAsyncLifetime
{
    private readonly FakeCluster _source = new();
    private readonly FakeCluster _target = new();

    public static TheoryData<string, string> Pairs => new()
    {
        { "dump", "tsv" }, { "dump --format csv", "csv" }, { "dump --format ndjson", "ndjson" }, { "scan", "tsv" },
        { "scan --format csv", "csv" }, { "scan --json", "ndjson" }, { "get --all-keys --json", "ndjson" },
    };

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _source.DisposeAsync();
        await _target.DisposeAsync();
    }

    [Theory]
    [MemberData(nameof(Pairs))]
    public async Task An_export_is_loaded_exactly_or_one_command_fails(string export, string format)
    {
        (string Key, string Value)[] records =
        [
            ("a", "1\r"), ("key", "value"), ("Name", "Value"), ("\uFEFFa", "1"), ("\"a\"", "\"1\""), ("a", "1\t"),
            ("a", "1\n"), ("=a", "'1"), ("YQ==", "MQ=="), ("sep=", ""),
        ];
        foreach (var (key, value) in records)
        {
            await PutAsync(key, value);
            await PutAsync("\uFFFD", "last");
            // Unlike a CommandRun, it keeps carriage returns.
            using var written = new TestTerminal();
            var code = await TestedCli.RunAsync(
                [.. export.Split(' '), "-c", _source.ContactPoints[0]], written.Terminal);
            var load = await CommandRun.OfAsync(_target, $"load - --format {format}", written.Output);

            // The row "sep=," is how a spreadsheet declares its delimiter.
            var expected = (format, key) is ("csv", "sep=") ? 2 : 0;
            if (format != "tsv") Assert.Equal((key, expected, 0), (key, code, load.Code));
            if ((code, load.Code) == (0, 0)) Assert.Equal(await KeysAsync(_source), await KeysAsync(_target));
            foreach (var cluster in new[] { _source, _target }) await CommandRun.OfAsync(cluster, "delete --all-keys");
        }
    }

    [Theory]
    [InlineData("k", "=1+1", "k,'=1+1,formula-escaped\n")]
    [InlineData("k", "@SUM(1,2)", "k,\"'@SUM(1,2)\",formula-escaped\n")]
    [InlineData("k", " -1+5", "k,' -1+5,formula-escaped\n")]
    [InlineData("k", "a;+b;'c", "k,a;'+b;''c,formula-escaped\n")]
    [InlineData("=2*3", "'quoted", "'=2*3,''quoted,formula-escaped\n")]
    [InlineData("k", "-5", "k,-5\n")]
    // These are as every release has written them.
    [InlineData("k", "'=1+1", "k,'=1+1\n")]
    [InlineData("k", "'=A(1,2)", "k,\"'=A(1,2)\"\n")]
    public async Task A_csv_cell_is_no_formula_and_loads_exactly(string key, string value, string row)
    {
        await PutAsync(key, value);

        Assert.Equal(row, (await CommandRun.OfAsync(_source, "dump --format csv")).Output);
        Assert.Equal(row, (await CommandRun.OfAsync(_source, "scan --format csv")).Output);
        foreach (var load in new[] { "load - --format csv", "load - --format csv --literal" })
        {
            Assert.Equal(0, (await CommandRun.OfAsync(_target, load, row)).Code);
            Assert.Equal(await KeysAsync(_source), await KeysAsync(_target));
            await CommandRun.OfAsync(_target, "delete --all-keys");
        }
    }

    [Fact]
    public async Task A_formula_that_is_not_escaped_loads_as_it_is()
    {
        await CommandRun.OfAsync(_target, "load - --format csv", "a,=1+1\nb,'@x\n");

        Assert.Equal("a\t=1+1\nb\t'@x\n", (await CommandRun.OfAsync(_target, "scan")).Output);
    }

    [Theory]
    [InlineData("")]
    [InlineData("secret")]
    [InlineData("two\nlines\n")]
    public async Task A_raw_value_is_put_back_exactly(string value)
    {
        await PutAsync("k", value);

        await CommandRun.OfAsync(_target, "put k -", (await CommandRun.OfAsync(_source, "get k --raw")).Output);

        Assert.Equal(await KeysAsync(_source), await KeysAsync(_target));
    }

    private static async Task<string> KeysAsync(FakeCluster cluster) =>
        (await CommandRun.OfAsync(cluster, "scan --hex")).Output;

    private async Task PutAsync(string key, string value) =>
        Assert.Equal(0, (await CommandRun.OfAsync(["put", "-c", _source.ContactPoints[0], "--", key, value])).Code);
}
