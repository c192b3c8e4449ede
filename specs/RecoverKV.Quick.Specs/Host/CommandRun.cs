using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

/// <summary>The exit code and output of a command that ran in this process.</summary>
internal sealed record CommandRun(int Code, string Output, string Error)
{
    public static CommandRun Success(string output) => new(0, output, "");

    public static async Task<CommandRun> OfAsync(string[] args, string input = "", bool onTerminal = false)
    {
        using var terminal = new TestTerminal(input, onTerminal);
        var code = await TestedCli.RunAsync(args, terminal.Terminal);
        return new CommandRun(code, terminal.Output.ReplaceLineEndings("\n"), terminal.Error.ReplaceLineEndings("\n"));
    }

    /// <summary>Runs a command line, whose arguments are separated by spaces, against a cluster.</summary>
    public static Task<CommandRun> OfAsync(
        FakeCluster cluster, string line, string input = "", bool onTerminal = false) =>
        OfAsync(["--contact", cluster.ContactPoints[0], .. line.Split(' ')], input, onTerminal);
}
