using System.Text;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host;
using RecoverKV.Host.Shell;
using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

/// <summary>What commands say about taking their changes back. Each case starts at revision 4.</summary>
public sealed class UndoHintSpec : IAsyncLifetime
{
    private const string Good = "a/1\t1\na/2\t2\nb\t3\n", Load = "load - --format tsv";
    private readonly FakeCluster _cluster = new();

    public Task InitializeAsync() => RunAsync("shell", "put a/1 1\nput a/2 2\nput b 3\n");

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData("put a/1 x", "a/1 --revision 5")]
    [InlineData("put a/1 x --ttl 1h", "a/1 --revision 5")]
    [InlineData("put new x --json", "new --revision 5")]
    [InlineData("put ff00 00 --hex", "ff00 --hex --revision 5")]
    [InlineData("cas new x --absent", "new --revision 5")]
    [InlineData("incr b", "b --revision 5")]
    [InlineData("delete b", "b --revision 5")]
    [InlineData("delete a --prefix --json", "a --prefix --revision 5")]
    [InlineData("txn", "a/ --prefix --revision 5", "\nput a/1 x\ndel a/2\ndel absent\n\n\n")]
    [InlineData("txn", "--all-keys --revision 5", "\nput b x\ndel a/ --prefix\n\n\n")]
    [InlineData(Load, "a/ --prefix --revision 5..7", "a/1\tx\na/3\ty\na/1\tz\n")]
    [InlineData("revert a/ --prefix --to-revision 1", "a/ --prefix --revision 5")]
    public async Task The_printed_command_takes_a_change_back(string line, string revert, string input = "")
    {
        var run = await RunAsync(line, input);

        Assert.NotEqual(Good, (await RunAsync("scan")).Output);
        Assert.Matches(@"(?m)^to take this back \(until \S+Z, while the history has space\): recoverkv", run.Error);
        Assert.Contains($": recoverkv revert {revert} --contact", run.Error);
        Assert.Equal((0, Good), (await PasteAsync(run), (await RunAsync("scan")).Output));
    }

    [Theory]
    [InlineData("cas b x --absent")]
    [InlineData("delete absent")]
    [InlineData("txn", "\ndel absent\nget b\n\n\n")]
    [InlineData("revert b --to-revision 4")]
    [InlineData(Load)]
    public async Task A_command_that_changes_nothing_offers_nothing(string line, string input = "") =>
        Assert.DoesNotContain("back", (await RunAsync(line, input)).Error);

    [Theory]
    [InlineData("put c x --ttl 1h", false, "revision 5 cannot be taken back: `revert` skips keys with a lease or TTL")]
    [InlineData("lease revoke 7", false, "this cannot be taken back: `revert` skips keys with a lease or TTL")]
    [InlineData("delete b", true, "revision 5 cannot be taken back: the key history has no space")]
    public async Task One_line_says_why_there_is_no_way_back(string line, bool isOutgrown, string error)
    {
        await RunAsync("lease grant 1h --id 7");
        _cluster.Room = _cluster.Room with { IsOutgrown = isOutgrown };

        var run = await RunAsync(line);

        Assert.Equal(0, run.Code);
        Assert.StartsWith(error, Assert.Single(run.Error.TrimEnd().Split('\n')));
    }

    [Theory]
    [InlineData("--ttl 1h", "--revision 5")]
    [InlineData("--ttl 1h", "--to-revision 4")]
    [InlineData("--lease 7", "--revision 5")]
    public async Task A_key_is_made_permanent_again_only_by_a_revert_that_names_it(string life, string target)
    {
        await RunAsync("shell", $"lease grant 1h --id 7\nput b x {life}\n");

        var prefix = await RunAsync($"revert b --prefix {target}");
        var dryRun = await RunAsync($"revert b {target} --dry-run");
        var named = await RunAsync($"revert b {target}");

        Assert.StartsWith("skipped b: leased\n", prefix.Output);
        Assert.Matches("puts +b\n +undo +not possible", dryRun.Output);
        Assert.Equal((0, Good), (named.Code, (await RunAsync("scan")).Output));
        Assert.Contains(", has no lease or TTL", (await RunAsync("history b --limit 1 --diff")).Output);
    }

    [Theory]
    [InlineData("put c x --ttl 1h", "c --revision 5", "leased")]
    [InlineData("put b x --ttl 1h\nput b y --ttl 1h", "b --revision 6", "leased")]
    [InlineData("put b x --ttl 1h\nput b y --ttl 1h", "b --revision 5", "changed since")]
    public async Task Other_keys_with_a_TTL_are_skipped_even_if_named(string puts, string revert, string reason)
    {
        await RunAsync("shell", $"{puts}\n");

        var run = await RunAsync($"revert {revert}");

        Assert.Equal(ExitCode.Negative, run.Code);
        Assert.EndsWith($": {reason}\nrestored 0, deleted 0, skipped 1\n", run.Output);
    }

    [Theory]
    [InlineData("put b x --ttl 1h", "with `revert` until")]
    [InlineData("put c x --ttl 1h", "not possible")]
    [InlineData("put a/1 x --ttl 1h\nput a/2 x --ttl 1h", "not possible")]
    public async Task The_dry_run_of_a_transaction_knows_which_TTL_can_be_taken_back(string puts, string undo) =>
        Assert.Contains($"  undo     {undo}", (await RunAsync("txn --dry-run", $"\n{puts}\n\n\n")).Output);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_large_delete_names_leases_only_if_a_key_has_one(bool hasLease)
    {
        await RunAsync(Load, string.Concat(Enumerable.Range(0, 4200).Select(i => $"big/{i}\tv\n")));
        if (hasLease) await RunAsync("put big/z v --ttl 1h");

        var run = await RunAsync("delete big/ --prefix");

        Assert.Contains(hasLease ? "except any keys with a lease or TTL)" : "while the history has space)", run.Error);
    }

    [Fact]
    public async Task A_load_says_that_revisions_of_others_lie_in_between()
    {
        var hasWritten = false;
        _cluster.Intercept = (_, message, _) =>
        {
            if (!Puts(message, "y") || hasWritten) return false;
            hasWritten = true;
            _cluster.Write(WriteRequestCodec.Create(
                Actors.State.KeyValueState.OfSequencer, 1, 0, [new(OperationKind.Put, "b", "other"u8.ToArray())]));
            return false;
        };

        var run = await RunAsync(Load, "a/1\tx\na/1\ty\n");

        Assert.Contains("with all that others wrote to this prefix in between", run.Error);
        Assert.Equal((0, Good.Replace("3", "other")), (await PasteAsync(run), (await RunAsync("scan")).Output));
    }

    [Fact]
    public async Task After_an_outage_the_command_also_covers_a_write_with_an_unknown_outcome()
    {
        _cluster.Intercept = (node, message, _) => Puts(message, "y") && (node.IsSilent = node.Answer(message) != null);

        var run = await RunAsync($"{Load} --timeout 1", "a/1\tx\na/1\ty\n");
        (_cluster.Intercept, _cluster.Nodes[0].IsSilent) = ((_, _, _) => false, false);

        Assert.Equal((ExitCode.Unknown, "y\n"), (run.Code, (await RunAsync("get a/1")).Output));
        Assert.Contains("did not respond): recoverkv revert a/1 --to-revision 4", run.Error);
        Assert.Equal((0, Good), (await PasteAsync(run), (await RunAsync("scan")).Output));
    }

    [Fact]
    public async Task A_put_with_an_unknown_outcome_points_to_the_history()
    {
        _cluster.Intercept = (_, message, _) => Puts(message, "x");

        var run = await RunAsync("put b x --timeout 1");

        Assert.Equal(ExitCode.Unknown, run.Code);
        Assert.Matches(@"\Arecoverkv: outcome unknown: .* If it was applied, `history` shows .*\n\z", run.Error);
    }

    [Theory]
    [InlineData("delete a/ --prefix", "")]
    [InlineData("txn", "\ndel a/ --prefix\n\n\n")]
    [InlineData("revert a/ --prefix --to-revision 1", "")]
    [InlineData(Load, "a/1\tx\na/2\ty\n")]
    public async Task A_dry_run_compares_its_size_with_the_space_of_the_history(string line, string input)
    {
        var fits = await RunAsync($"{line} --dry-run", input);
        _cluster.Room = new UndoRoom(100, 300);
        var tooLarge = await RunAsync($"{line} --dry-run", input);

        Assert.Matches("`revert` .*until 2", fits.Output + fits.Error);
        Assert.Matches("warning: .*the key history has no space", tooLarge.Error);
        Assert.Equal((0, 0, Good), (fits.Code, tooLarge.Code, (await RunAsync("scan")).Output));
    }

    [Theory]
    [InlineData("revert a/ --prefix --revision 5", "", 3)]
    [InlineData(Load, "a/1\tx\na/2\ty\n", 3)]
    [InlineData(Load, "a/1\tx\na/1\ty\nb\tz\n", 0)]
    public async Task A_dry_run_fails_if_its_growth_exceeds_the_quota(string line, string input, int code)
    {
        await RunAsync("delete a/ --prefix");
        _cluster.Room = _cluster.Room with { FreeBytes = 100 };

        var run = await RunAsync($"{line} --dry-run", input);

        Assert.Equal((code, code != 0), (run.Code, run.Error.Contains("store full: this needs about 128 bytes")));
    }

    [Fact]
    public async Task The_dry_run_of_a_load_works_without_a_cluster()
    {
        _cluster.Nodes[0].Stop();

        var unnamed = await CommandRun.OfAsync($"{Load} --dry-run".Split(' '), Good);

        Assert.Equal((0, "would load 3, bad 0\n"), (unnamed.Code, unnamed.Output));
        Assert.Contains("permissions, space and undo were not checked", unnamed.Error);
        Assert.Equal(unnamed, await RunAsync($"{Load} --dry-run --timeout 0.2", Good));
    }

    [Fact]
    public async Task A_skipped_key_names_the_option_that_overwrites_it()
    {
        await RunAsync("shell", "put b x\nput b y\n");

        Assert.Contains("use --to-revision 4\n", (await RunAsync("revert b --revision 5")).Error);
    }

    [Theory]
    [InlineData("4..3", "expected a revision")]
    [InlineData("0..3", "expected a revision")]
    [InlineData("3..", "expected a revision")]
    [InlineData("2..3 --from somewhere", "takes only one revision")]
    public async Task Invalid_revisions_are_refused(string revisions, string error)
    {
        var run = await RunAsync($"revert b --revision {revisions}");

        Assert.Equal(ExitCode.Usage, run.Code);
        Assert.Contains(error, run.Error);
    }

    [Theory]
    [InlineData(11, true, "n", "", true, "11")]
    [InlineData(11, true, "y", "", true, "0")]
    [InlineData(11, true, "n", " --yes", false, "0")]
    [InlineData(11, false, "n", "", false, "0")]
    [InlineData(10, true, "n", "", false, "0")]
    public async Task At_a_terminal_a_revert_asks_before_it_deletes_many_keys(
        int keys, bool isTerminal, string answer, string option, bool asks, string left)
    {
        await RunAsync(Load, string.Concat(Enumerable.Range(0, keys).Select(i => $"k{i}\tv\n")));
        using var error = new StringWriter();
        var terminal = new Terminal(new MemoryStream(Encoding.UTF8.GetBytes(answer)), Stream.Null, error)
        {
            InputIsTerminal = isTerminal,
            ErrorIsTerminal = true,
        };

        await Cli.RunAsync(
            $"revert k --prefix --to-revision 4 -c {_cluster.ContactPoints[0]}{option}".Split(' '), terminal);

        Assert.Equal(asks, $"{error}".Contains("Overwrite or delete 11 keys? [y/N]"));
        Assert.Equal(asks, $"{error}".Contains("deletes  k0"));
        Assert.Equal($"{left}\n", (await RunAsync("scan k --count-only")).Output);
    }

    private static bool Puts(IClientMessage message, string value) => message is WriteBatch batch && batch.Requests
        .SelectMany(request => request.Operations).Any(put => Encoding.UTF8.GetString(put.Value.Span) == value);

    private static async Task<int> PasteAsync(CommandRun run) =>
        (await CommandRun.OfAsync([.. WordSplitter.Split(run.Error.TrimEnd().Split("): recoverkv ")[1])])).Code;

    private Task<CommandRun> RunAsync(string line, string input = "") => CommandRun.OfAsync(_cluster, line, input);
}
