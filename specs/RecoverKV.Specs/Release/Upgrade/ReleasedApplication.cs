using System.Diagnostics;
using RecoverKV.Chaos;
using RecoverKV.Specs.Monitoring;

namespace RecoverKV.Specs.Release;

/// <summary>The process of <c>specs/released-client</c>, which ends at its first failed call or wrong result.</summary>
internal sealed class ReleasedApplication : IDisposable
{
    private readonly Process _process;

    public ReleasedApplication(EarlierRelease release, IEnumerable<string> contacts, string? space)
    {
        var start = Commands.Of(["dotnet", release.Application, .. contacts]);
        start.Environment["RECOVERKV_SPACE"] = space;
        _process = Process.Start(start)!;
    }

    /// <summary>Waits until each of its workers has written, read and watched more keys.</summary>
    public async Task ProgressAsync()
    {
        if (!_process.HasExited) await _process.StandardInput.WriteLineAsync();
        await AnswerAsync();
    }

    /// <summary>Ends the load, after which it reads every key again. Returns the number of those keys.</summary>
    public async Task<string> FinishAsync()
    {
        _process.StandardInput.Close();
        var keys = await AnswerAsync();
        await _process.WaitForExitAsync().WaitAsync(Poll.Limit);
        Assert.True(_process.ExitCode == 0, await _process.StandardError.ReadToEndAsync());
        return keys;
    }

    public void Dispose()
    {
        _process.Kill();
        _process.Dispose();
    }

    private async Task<string> AnswerAsync() => await _process.StandardOutput.ReadLineAsync().WaitAsync(Poll.Limit)
        ?? throw new InvalidOperationException(await _process.StandardError.ReadToEndAsync());
}
