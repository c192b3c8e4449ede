using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

/// <summary>An empty prefix, as a variable that is not set leaves it, never selects all keys.</summary>
public sealed class AllKeysSpec : IAsyncLifetime
{
    private const string Stored = "a\t1\nb\t2\n";
    private readonly FakeCluster _cluster = new();

    public Task InitializeAsync() => RunAsync("put a 1\nput b 2\nrole add shop");

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData("get '' --prefix")]
    [InlineData("get '' --from-key")]
    [InlineData("scan ''")]
    [InlineData("watch '' --limit 0")]
    [InlineData("history '' --prefix")]
    [InlineData("delete '' --prefix")]
    [InlineData("delete ' ' --base64 --prefix")]
    [InlineData("revert '' --prefix --to-revision 1 --yes")]
    [InlineData("role grant-permission shop readwrite '' --prefix")]
    [InlineData("role grant-permission shop readwrite '' --from-key")]
    [InlineData("role revoke-permission shop '' --prefix")]
    [InlineData("txn", "\ndelete '' --prefix\n\n\n")]
    [InlineData("txn", "\ndelete '' --from-key\n\n\n")]
    [InlineData("role grant-permission shop read '' zzz")]
    [InlineData("txn", "\ndelete '' zzz\n\n\n")]
    [InlineData("txn", "\nget '' --prefix\n\n\n")]
    public async Task An_empty_prefix_is_refused(string line, string input = "")
    {
        var run = await CommandRun.OfAsync(
            ["-c", _cluster.ContactPoints[0], .. RecoverKV.Host.Shell.WordSplitter.Split(line)], input);

        Assert.Equal((2, ""), (run.Code, run.Output));
        Assert.Contains("the prefix must not be empty; to select all keys, use --all-keys", run.Error);
        Assert.Equal(Stored, (await RunAsync("scan")).Output);
    }

    [Theory]
    [InlineData("delete --prefix", "KEY is missing")]
    [InlineData("delete a --all-keys", "--all-keys cannot be used with")]
    [InlineData("scan --all-keys --from b", "--all-keys cannot be used with")]
    [InlineData("dump --prefix ''", "must not be empty")]
    public async Task A_missing_or_contradicted_prefix_is_refused(string line, string error)
    {
        var run = await RunAsync(line);

        Assert.Equal((2, ""), (run.Code, run.Output));
        Assert.Contains(error, run.Error);
    }

    [Theory]
    [InlineData("get --all-keys", "a\n1\nb\n2\n")]
    [InlineData("scan --all-keys", Stored)]
    [InlineData("watch --all-keys --revision 2 --limit 2", "2 put a 1\n3 put b 2\n")]
    [InlineData("delete --all-keys", "deleted 2\n")]
    [InlineData("revert --all-keys --to-revision 1", "restored 0, deleted 2, skipped 0\n")]
    [InlineData("txn", "SUCCESS\n\n2\n", "\ndelete --all-keys\n\n\n")]
    public async Task The_option_selects_all_keys(string line, string output, string input = "")
    {
        var run = await CommandRun.OfAsync(_cluster, line, input);

        Assert.Equal((0, output), (run.Code, run.Output));
    }

    private Task<CommandRun> RunAsync(string lines) => CommandRun.OfAsync(_cluster, "shell", $"{lines}\n");
}
