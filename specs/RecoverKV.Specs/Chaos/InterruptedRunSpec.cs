using System.Diagnostics;
using RecoverKV.Chaos;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Chaos;

[Trait(Tier.Name, Tier.Full)]
public sealed class InterruptedRunSpec
{
    [LinuxFact]
    public async Task A_chaos_run_that_gets_SIGTERM_does_not_pass()
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        using var run = Process.Start(Commands.Of(
            Commands.Program("recoverkv-chaos", "recipes", "--minutes", "10", "--port", "0")))!;
        await using var killing = timeout.Token.Register(() => run.Kill(entireProcessTree: true));
        var errors = run.StandardError.ReadToEndAsync();
        // The first line reports the first fault.
        await run.StandardOutput.ReadLineAsync();

        await StartedProgram.SignalAsync("TERM", run.Id);

        var report = await run.StandardOutput.ReadToEndAsync();
        await run.WaitForExitAsync();
        Assert.True(run.ExitCode == 130, $"exit code {run.ExitCode}: {report}{await errors}");
        Assert.Contains("| Outcome | **interrupted, with 0 violations** |", report, StringComparison.Ordinal);
    }
}
