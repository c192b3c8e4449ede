using System.IO.Pipelines;
using System.Text;
using RecoverKV.Client.Contracts;
using RecoverKV.Host;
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
        Assert.Equal((0, ""), await RunAsync("\nput a 1\n\n\n\n \n# the end\n", "txn"));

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

    private async Task<(int Code, string Error)> RunAsync(string input, params string[] arguments)
    {
        using var terminal = new TestTerminal(input);
        var code = await Cli.RunAsync([.. arguments, "--contact", _cluster.ContactPoints[0]], terminal.Terminal);
        return (code, terminal.Error);
    }
}
