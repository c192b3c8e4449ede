using System.Collections.Concurrent;
using System.Diagnostics;
using RecoverKV.Chaos;
using RecoverKV.Specs.Monitoring;
using Xunit.Abstractions;

namespace RecoverKV.Specs.Release;

/// <summary>A node that runs either release on the same data directory.</summary>
/// <param name="name">Its id.</param>
/// <param name="port">Its port on loopback.</param>
/// <param name="etcdPort">Its port for etcd's API.</param>
/// <param name="folder">Gets its data directory.</param>
/// <param name="output">Gets its log.</param>
internal sealed class UpgradedNode(
    string name, int port, int etcdPort, TemporaryFolder folder, ITestOutputHelper output) : IAsyncDisposable
{
    private Process? _process;
    private string[] _options = [];

    /// <summary>The options that change defaults. Unless they are replaced, the journal keeps little for peers, so that
    /// a node without data needs a state transfer, which is logged at INFO.</summary>
    public string[] Settings { get; init; } =
        ["--set", "recoverkv.log-memory=256KiB", "--set", "recoverkv.log.keep=0B", "--set", "recoverkv.log-level=INFO"];

    public string Name => name;

    public string Address => $"127.0.0.1:{port}";

    public int EtcdPort => etcdPort;

    public string Data => folder.File(name);

    public int ProcessId => _process!.Id;

    /// <summary>Whether it has logged the start of a state transfer since it was started.</summary>
    public bool HasCopiedState => Lines.Any(line => line.Contains("StateTransferStarted", StringComparison.Ordinal));

    /// <summary>The lines that it has logged since it was started.</summary>
    public ConcurrentQueue<string> Lines { get; } = [];

    private string[] EtcdOptions => ["--set", "recoverkv.etcd.enabled=on", "--set", $"recoverkv.etcd.port={etcdPort}"];

    /// <summary>Writes the file that both releases start from.</summary>
    public void Configure(IEnumerable<UpgradedNode> members, string settings = "", string topLevel = "")
    {
        var file = folder.File($"{name}.conf");
        File.WriteAllText(file, $$"""
            recoverkv {
              node = {{name}}
              members = [{{string.Join(", ", members.Select(member => $"\"{member.Name}@{member.Address}\""))}}]
              data = "{{Data}}"
              {{settings}}
            }
            {{topLevel}}
            """);
        _options = ["--config", file];
    }

    /// <summary>Makes the node join a running cluster when it starts.</summary>
    public void ConfigureToJoin(UpgradedNode member, params string[] more) =>
        _options = ["--name", name, "--address", Address, "--join", member.Address, "--data", Data, .. more];

    public void StartEarlier(EarlierRelease release) =>
        Start(["dotnet", release.Program, "node", .. _options, .. EtcdOptions]);

    public void StartCurrent() => Start(Commands.Program("recoverkv", ["node", .. _options, .. EtcdOptions]));

    /// <summary>Stops the node gracefully.</summary>
    public async Task StopAsync()
    {
        _process!.StandardInput.Close();
        Assert.Equal(0, await ExitCodeAsync());
    }

    public async Task KillAsync()
    {
        _process!.Kill();
        await ExitCodeAsync();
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
        Lines.Clear();
        _process = Process.Start(Commands.Of([.. command, .. Settings, "--stop-with-stdin"]))!;
        _process.OutputDataReceived += Log;
        _process.ErrorDataReceived += Log;
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    private void Log(object sender, DataReceivedEventArgs line)
    {
        if (line.Data is null) return;
        output.WriteLine($"{name}: {line.Data}");
        Lines.Enqueue(line.Data);
    }
}
