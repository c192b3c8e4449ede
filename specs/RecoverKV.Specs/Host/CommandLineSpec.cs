using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using RecoverKV.Host;
using RecoverKV.Host.Commands;
using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

/// <summary>The command line as people type it: units, addresses, etcdctl's habits, typos and the tab key.</summary>
public sealed class CommandLineSpec
{
    [Theory]
    [InlineData("30", 30.0)]
    [InlineData("1e2", 100.0)]
    [InlineData("1ms", 0.001)]
    [InlineData("1.5s", 1.5)]
    [InlineData("5m", 300.0)]
    [InlineData("1h30m15s", 5415.0)]
    [InlineData("2 minutes", 120.0)]
    [InlineData("1d", 86_400.0)]
    [InlineData("25h", null)]
    [InlineData("0s", null)]
    [InlineData("-5s", null)]
    [InlineData("1h30", null)]
    [InlineData("1M", null)]
    [InlineData("1.2.3s", null)]
    [InlineData("s", null)]
    [InlineData("", null)]
    [InlineData("NaN", null)]
    public void A_duration_is_seconds_or_has_units(string text, double? seconds) =>
        Assert.Equal(seconds, Arguments.SecondsOf(text, 0.001, 86_400));

    [Theory]
    [InlineData("get k", "--timeout")]
    [InlineData("put k v", "--ttl")]
    [InlineData("lock l", "--ttl")]
    [InlineData("elect e v", "--wait")]
    [InlineData("check", "--timeout")]
    [InlineData("bench mixed", "--duration")]
    [InlineData("bench watch", "--warmup")]
    public void Time_options_take_units(string line, string option)
    {
        using var terminal = new TestTerminal();
        var parsed = Cli.Parse(Cli.NewProgram(terminal.Terminal), [.. line.Split(' '), option, "2m"]);
        Assert.Equal(120, parsed.GetValue<double>(option));
    }

    [Theory]
    [InlineData("db1, db2:7", "db1:4051,db2:7")]
    [InlineData("\uFEFFdb1\r\ndb2:7;\u00A0db3\r\n", "db1:4051,db2:7,db3:4051")]
    [InlineData("10.0.0.1", "10.0.0.1:4051")]
    [InlineData("[::1],::1,[::1]:7", "[::1]:4051,[::1]:4051,[::1]:7")]
    [InlineData("http://db1:7/,HTTP://db2", "db1:7,db2:4051")]
    public void An_address_needs_no_port_and_may_be_a_url(string text, string expected) =>
        Assert.Equal(expected, string.Join(',', Contacts.Parse(text, "--contact", () => false)));

    [Theory]
    [InlineData("4051")]
    [InlineData("::1:4051")]
    [InlineData("db1:")]
    [InlineData("http://")]
    [InlineData("http://db1:7/path")]
    [InlineData("https://db1:7")]
    public void An_unclear_address_or_https_without_tls_is_refused(string text) =>
        Assert.Throws<UsageException>(() => Contacts.Parse(text, "--contact", () => false));

    [Fact]
    public void Https_is_accepted_with_tls() => Assert.Equal(["a:7"], Contacts.Parse("https://a:7", "", () => true));

    [Theory]
    [InlineData("--endpoints=http://@ get a/1", "x\n")]
    [InlineData("--endpoints @ --timeout 5s get --prefix a/", "a/1\nx\na/2\ny\n")]
    [InlineData("get a/ --prefix --keys-only --endpoints=@", "a/1\na/2\n")]
    [InlineData("-c @ get --all-keys --print-value-only", "x\ny\nz\n")]
    [InlineData("-c @ get a/2 --from-key --limit 1", "a/2\ny\n")]
    [InlineData("-c @ get a/ --prefix --rev 2", "a/1\nx\n")]
    [InlineData("-c @ get c --prefix", "")]
    [InlineData(
        "-c @ del --prefix a/", "deleted 2\n",
        "to take this back (while the history has space): recoverkv revert a/ --prefix --revision 5 --contact @ "
        + "--profile none\n")]
    [InlineData("-c @ watch --prefix b --prev-kv --rev 2 --limit 1", "4 put b z\n")]
    [InlineData("--json lease --endpoints @ grant 5 --id 9", "{\"lease\":9,\"ttl\":5}\n")]
    public async Task The_habits_of_etcdctl_work(string line, string output, string error = "")
    {
        await using var cluster = new FakeCluster { Room = new(1 << 20, KeepSeconds: 0) };
        foreach (var pair in new[] { "a/1 x", "a/2 y", "b z" }) await CommandRun.OfAsync(cluster, $"put {pair}");
        Assert.Equal(
            new CommandRun(0, output, error.Replace("@", cluster.ContactPoints[0])),
            await CommandRun.OfAsync(line.Replace("@", cluster.ContactPoints[0]).Split(' ')));
    }

    [Theory]
    [InlineData("stauts", "unknown command \"stauts\"; did you mean status?")]
    [InlineData("GET k", "unknown command \"GET\"; did you mean get?")]
    [InlineData("set k v", "unknown command \"set\"; did you mean put?")]
    [InlineData("compaction 5", "unknown command \"compaction\"; did you mean compact?")]
    [InlineData("xyzzy get k", "unknown command \"xyzzy\" (see --help)")]
    [InlineData("lease keepalive 7", "unknown command \"lease keepalive\"; did you mean keep-alive?")]
    [InlineData("help env", "unknown topic \"env\"; did you mean environment?")]
    [InlineData("help wach", "unknown command \"wach\"; did you mean watch?")]
    [InlineData("put k v --tll 5", "unknown option --tll; did you mean --ttl?")]
    [InlineData("put k v --tll=5", "unknown option --tll=5; did you mean --ttl?")]
    [InlineData("get -prefix k", "unknown option -prefix; did you mean --prefix?")]
    [InlineData("get k -w json", "unknown option -w; did you mean --json?")]
    [InlineData("--endpoint=a get k", "unknown option --endpoint=a; did you mean --endpoints?")]
    [InlineData("--stale get k", "unknown option --stale; the options of a command go after its name")]
    [InlineData("put k -xyzzy", "unknown option -xyzzy; put -- before")]
    [InlineData("--endpoints=a", "expected a command after --endpoints")]
    [InlineData("get ", "the key must not be empty")]
    [InlineData("del --prefix ", "the prefix must not be empty")]
    [InlineData("get k --limit 1", "--keys-only and --limit require --prefix")]
    [InlineData("get k --prefix --with-uid", "--available, --with-uid and --with-revisions apply only")]
    [InlineData("scan --json --format csv", "scan: --json and --format cannot")]
    public async Task A_mistake_is_named(string line, string error)
    {
        var run = await CommandRun.OfAsync(line.Split(' '));
        Assert.Equal((2, ""), (run.Code, run.Output));
        Assert.StartsWith($"recoverkv: {error}", run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("gte k", "unknown command \"gte\"; did you mean get?")]
    [InlineData("exti", "unknown command \"exti\"; did you mean exit?")]
    [InlineData("txn", "the command \"txn\" is not available in the shell")]
    public async Task The_shell_names_an_unknown_command(string line, string error)
    {
        await using var cluster = new FakeCluster();
        var run = await CommandRun.OfAsync(cluster, "shell", line);
        Assert.Equal(2, run.Code);
        Assert.StartsWith($"recoverkv: {error}", run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData]
    [InlineData("get")]
    [InlineData("del")]
    [InlineData("lease", "grant")]
    public async Task The_help_command_prints_the_page_of_the_help_option(params string[] command)
    {
        var page = (await CommandRun.OfAsync([.. command, "--help"])).Output;
        Assert.Contains("Usage:", page, StringComparison.Ordinal);
        Assert.Equal(CommandRun.Success(page), await CommandRun.OfAsync(["help", .. command]));
    }

    [LinuxTheory]
    [InlineData("sta", "status")]
    [InlineData("help lease g", "grant")]
    [InlineData("--endpoints a : 7 lease ''", "grant revoke keep-alive list show")]
    [InlineData("help en", "environment")]
    [InlineData("limits ''", "show raise")]
    [InlineData("member delete n1 --d", "--dry-run")]
    [InlineData("get k --re", "--revision")]
    [InlineData("del k --pre", "--prefix --previous")]
    [InlineData("bench mixed --distribution ''", "uniform zipf")]
    [InlineData("watch --format = n", "ndjson")]
    [InlineData("completion ''", "bash zsh")]
    [InlineData("--contact ''", "")]
    [InlineData("lock l -- ls --t", "")]
    public async Task Bash_completes_commands_options_and_choices(string words, string expected)
    {
        var script = (await CommandRun.OfAsync(["completion", "bash"])).Output
            + $"COMP_WORDS=(recoverkv {words}); COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1))\n"
            + "_recoverkv; echo \"${COMPREPLY[*]}\"";
        using var bash = Process.Start(new ProcessStartInfo("bash", ["-c", script]) { RedirectStandardOutput = true })!;
        Assert.Equal($"{expected}\n", await bash.StandardOutput.ReadToEndAsync());
    }

    [Fact]
    public async Task Without_a_node_a_command_suggests_up_and_succeeds_once_a_node_is_there()
    {
        await using var cluster = new FakeCluster();
        using var reserved = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        reserved.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        using var terminal = new TestTerminal();
        var put = TestedCli.RunAsync(
            ["put", "k", "v", "--timeout", "5m", "--contact", $"{reserved.LocalEndPoint}"], terminal.Terminal);
        await Poll.UntilAsync(() => terminal.Error.Contains("run `recoverkv up --port ", StringComparison.Ordinal));
        Assert.False(put.IsCompleted);

        reserved.Listen();
        await using var client = new NetworkStream(await reserved.AcceptAsync(), ownsSocket: true);
        using var node = new TcpClient();
        await node.ConnectAsync(IPAddress.Loopback, cluster.Nodes[0].Port);
        _ = client.CopyToAsync(node.GetStream());
        _ = node.GetStream().CopyToAsync(client);
        Assert.Equal(0, await put);
        Assert.Equal(CommandRun.Success("v\n"), await CommandRun.OfAsync(cluster, "get k"));
    }

    [Fact]
    public async Task A_node_that_is_slow_to_respond_gets_no_hint()
    {
        await using var cluster = new FakeCluster();
        cluster.Nodes[0].IsSilent = true;
        var run = await CommandRun.OfAsync(cluster, "get k --timeout 500ms");
        Assert.Equal(3, run.Code);
        Assert.DoesNotContain("recoverkv up", run.Error, StringComparison.Ordinal);
    }
}
