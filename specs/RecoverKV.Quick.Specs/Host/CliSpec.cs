using System.CommandLine;
using RecoverKV.Host;
using RecoverKV.Host.Commands;

namespace RecoverKV.Specs.Host;

public sealed class CliSpec
{
    [Theory]
    [InlineData("bogus")]
    [InlineData("put")]
    [InlineData("put", "key")]
    [InlineData("put", "", "value")]
    [InlineData("put", "key", "value", "more")]
    [InlineData("put", "key", "value", "--bogus")]
    [InlineData("put", "key", "--bogus")]
    [InlineData("elect", "leader", "--observ", "--", "echo")]
    [InlineData("incr", "--by1")]
    [InlineData("watch", "--previos")]
    [InlineData("scan", "--revers")]
    [InlineData("get", "-k")]
    [InlineData("put", "key", "value", "--timeout", "soon")]
    [InlineData("put", "key", "value", "--timeout", "0")]
    [InlineData("put", "key", "value", "--timeout", "NaN")]
    [InlineData("put", "key", "value", "--contact", "4051")]
    [InlineData("put", "key", "value", "--timeout", "1e-9")]
    [InlineData("put", "key", "value", "--timeout", "1e300")]
    [InlineData("put", "key", "value", "--timeout", "Infinity")]
    [InlineData("put", "key", "value", "--timeout", "-1")]
    [InlineData("put", "key", "value", "--timeout", "")]
    [InlineData("put", "key", "value", "--file", "file")]
    [InlineData("put", "zz", "00", "--hex")]
    [InlineData("put", "00", "0", "--hex")]
    [InlineData("get", "abc", "--hex")]
    [InlineData("get", "key", "--contact", "host:0")]
    [InlineData("get", "key", "--contact", "a/b:1")]
    [InlineData("get", "key", "--contact", "ftp://host:1")]
    [InlineData("get", "key", "--contact", "[::1")]
    [InlineData("get", "key", "--contact", "[]:1")]
    [InlineData("get", "key", "--contact", "a..b:1")]
    [InlineData("check", "--grpc", "a/b:1")]
    [InlineData("stop", "")]
    [InlineData("get", "key", "--contact", "host:65536")]
    [InlineData("get", "key", "--contact", ",")]
    [InlineData("cas", "key", "value")]
    [InlineData("cas", "key", "value", "--uid", "0")]
    [InlineData("cas", "key", "value", "--uid", "x")]
    [InlineData("cas", "key", "value", "--uid", "3", "--absent")]
    [InlineData("partition", "node1", "--off", "--reachable", "node2")]
    [InlineData("load")]
    [InlineData("load", "")]
    [InlineData("load", "/")]
    [InlineData("load", "/no/such/file")]
    [InlineData("load", "file", "--format", "xml")]
    [InlineData("scan", "a", "--from", "b")]
    [InlineData("scan", "a", "--to", "b")]
    [InlineData("scan", "--from", "b", "--to", "a")]
    [InlineData("scan", "--from", "")]
    [InlineData("scan", "--limit", "-1")]
    [InlineData("scan", "--limit", "x")]
    [InlineData("scan", "zz", "--hex")]
    [InlineData("scan", "--after", "0", "--hex")]
    [InlineData("scan", "--keys-only", "--format", "ndjson")]
    [InlineData("dump", "--node", "node1")]
    [InlineData("dump", "")]
    [InlineData("dump", "/")]
    [InlineData("node")]
    [InlineData("node", "--config", "")]
    [InlineData("node", "--config", "/")]
    [InlineData("node", "--config", "/dev/null")]
    [InlineData("node", "--config", "/no/such/file.conf")]
    [InlineData("up", "--nodes", "0")]
    [InlineData("up", "--nodes", "many")]
    [InlineData("up", "--port", "70000")]
    [InlineData("up", "--grpc-port", "70000")]
    [InlineData("up", "--data", "")]
    [InlineData("up", "--set", "nonsense")]
    [InlineData("up", "--set", "recoverkv.nonsense=1", "--data", "/no/such/folder", "--fresh")]
    [InlineData("bench", "simple", "--json", "")]
    [InlineData("bench", "simple", "--json", "/")]
    [InlineData("up", "--set", "a b=1")]
    public async Task Wrong_usage_gets_one_line_and_exit_code_2(params string[] args)
    {
        using var terminal = new TestTerminal();
        Assert.Equal(2, await TestedCli.RunAsync(args, terminal.Terminal));
        Assert.Equal("", terminal.Output);
        Assert.StartsWith("recoverkv: ", terminal.Error, StringComparison.Ordinal);
        Assert.Equal(1, terminal.Error.Count(c => c == '\n'));
    }

    [Theory]
    [InlineData("--help")]
    [InlineData("put", "--help")]
    [InlineData("--version")]
    public async Task Help_and_version_are_no_errors(params string[] args)
    {
        using var terminal = new TestTerminal();
        Assert.Equal(0, await TestedCli.RunAsync(args, terminal.Terminal));
        Assert.Equal("", terminal.Error);
        Assert.NotEqual("", terminal.Output);
    }

    [Fact]
    public async Task What_is_interrupted_may_have_been_done()
    {
        using var terminal = new TestTerminal();
        using var interrupt = new CancellationTokenSource();
        var root = Cli.NewRoot("");
        var command = new Command("wait");
        command.SetAction(async (_, cancellation) =>
        {
            await interrupt.CancelAsync();
            cancellation.ThrowIfCancellationRequested();
        });
        root.Add(command);
        Assert.Equal(4, await Cli.InvokeAsync(root, ["wait"], terminal.Terminal, interrupt.Token));
        Assert.Equal(1, terminal.Error.Count(c => c == '\n'));
    }

    /// <summary>With options a put is a transaction, which costs more.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true, "--keep-lease")]
    [InlineData(true, "--ttl", "3")]
    [InlineData(true, "--lease", "3")]
    public void A_put_has_options_where_somebody_gave_one(bool has, params string[] args)
    {
        var command = new Command("put");
        var options = new KeyLifeOptions(command);
        var root = Cli.NewRoot("");
        root.Add(command);
        Assert.Equal(has, options.Read(Cli.Parse(root, ["put", .. args])) is not null);
    }
}
