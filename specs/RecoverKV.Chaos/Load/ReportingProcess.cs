using System.Diagnostics;
using System.Text.Json;
using RecoverKV.Chaos.Cluster;

namespace RecoverKV.Chaos.Load;

/// <summary>
/// A child process of this program that reports what it observes as lines of JSON, until its standard input is closed.
/// </summary>
internal sealed class ReportingProcess : IAsyncDisposable
{
    private static readonly Lock s_gate = new();
    private static readonly Stream s_output = Console.OpenStandardOutput();

    private readonly Process _process;
    private Task _reading = Task.CompletedTask;
    private volatile string? _error;

    private ReportingProcess(Process process) => _process = process;

    /// <summary>Its id.</summary>
    public int Pid => _process.Id;

    /// <summary>The last line that it wrote to its standard error.</summary>
    public string? Error => _error;

    /// <summary>Whether nothing more will be heard of it.</summary>
    public bool HasEnded => _reading.IsCompleted;

    /// <summary>Starts one.</summary>
    /// <param name="command">The command.</param>
    /// <param name="told">Gets who tells, and what, one after the other.</param>
    public static ReportingProcess Start<T>(IReadOnlyList<string> command, Action<ReportingProcess, T> told)
    {
        var teller = new ReportingProcess(Process.Start(Commands.Of(command))!);
        teller._process.ErrorDataReceived += (_, line) => teller._error = line.Data ?? teller._error;
        teller._process.BeginErrorReadLine();
        teller._reading = teller.ReadAsync(told);
        return teller;
    }

    /// <summary>In the process itself: tells something by one write, so that kill -9 cuts no line.
    /// Thread-safe.</summary>
    public static void Tell<T>(T what)
    {
        byte[] line = [.. JsonSerializer.SerializeToUtf8Bytes(what), (byte)'\n'];
        lock (s_gate) s_output.Write(line);
    }

    /// <summary>kill -9; returns when all that it told has been heard.</summary>
    public Task KillAsync()
    {
        if (!_process.HasExited) Signals.Send(Pid, Signals.Kill);
        return EndedAsync();
    }

    /// <summary>Asks it to end, and waits until it has; after a while it is killed.</summary>
    public async Task EndAsync(TimeSpan timeout)
    {
        _process.StandardInput.Close();
        using var late = new CancellationTokenSource(timeout);
        await _process.WaitForExitAsync(late.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await KillAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _process.Dispose();
    }

    private async Task EndedAsync()
    {
        await _process.WaitForExitAsync();
        await _reading;
    }

    private async Task ReadAsync<T>(Action<ReportingProcess, T> told)
    {
        while (await _process.StandardOutput.ReadLineAsync() is { } line)
            told(this, JsonSerializer.Deserialize<T>(line)!);
    }
}
