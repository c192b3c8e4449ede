using System.Diagnostics;
using RecoverKV.Host;

namespace RecoverKV.Testing;

/// <summary>Runs a command of the <see cref="TestedProgram"/>. The managed one runs in this process, because it starts
/// slowly. So does a command with an imitated terminal, or with an argument that is too long for Linux.</summary>
internal static class TestedCli
{
    public static async Task<int> RunAsync(string[] args, Terminal terminal)
    {
        var hasTerminal = terminal.InputIsTerminal || terminal.OutputIsTerminal || terminal.ErrorIsTerminal;
        if (TestedProgram.Native is null || hasTerminal || args.Any(arg => arg.Length >= 128 * 1024))
            return await Cli.RunAsync(args, terminal);
        using var process = Process.Start(TestedProgram.Start(args))!;
        _ = FeedAsync(terminal.Input, process.StandardInput.BaseStream);
        var output = process.StandardOutput.BaseStream.CopyToAsync(terminal.Output);
        var text = new char[4096];
        while (await process.StandardError.ReadAsync(text) is > 0 and var count) terminal.Error.Write(text, 0, count);
        await output;
        await process.WaitForExitAsync();
        return process.ExitCode;
    }

    // A command need not read its input.
    private static async Task FeedAsync(Stream input, Stream pipe)
    {
        await using (pipe) await input.CopyToAsync(pipe).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
