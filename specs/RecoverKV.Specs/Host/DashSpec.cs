using System.Text.Json;
using RecoverKV.Server.Testing;

namespace RecoverKV.Specs.Host;

/// <summary>A dash in place of a path is a stream, or is refused. It never names a file.</summary>
public sealed class DashSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_value_and_a_backup_go_through_pipes()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(1);
        string[] contact = ["--contact", cluster.Endpoints];
        Assert.Equal(0, (await CommandRun.OfAsync(["put", "k", "--file", "-", .. contact], "piped")).Code);
        Assert.Equal("piped\n", (await CommandRun.OfAsync(["get", "k", .. contact])).Output);

        using var terminal = new TestTerminal();
        Assert.Equal(0, await TestedCli.RunAsync(["backup", "-", "--json", .. contact], terminal.Terminal));
        var backup = terminal.OutputBytes;
        Assert.Equal(backup.Length, JsonElement.Parse(terminal.Error).GetProperty("bytes").GetInt32());
        Assert.False(File.Exists("-"));

        Assert.Matches("^standard input: 1 keys of store", (await RunAsync(backup, "verify", "-")).Output);
        Assert.Equal(0, (await RunAsync(backup, "restore", "-", _folder.File("whole"), "--nodes", "a")).Code);
        Assert.True(File.Exists(Path.Combine(_folder.File("whole"), "a", "store.db")));

        var cut = await RunAsync(backup[..^1], "restore", "-", _folder.File("cut"));
        Assert.Equal(3, cut.Code);
        Assert.StartsWith("recoverkv: standard input is damaged", cut.Error, StringComparison.Ordinal);
        Assert.False(Directory.Exists(_folder.File("cut")));
    }

    [Fact]
    public async Task A_node_reads_its_configuration_from_standard_input()
    {
        var run = await CommandRun.OfAsync(
            ["node", "--config", "-"], """recoverkv { node = b, members = ["a@127.0.0.1:1"], data = unused }""");
        Assert.Equal(2, run.Code);
        Assert.Matches("^recoverkv: standard input: .*recoverkv.node", run.Error);
    }

    [Theory]
    [InlineData("restore x -", "DIR needs a directory")]
    [InlineData("rescue - x", "OUT needs a directory")]
    [InlineData("rescue x y -", "DIR needs a directory")]
    [InlineData("import --etcd 127.0.0.1:1 -", "DIR needs a directory")]
    [InlineData("certs - --client a", "DIR needs a directory")]
    [InlineData("init - a@10.0.0.1", "DIR needs a directory")]
    [InlineData("status --profile -", "--profile: expected a file or a directory")]
    [InlineData("up --data -", "--data needs a directory")]
    [InlineData("node --data=-", "--data needs a directory")]
    [InlineData("bench mixed --data -", "--data needs a directory")]
    [InlineData("auth reset-root --data -", "--data needs a directory")]
    [InlineData("--cacert - status", "--cacert needs a file")]
    [InlineData("get k --cacert x --cert y --key -", "--key needs a file")]
    [InlineData("bench mixed --json - --html -", "--json and --html cannot both")]
    [InlineData("backup -", "a backup is not written to a terminal")]
    public async Task Where_a_stream_cannot_be_used_it_is_refused(string line, string reason)
    {
        var run = await CommandRun.OfAsync(line.Split(' '), onTerminal: true);
        Assert.Equal(2, run.Code);
        Assert.StartsWith($"recoverkv: {reason}", run.Error, StringComparison.Ordinal);
        Assert.False(Path.Exists("-"));
    }

    private static async Task<CommandRun> RunAsync(byte[] input, params string[] args)
    {
        using var terminal = new TestTerminal(input);
        return new CommandRun(await TestedCli.RunAsync(args, terminal.Terminal), terminal.Output, terminal.Error);
    }
}
