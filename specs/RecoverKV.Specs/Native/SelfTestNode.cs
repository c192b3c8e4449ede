using System.Collections.Concurrent;
using System.Diagnostics;
using RecoverKV.Actors.Logs;
using RecoverKV.Chaos;
using RecoverKV.Client;
using RecoverKV.Host.Native;

namespace RecoverKV.Specs.Native;

/// <summary>A process of <c>recoverkv self-test</c>, with the actor API, the HTTP port and etcd's API.</summary>
internal sealed class SelfTestNode(string[] program, string name = "a") : IAsyncDisposable
{
    /// <summary>The names by which requests select an actor system.</summary>
    public static readonly string[] Systems = ["api", "space", "pool", "node"];

    private readonly TemporaryFolder _folder = new();
    private readonly ConcurrentQueue<string?> _log = [];
    private Process? _process;

    public string Name => name;

    public int Port { get; } = Ports.Next(4);

    public int HttpPort => Port + 1;

    public int EtcdPort => Port + 2;

    public string Endpoint => $"127.0.0.1:{Port}";

    public string StorePath => $"akka.tcp://recoverkv@127.0.0.1:{Port + 3}/user/store";

    public string Data => _folder.File("data");

    public string Log => string.Join('\n', _log);

    /// <summary>Where its error reports go, if they should not fail the spec.</summary>
    public string? Reports { get; init; }

    /// <summary>Changes how its process is started.</summary>
    public Action<ProcessStartInfo>? Prepare { get; set; }

    public int Pid => _process!.Id;

    /// <summary>The setting that makes these nodes a cluster.</summary>
    public static string Members(params SelfTestNode[] nodes) =>
        $"members = [{string.Join(", ", nodes.Select(node => $"\"{node.Name}@{node.Endpoint}\""))}]";

    /// <summary>Starts it, after it has killed any earlier process.</summary>
    public async Task StartAsync(string? settings = null)
    {
        await KillAsync();
        await File.WriteAllTextAsync(_folder.File("node.conf"), $$"""
            recoverkv {
              node = {{name}}, data = "{{Data}}", secret = 0123456789abcdef0123, memory-limit = 1GiB
              http { enabled = on, port = {{HttpPort}}, console = read-write }
              etcd { enabled = on, port = {{EtcdPort}} }
              actors { enabled = on, host = "127.0.0.1", port = {{Port + 3}} }
              {{settings ?? Members(this)}}
            }
            """);
        var start = Commands.Of([.. program, "self-test", "--config", _folder.File("node.conf")]);
        if (Reports is not null) start.Environment[ErrorReports.DirectoryVariable] = Reports;
        Prepare?.Invoke(start);
        _process = Process.Start(start)!;
        _process.ErrorDataReceived += (_, line) => _log.Enqueue(line.Data);
        _process.BeginErrorReadLine();
        Assert.Equal("running", await AskAsync("state"));
    }

    public async Task<string> AskAsync(params string[] request)
    {
        await _process!.StandardInput.WriteLineAsync(string.Join('\t', request));
        while (await _process.StandardOutput.ReadLineAsync().WaitAsync(Poll.Limit) is { } line)
        {
            if (line.Split(SelfTest.Prefix) is [_, var answer]) return answer;
            _log.Enqueue(line);
        }

        await _process.WaitForExitAsync();
        throw new EndOfStreamException($"The node exited at \"{string.Join(' ', request)}\":\n{Log}");
    }

    public async Task<string[]> ListAsync(params string[] request) =>
        (await Poll.UntilAsync(() => AskAsync(request), answer => answer != "no system")).Split('\t');

    public Task<RecoverKvClient> ConnectAsync(string? space = null) => RecoverKvClient.ConnectAsync(
        [Endpoint], new() { Space = space, ConnectTimeout = Poll.Limit, Deadline = Poll.Limit });

    public async Task CreateSpaceAsync()
    {
        var run = await Host.CommandRun.OfAsync(
            ["space", "create", "team", "--quota", "16MiB", "--contact", Endpoint, "--timeout", "90"]);
        Assert.True(run.Code == 0, run.Error + Log);
    }

    public async Task KillAsync()
    {
        using var process = _process;
        _process = null;
        if (process is null) return;
        process.Kill();
        await process.WaitForExitAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _folder.Dispose();
    }
}
