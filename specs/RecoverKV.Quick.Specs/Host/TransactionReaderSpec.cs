using System.IO.Pipelines;
using System.Text;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands;
using RecoverKV.Host.Shell;
using RecoverKV.Host.Transactions;
using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

/// <summary>How <c>txn</c> reads comparisons, and input that follows the transaction.</summary>
public sealed class TransactionReaderSpec : IAsyncLifetime
{
    private readonly FakeCluster _cluster = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData("a", "1", "value(\"a\")=\"1\"", 0)]
    [InlineData("a", "1", "value(\"a\")= \"2\"", 1)]
    [InlineData("a", "1", "value(\"a\") !=\"2\"", 0)]
    [InlineData("a", "1", " value ( \"a\" )\t==\t1 # comment", 0)]
    [InlineData("a", "1", "ver(a)>0", 0)]
    [InlineData("a", "1", "mod('a')<-1", 1)]
    [InlineData(" a\")=b", "=) ", "value(\" a\\\")=b\")=\"=) \"", 0)]
    [InlineData("a)=b", "=", "value(a)=b) = =", 0)]
    [InlineData("a", "1", "value(\"a\")>=\"1\"", 2)]
    [InlineData("a", "1", "value(\"a\")=", 2)]
    [InlineData("a", "1", "value(\"a\")=1 2", 2)]
    public async Task A_comparison_takes_any_spacing(string key, string value, string comparison, int code)
    {
        await RunAsync("", "put", key, value);
        Assert.Equal(code, (await RunAsync($"{comparison}\n\n\n\n", "txn")).Code);
    }

    [Theory]
    [InlineData("create(\u201Ck\u201D) = \"0\"", "put k second", "line 1: found a typographic quote (U+201C)")]
    [InlineData("create(\u2018k\u2019) = \"0\"", "put k second", "line 1: found a typographic quote (U+2018)")]
    [InlineData("create(\u00ABk\u00BB)=0", "put k second", "line 1: found a typographic quote (U+00AB)")]
    [InlineData("create(\"k\"\u200B) = \"0\"", "put k second", "line 1: found an invisible character (U+200B)")]
    [InlineData("create(\u00A0\"k\") = \"0\"", "put k second", "line 1: found a no-break space (U+00A0)")]
    [InlineData("ver(k) > 0", "put k \u201Csecond\u201D", "line 3: found a typographic quote (U+201C)")]
    [InlineData("ver(k) > 0", "put \"k\u201D \"second\"", "line 3: a typographic quote (U+201D) does not close")]
    [InlineData("ver(k) > 0", "del a \u2013prefix", "line 3: an option starts with a typographic dash (U+2013)")]
    public async Task Pasted_punctuation_is_refused_by_name(string comparison, string request, string reason)
    {
        await RunAsync("", "put", "k", "first");
        var (code, error) = await RunAsync($"{comparison}\n\n{request}\n\n\n", "txn");
        Assert.Equal(2, code);
        Assert.StartsWith($"recoverkv: {reason}", error, StringComparison.Ordinal);
        Assert.Equal("first\n", (await CommandRun.OfAsync(_cluster, "get k")).Output);
    }

    [Theory]
    [InlineData("\"\u201Ca\u00A0b\u201D\"", "\u201Ca\u00A0b\u201D")]
    [InlineData("it\u2019s", "it\u2019s")]
    [InlineData("\u2013dash", "\u2013dash")]
    public async Task Punctuation_that_is_meant_is_kept(string written, string stored)
    {
        AssertApplied(await RunAsync($"\uFEFF\r\nput k {written}\r\n\r\n\r\n", "txn"));
        Assert.Equal(stored + "\n", (await CommandRun.OfAsync(_cluster, "get k")).Output);
    }

    [Theory]
    [InlineData("txn")]
    [InlineData("shell")]
    public async Task UTF_16_is_read_only_with_a_byte_order_mark(string command)
    {
        string[] line = [command, "--contact", _cluster.ContactPoints[0]];
        using var unmarked = new TestTerminal(Encoding.Unicode.GetBytes("\nput a 1\n\n\n"));
        Assert.Equal(2, await TestedCli.RunAsync(line, unmarked.Terminal));
        Assert.Contains("without a byte order mark", unmarked.Error, StringComparison.Ordinal);
        using var terminal = new TestTerminal(Encoding.Unicode.GetBytes("\uFEFF\nput a 1\n\n\n"));
        Assert.Equal(0, await TestedCli.RunAsync(line, terminal.Terminal));
        Assert.Equal("1\n", (await CommandRun.OfAsync(_cluster, "get a")).Output);
    }

    [Fact]
    public async Task A_second_transaction_is_refused_and_neither_is_applied()
    {
        var (code, error) = await RunAsync("\nput a 1\n\n\n\nput b 2\n\n\n", "txn");
        Assert.Equal(2, code);
        Assert.StartsWith("recoverkv: line 6: the input continues", error, StringComparison.Ordinal);
        Assert.Equal(1, (await RunAsync("", "get", "a")).Code);
    }

    [Fact]
    public async Task Empty_lines_and_comments_may_follow() =>
        AssertApplied(await RunAsync("\nput a 1\n\n\n\n \n# the end\n", "txn"));

    [Fact]
    public async Task An_input_that_stays_open_gives_its_transaction_and_a_warning()
    {
        var pipe = new Pipe();
        await pipe.Writer.WriteAsync(Encoding.UTF8.GetBytes("\nput a 1\n\n\n"));
        using var lines = new InputLines(pipe.Reader.AsStream());
        var warnings = new List<string>();
        var transaction = await new TransactionReader(lines, ByteForm.Text, null, warnings.Add).ReadAsync(default);
        Assert.IsType<TransactionOperation.Put>(Assert.Single(transaction.Then));
        Assert.Contains("reads nothing after line 4", Assert.Single(warnings), StringComparison.Ordinal);
    }

    private static void AssertApplied((int Code, string Error) run)
    {
        Assert.Equal(0, run.Code);
        Assert.Matches(@"\Ato take this back .*\n\z", run.Error);
    }

    private async Task<(int Code, string Error)> RunAsync(string input, params string[] arguments)
    {
        using var terminal = new TestTerminal(input);
        var code = await TestedCli.RunAsync([.. arguments, "--contact", _cluster.ContactPoints[0]], terminal.Terminal);
        return (code, terminal.Error);
    }
}
