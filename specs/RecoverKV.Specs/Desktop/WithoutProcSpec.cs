using System.Diagnostics;
using RecoverKV.Host.Commands;

namespace RecoverKV.Specs.Desktop;

/// <summary>The way in which macOS finds a program's children.</summary>
public sealed class WithoutProcSpec
{
    private readonly string _marker = $"MARKER_{Guid.NewGuid():N}";

    [ProgramFact("ps", "install procps")]
    public async Task A_program_ends_with_its_children()
    {
        using var tree = new ProgramTree(await StartAsync(), _marker, hasProc: false);
        tree.AskToEnd();
        await tree.EndedAsync().WaitAsync(Poll.Limit);
        await AssertEndedAsync(tree.Process, 143);
    }

    [ProgramFact("ps", "install procps")]
    public async Task The_watchdog_kills_a_program_with_its_children()
    {
        using var program = await StartAsync();
        await ProgramWatchdog.Start(_marker, hasProc: false, Assert.Fail)!.DisposeAsync();
        await AssertEndedAsync(program, 137);
    }

    // The output ends when the last process that has inherited it is gone.
    private static async Task AssertEndedAsync(Process program, int exitCode)
    {
        Assert.Empty(await program.StandardOutput.ReadToEndAsync().WaitAsync(Poll.Limit));
        await program.WaitForExitAsync();
        Assert.Equal(exitCode, program.ExitCode);
    }

    // One child loses its parent, and the other its environment.
    private async Task<Process> StartAsync()
    {
        const string script = "(sleep 200 &); env -i /bin/sh -c 'echo ready; exec sleep 200' & exec sleep 200";
        var start = new ProcessStartInfo("sh", ["-c", script]) { RedirectStandardOutput = true };
        start.Environment[_marker] = "1";
        var program = Process.Start(start)!;
        Assert.Equal("ready", await program.StandardOutput.ReadLineAsync());
        return program;
    }
}
