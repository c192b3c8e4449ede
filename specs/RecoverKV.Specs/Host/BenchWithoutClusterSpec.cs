using System.Net.Sockets;

namespace RecoverKV.Specs.Host;

public sealed class BenchWithoutClusterSpec
{
    [Fact]
    public async Task A_cluster_that_is_not_there_gets_one_line_and_exit_code_3()
    {
        using var terminal = new TestTerminal();
        string[] args = ["bench", "multi", "--contact", "127.0.0.1:1", "--timeout", "0.2"];
        Assert.Equal(3, await TestedCli.RunAsync(args, terminal.Terminal));
        Assert.Equal("", terminal.Output);
        // Windows retries a refused connection for longer than this timeout.
        List<string> causes = [new SocketException((int)SocketError.ConnectionRefused).Message.TrimEnd('.')];
        if (OperatingSystem.IsWindows()) causes.Add("the connection attempt timed out");
        Assert.Contains(
            terminal.Error,
            causes.Select(why => $"recoverkv: not applied: No node answered at 127.0.0.1:1 within 0.2 s: {why}.\n"));
    }
}
