using System.Diagnostics;
using System.Globalization;

namespace RecoverKV.Specs.Host;

/// <summary>The program as a process that a spec can signal. Disposing kills it and its children.</summary>
internal sealed class StartedProgram : IAsyncDisposable
{
    private readonly CancellationTokenSource _timeout = new(TimeSpan.FromSeconds(60));
    private readonly Process _process;

    /// <param name="directory">The working directory. The home directory is its subdirectory <c>home</c>.</param>
    /// <param name="arguments">The program's arguments.</param>
    /// <param name="wrapper">A command that executes the program, such as <c>nohup</c>.</param>
    public StartedProgram(string directory, string[] arguments, params string[] wrapper)
    {
        var start = TestedProgram.Start(arguments);
        // The test runner may itself ignore signals, which its children would inherit.
        string[] prefix = ["--default-signal", .. wrapper, start.FileName];
        foreach (var argument in Enumerable.Reverse(prefix)) start.ArgumentList.Insert(0, argument);
        start.FileName = "env";
        start.WorkingDirectory = directory;
        start.Environment["HOME"] = Path.Combine(directory, "home");
        _process = Process.Start(start)!;
    }

    public int Id => _process.Id;

    public StreamWriter Input => _process.StandardInput;

    public CancellationToken Timeout => _timeout.Token;

    public async Task<string> LineAsync() =>
        await _process.StandardOutput.ReadLineAsync(Timeout) ?? throw new EndOfStreamException(await ErrorAsync());

    /// <summary>The rest of the output. It ends when every process that inherited the output has exited.</summary>
    public Task<string> OutputAsync() => _process.StandardOutput.ReadToEndAsync(Timeout);

    public Task<string> ErrorAsync() => _process.StandardError.ReadToEndAsync(Timeout);

    public async Task<int> ExitCodeAsync()
    {
        await _process.WaitForExitAsync(Timeout);
        return _process.ExitCode;
    }

    /// <summary>Sends a signal, given by its name, to a process or (with a negative id) to a process group.</summary>
    public static async Task SignalAsync(string signal, int id)
    {
        var command = string.Create(CultureInfo.InvariantCulture, $"kill -s {signal} -- {id}");
        using var kill = Process.Start("bash", ["-c", command]);
        await kill.WaitForExitAsync();
        Assert.Equal(0, kill.ExitCode);
    }

    public async ValueTask DisposeAsync()
    {
        _process.Kill(entireProcessTree: true);
        await _process.WaitForExitAsync();
        _process.Dispose();
        _timeout.Dispose();
    }
}
