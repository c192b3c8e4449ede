using System.Diagnostics;
using RecoverKV.Chaos;
using RecoverKV.Specs.Monitoring;
using Xunit.Abstractions;

namespace RecoverKV.Specs.Release;

/// <summary>A node that runs either release on the same data directory.</summary>
/// <param name="name">Its id.</param>
/// <param name="port">Its port on loopback.</param>
/// <param name="etcdPort">Its port for etcd's API, which only this release serves.</param>
/// <param name="folder">Gets its data directory.</param>
/// <param name="output">Gets its log.</param>
internal sealed class UpgradedNode(
    string name, int port, int etcdPort, TemporaryFolder folder, ITestOutputHelper output) : IAsyncDisposable
{
    private Process? _process;

    public string Name => name;

    public string Address => $"127.0.0.1:{port}";

    public int EtcdPort => etcdPort;

    public string Data => folder.File(name);

    public int ProcessId => _process!.Id;

    private string Config => folder.File($"{name}.conf");

    /// <summary>Writes the file that both releases start from.</summary>
    public void Configure(IEnumerable<UpgradedNode> members) => File.WriteAllText(Config, $$"""
        recoverkv {
          node = {{name}}
          members = [{{string.Join(", ", members.Select(member => $"\"{member.Name}@{member.Address}\""))}}]
          data = "{{Data}}"
        }
        """);

    public void StartEarlier(EarlierRelease release) => Start(["dotnet", release.Program, "node", "--config", Config]);

    public void StartCurrent() => Start(Commands.Program(
        "recoverkv", "node", "--config", Config,
        "--set", "recoverkv.etcd.enabled=on", "--set", $"recoverkv.etcd.port={etcdPort}"));

    public void Join(UpgradedNode member) => Start(Commands.Program(
        "recoverkv", "node", "--name", name, "--address", Address, "--join", member.Address, "--data", Data));

    /// <summary>Stops the node gracefully.</summary>
    public async Task StopAsync()
    {
        _process!.StandardInput.Close();
        Assert.Equal(0, await ExitCodeAsync());
    }

    public async Task<int> ExitCodeAsync()
    {
        await _process!.WaitForExitAsync().WaitAsync(Poll.Limit);
        return _process.ExitCode;
    }

    public async ValueTask DisposeAsync()
    {
        if (_process is null) return;
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
    }

    private void Start(string[] command)
    {
        _process?.Dispose();
        _process = Process.Start(Commands.Of([.. command, "--stop-with-stdin"]))!;
        _process.OutputDataReceived += Log;
        _process.ErrorDataReceived += Log;
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    private void Log(object sender, DataReceivedEventArgs line)
    {
        if (line.Data is not null) output.WriteLine($"{name}: {line.Data}");
    }
}
