using System.Diagnostics;

namespace RecoverKV.Specs.Monitoring;

internal static class Programs
{
    /// <summary>Runs a program to its end. Returns its exit code, and its output followed by its errors.</summary>
    public static async Task<(int Code, string Output)> RunAsync(ProcessStartInfo start, string input = "")
    {
        start.RedirectStandardInput = start.RedirectStandardOutput = start.RedirectStandardError = true;
        using var process = Process.Start(start)!;
        var output = Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.StandardInput.WriteAsync(input);
        process.StandardInput.Close();
        await process.WaitForExitAsync().WaitAsync(Poll.Limit);
        return (process.ExitCode, string.Concat(await output));
    }
}
