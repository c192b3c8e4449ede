using System.Collections.Concurrent;
using System.Diagnostics;

namespace RecoverKV.Specs.Monitoring;

/// <summary>A <c>recoverkv node</c> process. Metrics need one for each node, because a process exports all meters
/// with the node's name.</summary>
internal sealed class MonitoredNode : IAsyncDisposable
{
    private readonly ConcurrentQueue<string?> _log = new();
    private readonly string _config;
    private Process? _process;

    /// <param name="folder">Gets the node's file and its data directory.</param>
    /// <param name="name">The node's id.</param>
    /// <param name="settings">Its other settings, below <c>recoverkv</c>.</param>
    public MonitoredNode(TemporaryFolder folder, string name, string settings)
    {
        (Name, Data, _config) = (name, folder.File(name).Replace('\\', '/'), folder.File($"{name}.conf"));
        File.WriteAllText(_config, $"recoverkv {{\nnode = {name}\ndata = \"{Data}\"\ndurability = os\n{settings}\n}}");
    }

    public string Name { get; }

    public string Data { get; }

    public Dictionary<string, string> Environment { get; } = [];

    public void Start()
    {
        var start = TestedProgram.Start(["node", "--config", _config, "--stop-with-stdin"]);
        foreach (var (name, value) in Environment) start.Environment[name] = value;
        _process = Process.Start(start)!;
        _process.ErrorDataReceived += (_, line) => _log.Enqueue(line.Data);
        _process.BeginErrorReadLine();
    }

    /// <summary>Stops the node gracefully, and expects the exit code 0.</summary>
    public async Task StopAsync()
    {
        _process!.StandardInput.Close();
        await _process.WaitForExitAsync().WaitAsync(Poll.Limit);
        Assert.True(_process.ExitCode == 0, string.Join('\n', _log));
        await KillAsync();
    }

    public async Task KillAsync()
    {
        using var process = _process;
        _process = null;
        if (process is null) return;
        process.Kill();
        await process.WaitForExitAsync();
    }

    public async ValueTask DisposeAsync() => await KillAsync();
}
