using System.Collections.Concurrent;
using System.Diagnostics;
using RecoverKV.Specs;

namespace RecoverKV.MultiNode.Specs.Applications;

/// <summary>A process of the project RecoverKV.Applications.</summary>
internal sealed class Application : IDisposable
{
    private readonly ConcurrentQueue<string> _lines = [];
    private readonly Process _process;
    private readonly Task _exited;

    public Application(params string[] arguments)
    {
        var specs = Path.Combine(Repository.Root, "specs");
        var bin = Path.GetRelativePath(Path.Combine(specs, "RecoverKV.MultiNode.Specs"), AppContext.BaseDirectory);
        var program = Path.Combine(specs, "RecoverKV.Applications", bin, "RecoverKV.Applications.dll");
        _process = Process.Start(new ProcessStartInfo("dotnet", [program, .. arguments])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        _process.OutputDataReceived += (_, line) => _lines.Enqueue(line.Data ?? "");
        _process.ErrorDataReceived += (_, line) => _lines.Enqueue(line.Data ?? "");
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
        _exited = _process.WaitForExitAsync();
    }

    public async Task SignalAsync(string signal)
    {
        using var kill = Process.Start("sh", ["-c", $"kill -{signal} {_process.Id}"]);
        await kill.WaitForExitAsync();
    }

    public bool Has(string text) => _lines.Any(line => line.Contains(text, StringComparison.Ordinal));

    public void Kill() => _process.Kill();

    public void Send(string line) => _process.StandardInput.WriteLine(line);

    /// <summary>The rest of each line of output that begins with a text.</summary>
    public string[] Lines(string start) =>
        [.. _lines.Where(l => l.StartsWith(start, StringComparison.Ordinal)).Select(l => l[start.Length..].Trim())];

    /// <summary>Waits for the first such line.</summary>
    public async Task<string> LineAsync(string start, TimeSpan? within = null)
    {
        await Poll.TryUntilAsync(() => Lines(start).Length > 0 || _exited.IsCompleted, within);
        Assert.True(Lines(start).Length > 0, $"No line begins with \"{start}\":\n{this}");
        return Lines(start)[0];
    }

    public override string ToString() => string.Join('\n', _lines.TakeLast(60));

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }
}
