using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

/// <summary>The commands of coordination, as they are typed: what they print, and their exit codes.</summary>
[Collection(nameof(ProcessWide))]
public sealed class CoordinationCommandsSpec : IAsyncDisposable
{
    private readonly FakeCluster _cluster = new();
    private readonly TemporaryFolder _folder = new();

    public async ValueTask DisposeAsync()
    {
        _folder.Dispose();
        await _cluster.DisposeAsync();
    }

    private async Task<(int Code, string Output, string Error)> RunAsync(string input, params string[] words)
    {
        using var terminal = new TestTerminal(input);
        string[] contact = ["--contact", _cluster.ContactPoints[0]];
        var program = Array.IndexOf(words, "--");
        var code = await TestedCli.RunAsync(
            program < 0 ? [.. words, .. contact] : [.. words[..program], .. contact, .. words[program..]],
            terminal.Terminal);
        return (code, terminal.Output, terminal.Error);
    }

    private async Task Prints(string expected, params string[] words) =>
        Assert.Equal((0, expected, ""), await RunAsync("", words));

    private async Task Fails(int code, string error, params string[] words) =>
        Assert.Equal((code, "", $"recoverkv: {error}\n"), await RunAsync("", words));

    [Fact]
    public async Task Help_in_the_shell_shows_only_what_can_be_typed_there()
    {
        var (code, output, error) = await RunAsync("help\nget --help\nload -h\n", "shell");
        Assert.Equal((0, ""), (code, error));
        Assert.Contains("\nRead and write keys:\n  put ", output, StringComparison.Ordinal);
        Assert.Contains("\nExamples:\n  get greeting\n", output, StringComparison.Ordinal);
        Assert.DoesNotContain("Run a cluster", output, StringComparison.Ordinal);
        Assert.DoesNotContain("--contact", output, StringComparison.Ordinal);
        Assert.DoesNotContain(" | ", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Old_revisions_are_read_until_they_are_compacted()
    {
        await RunAsync("", "put", "k", "one");
        await RunAsync("", "put", "k", "two");
        await Prints("one\n", "get", "k", "--revision", "2");
        await Prints("k\tone\n", "scan", "--revision", "2");
        await Fails(3, "not applied: the revision does not exist yet.", "get", "k", "--revision", "9");
        await Prints("", "compact", "3");
        await Fails(
            3, "not applied: the revision has been compacted; the oldest available is 3.",
            "get", "k", "--revision", "2");
        await Fails(3, "not applied: the revision has been compacted.", "compact", "3");
    }

    [LinuxFact]
    public async Task Changes_are_printed_or_given_to_a_program()
    {
        await RunAsync("", "put", "k", "one");
        await RunAsync("", "put", "k", "two");
        await RunAsync("", "delete", "k");
        await Prints("2 put k one\n3 put k two\n4 delete k\n", "watch", "k", "--revision", "2", "--limit", "3");
        var file = _folder.File("events");
        await Prints(
            "", "watch", "--revision", "2", "--limit", "3", "--exec",
            $"echo $RECOVERKV_EVENT $RECOVERKV_EVENT_KEY `cat` >> {file}");
        Assert.Equal("put k one\nput k two\ndelete k\n", await File.ReadAllTextAsync(file));
        await Fails(
            3, "the program exited with code 7; resume with --revision 2", "watch", "--revision", "2", "--", "sh", "-c",
            "exit 7");
    }

    [Fact]
    public async Task Transactions_are_written_as_for_etcdctl()
    {
        var (code, output, _) = await RunAsync("version(\"k\") = \"0\"\n\nput k v\n\nget k\n\n", "txn");
        Assert.Equal((0, "SUCCESS\n\nOK\n"), (code, output));
        (code, output, _) = await RunAsync("version(\"k\") = \"0\"\n\nput k v\n\nget k\n\n", "txn");
        Assert.Equal((1, "FAILURE\n\nk\nv\n"), (code, output));
        (code, output, _) = await RunAsync("val(`k`) = `v`\n\nget k\n\n\n", "txn");
        Assert.Equal((0, "SUCCESS\n\nk\nv\n"), (code, output));
    }

    [Theory]
    [InlineData("put --prev-kv a 3\nput --prev-kv d 4\nget a c", "OK\na\n1\n\nOK\n\na\n3\nb\n2\n")]
    [InlineData("del --prev-kv a c\nget --from-key b", "2\na\n1\nb\n2\n\nc\n0\n")]
    [InlineData("get --all-keys --sort-by VALUE --order DESCEND --keys-only", "b\na\nc\n")]
    [InlineData("put colour #ff # it\n# a comment\nget colour", null)]
    [InlineData("put \"x\\x41\" #ff\n# a comment\nget xA", "OK\n\nxA\n#ff\n")]
    [InlineData("put a {\"a\":1}\nput b it's\nget a c", "OK\n\nOK\n\na\n{\"a\":1}\nb\nit's\n")]
    [InlineData("get c a\nget a \"\"\nget a c --order descend --keys-only", "\na\n1\n\nb\na\n")]
    [InlineData("put a --ignore-value --lease=0\nget a", "OK\n\na\n1\n")]
    [InlineData("del a --perfix", null)]
    [InlineData("put a", null)]
    [InlineData("get a b --prefix", null)]
    [InlineData("get \"\"", null)]
    public async Task Requests_have_the_options_of_etcdctl(string requests, string? answers)
    {
        foreach (var (key, value) in new[] { ("a", "1"), ("b", "2"), ("c", "0") })
            await RunAsync("", "put", key, value);
        var (code, output, _) = await RunAsync($"\n{requests}\n\n\n", "txn");
        Assert.Equal(answers is null ? (2, "") : (0, $"SUCCESS\n\n{answers}"), (code, output));
    }

    [Theory]
    [InlineData("")]
    [InlineData("\nput a 90\nput b 11")]
    [InlineData("\nput a 90\n")]
    [InlineData("\nput a 90\n\n")]
    [InlineData("\nput a 90\n\nget a\n")]
    public async Task A_transaction_that_is_cut_off_does_nothing(string input)
    {
        var (code, output, error) = await RunAsync(input, "txn");
        Assert.Equal((2, ""), (code, output));
        Assert.StartsWith("recoverkv: incomplete transaction: expected an empty line", error, StringComparison.Ordinal);
        await Prints("", "scan");
    }

    [Fact]
    public async Task A_program_does_not_see_the_value_of_another_event()
    {
        await RunAsync("", "put", "k", "one");
        await RunAsync("", "delete", "k");
        var file = _folder.File("values");
        Environment.SetEnvironmentVariable("RECOVERKV_EVENT_VALUE", "stale");
        try
        {
            await Prints(
                "", "watch", "--revision", "2", "--limit", "2", "--exec",
                $"echo $RECOVERKV_EVENT [$RECOVERKV_EVENT_VALUE] >> {file}");
        }
        finally
        {
            Environment.SetEnvironmentVariable("RECOVERKV_EVENT_VALUE", null);
        }

        Assert.Equal("put [one]\ndelete []\n", await File.ReadAllTextAsync(file));
    }

    [Fact]
    public async Task Keys_end_with_their_lease()
    {
        var (code, id, _) = await RunAsync("", "lease", "grant", "600");
        Assert.Equal(0, code);
        id = id.Trim();
        await RunAsync("", "put", "k", "v", "--lease", id);
        var (_, shown, _) = await RunAsync("", "lease", "show", id);
        Assert.StartsWith($"{id} ttl 600 left ", shown, StringComparison.Ordinal);
        Assert.Equal(
            (0, "", "this cannot be taken back: `revert` skips keys with a lease or TTL\n"),
            await RunAsync("", "lease", "revoke", id));
        await Fails(1, "absent: k", "get", "k");
        await Fails(3, "not applied: the lease does not exist or has expired.", "put", "k", "v", "--lease", id);
    }

    [LinuxFact]
    public async Task A_program_has_a_lock_and_gives_its_code()
    {
        var file = _folder.File("token");
        var (code, _, _) = await RunAsync(
            "", "lock", "l", "--", "sh", "-c", $"echo $RECOVERKV_TOKEN $RECOVERKV_LOCK_KEY > {file}; exit 7");
        Assert.Equal(7, code);
        Assert.Matches("^2 l/[0-9a-f]+\n$", await File.ReadAllTextAsync(file));
        await Prints("", "scan");
    }

    [LinuxFact]
    public async Task A_program_that_writes_to_nobody_ends_as_in_a_shell()
    {
        var (code, _, _) = await RunAsync("", "lock", "l", "--", "sh", "-c", "kill -PIPE $$; exit 7");
        Assert.Equal(128 + 13, code);
    }

    [Fact]
    public async Task A_counter_counts()
    {
        var (first, second) = (await RunAsync("", "incr", "n"), await RunAsync("", "incr", "n", "--by", "-5"));

        Assert.Equal((0, "1\n", 0, "-4\n"), (first.Code, first.Output, second.Code, second.Output));
        Assert.Matches(@"\Ato take this back .* revert n --revision 3 .*\n\z", second.Error);
    }
}
