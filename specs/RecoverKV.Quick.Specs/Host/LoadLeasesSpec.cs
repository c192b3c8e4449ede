using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

/// <summary>A key that had a lease does not return as a permanent one.</summary>
public sealed class LoadLeasesSpec : IAsyncLifetime
{
    private const string Refusal = "the key has a lease or TTL";
    private readonly FakeCluster _source = new();
    private readonly FakeCluster _target = new();

    public Task InitializeAsync() => CommandRun.OfAsync(
        _source, "shell", "lease grant 1h --id 7\nput a/k 1\nput a/lock 2 --lease 7\nput a/t 3 --ttl 1h\n");

    public async Task DisposeAsync()
    {
        await _source.DisposeAsync();
        await _target.DisposeAsync();
    }

    [Theory]
    [InlineData("scan a/ --revision 4 --format ndjson", "ndjson", 0, 2, "a/k\n")]
    [InlineData("get a/ --prefix --json", "ndjson", 0, 2, "a/k\n")]
    [InlineData("get a/lock --json", "ndjson", 0, 2, "")]
    [InlineData("dump --format ndjson --include-leased", "ndjson", 0, 2, "a/k\n")]
    [InlineData("dump --include-leased", "tsv", 2, 0, "")]
    [InlineData("dump --format csv", "csv", 0, 0, "a/k\n")]
    [InlineData("scan a/", "tsv", 2, 0, "a/k\n")]
    [InlineData("scan a/ --format csv", "csv", 2, 0, "a/k\n")]
    public async Task An_export_and_its_load_store_no_leased_key(
        string line, string format, int exportCode, int loadCode, string keys)
    {
        var export = await CommandRun.OfAsync(_source, line);
        var load = await CommandRun.OfAsync(_target, $"load - --format {format}", export.Output);

        Assert.Equal((exportCode, loadCode), (export.Code, load.Code));
        Assert.Contains("--include-leased", export.Error + load.Error);
        Assert.Equal(keys, (await CommandRun.OfAsync(_target, "scan --keys-only")).Output);
    }

    [Theory]
    [InlineData("scan a/", true)]
    [InlineData("scan a/ --include-leased", false)]
    public async Task A_scan_lists_leased_keys_on_a_terminal_or_if_asked(string line, bool onTerminal) => Assert.Equal(
        CommandRun.Success("a/k\t1\na/lock\t2\na/t\t3\n"), await CommandRun.OfAsync(_source, line, "", onTerminal));

    [Fact]
    public async Task Apply_refuses_leased_keys_and_load_stores_them_if_asked()
    {
        var dump = (await CommandRun.OfAsync(_source, "dump --format ndjson --include-leased")).Output;

        var apply = await CommandRun.OfAsync(_target, "apply - --format ndjson --prefix a/", dump);
        var load = await CommandRun.OfAsync(_target, "load - --format ndjson --include-leased", dump);

        Assert.Equal((2, 0), (apply.Code, load.Code));
        Assert.Contains(Refusal, apply.Error);
        Assert.Equal(CommandRun.Success("a/k\t1\na/lock\t2\na/t\t3\n"), await CommandRun.OfAsync(_target, "scan"));
    }

    [Theory]
    [InlineData("key,value,TTL\nb,1,\nc,1,0\na/lock,2,30\n", "csv")]
    [InlineData("lease\tkey\tvalue\n0\tb\t1\n7\ta/lock\t2\n", "tsv")]
    [InlineData("""[{"key":"b","value":"1","Session":null},{"key":"a/lock","value":"2","Session":"adf4"}]""", "json")]
    [InlineData("""{"key":"a/lock","value":"2","lease":-4}""", "ndjson", "--literal")]
    public async Task Every_format_with_further_fields_can_show_a_lease(string input, params string[] options)
    {
        var run = await CommandRun.OfAsync(["load", "-", "--dry-run", "--format", .. options], input);

        Assert.Contains(Refusal, run.Error);
        Assert.EndsWith("bad 1\n", run.Output);
    }
}
