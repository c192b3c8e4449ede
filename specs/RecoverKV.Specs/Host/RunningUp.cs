using System.Diagnostics;
using System.Globalization;
using System.Net.NetworkInformation;
using System.Text.Json;
using System.Threading.Channels;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Host;

/// <summary>A running `recoverkv up` of three nodes, in processes of its own, with ports that were free.</summary>
internal sealed class RunningUp : IAsyncDisposable
{
    private readonly Channel<string> _lines = Channel.CreateUnbounded<string>();
    private readonly CancellationTokenSource _timeout = new(TimeSpan.FromMinutes(5));

    private readonly string _data;

    private RunningUp(string data, int port, string[] options)
    {
        _data = data;
        Contact = string.Join(',', Enumerable.Range(port, 3).Select(p => $"127.0.0.1:{p}"));
        GrpcPort = port + 3;
        // On an overloaded machine, the default would move nodes and sequencers that a spec has placed.
        var start = TestedProgram.Start(
        [
            "up", "--data", data, "--port", port.ToString(CultureInfo.InvariantCulture),
            "--set", "recoverkv.tolerated-delay=1s", .. options,
        ]);
        Process = new Process { StartInfo = start, EnableRaisingEvents = true };
        Process.OutputDataReceived += (_, line) =>
        {
            if (line.Data is not null) _lines.Writer.TryWrite(line.Data);
            else _lines.Writer.TryComplete();
        };
        Process.ErrorDataReceived += (_, line) =>
        {
            if (line.Data is not null) _lines.Writer.TryWrite("stderr: " + line.Data);
        };
        Process.Start();
        Process.BeginOutputReadLine();
        Process.BeginErrorReadLine();
    }

    /// <summary>The process of `up` itself.</summary>
    public Process Process { get; }

    /// <summary>What --contact takes.</summary>
    public string Contact { get; }

    /// <summary>Where the gRPC endpoint is, if there is one.</summary>
    public int GrpcPort { get; }

    /// <summary>Gives up after a while, so that no spec hangs.</summary>
    public CancellationToken Timeout => _timeout.Token;

    /// <summary>Starts it and waits until all nodes are ALIVE.</summary>
    public static Task<RunningUp> StartAsync(string data) => StartAsync(data, _ => ["--chaos"]);

    /// <summary>The same with a gRPC endpoint and without --chaos.</summary>
    public static Task<RunningUp> StartWithGrpcAsync(string data) =>
        StartAsync(data, port => ["--grpc-port", port.ToString(CultureInfo.InvariantCulture)]);

    /// <summary>The same with a gRPC endpoint, and TLS between nodes and clients.</summary>
    public static Task<RunningUp> StartWithTlsAsync(string data) =>
        StartAsync(data, port => ["--tls", "--chaos", "--grpc-port", port.ToString(CultureInfo.InvariantCulture)]);

    /// <summary>The same without a gRPC endpoint and with settings, each as it stands below <c>recoverkv</c>.</summary>
    public static Task<RunningUp> StartWithSettingsAsync(string data, params string[] settings) =>
        StartAsync(data, _ => ["--no-grpc", .. settings.SelectMany(s => new[] { "--set", "recoverkv." + s })]);

    /// <summary>The same with these options, which may use three ports from the spare one on.</summary>
    public static Task<RunningUp> StartAsync(string data, Func<int, string[]> options)
    {
        var port = FreePorts();
        return StartAsync(data, port, options(port + 3));
    }

    /// <summary>The same at a port that the caller has chosen.</summary>
    public static async Task<RunningUp> StartAsync(string data, int port, string[] options)
    {
        var up = new RunningUp(data, port, options);
        await up.LineAsync("cluster ready");
        return up;
    }

    /// <summary>Reads the output up to a line.</summary>
    public async Task LineAsync(string wanted)
    {
        var seen = new List<string>();
        try
        {
            await foreach (var line in _lines.Reader.ReadAllAsync(Timeout))
            {
                seen.Add(line);
                if (line == wanted) return;
            }
        }
        catch (OperationCanceledException)
        {
            // Reported below, with what came instead.
        }

        Assert.Fail($"`up` never said \"{wanted}\", but: {string.Join(" | ", seen)}");
    }

    /// <summary>Runs a client command; its exit code, output and errors.</summary>
    public async Task<(int Code, string Output, string Error)> RunAsync(string[] args, string input = "")
    {
        using var terminal = new TestTerminal(input);
        var code = await TestedCli.RunAsync([.. args, "--contact", Contact], terminal.Terminal);
        return (code, terminal.Output, terminal.Error);
    }

    /// <summary>The process of each node, once all have told it. A node that is too slow to answer is DEAD to its
    /// client and has the pid 0, and a signal to 0 would end the specs and whoever started them.</summary>
    public Task<int[]> PidsAsync() => Poll.UntilAsync(
        async () =>
        {
            var (_, output, _) = await RunAsync(["status", "--json"]);
            using var json = JsonDocument.Parse(output);
            return json.RootElement.GetProperty("nodes").EnumerateArray()
                .Select(n => n.GetProperty("pid").GetInt32()).ToArray();
        },
        pids => pids.All(p => p > 0));

    /// <summary>The index of the sequencer's node, once all nodes are in-sync and follow it. A node that merely serves
    /// may be outside the in-sync set, or not know the sequencer yet.</summary>
    public async Task<int> SequencerAsync()
    {
        await using var client = await RecoverKvClient.ConnectAsync(
            Contact.Split(','), new() { ConnectTimeout = TimeSpan.FromMinutes(1) });
        var settled = await Poll.UntilAsync(
            async () => (await client.GetStatusAsync(Timeout)).Nodes,
            nodes => nodes.FirstOrDefault(node => node.IsSequencer) is { } sequencer
                && nodes.All(node => node.Mode == NodeMode.Alive && node.Epoch == sequencer.Epoch));
        return Enumerable.Range(0, 3).Single(i => settled.First(node => node.IsSequencer).Node == $"node{i + 1}");
    }

    /// <summary>Kills the sequencer's process, which `up` then starts again.</summary>
    public async Task KillSequencerAsync()
    {
        var sequencer = await SequencerAsync();
        using var node = Process.GetProcessById((await PidsAsync())[sequencer]);
        node.Kill();
    }

    /// <summary>Kills it, if it still runs: its nodes then leave by themselves, and until then use their
    /// folders.</summary>
    public async ValueTask DisposeAsync()
    {
        if (!Process.HasExited) Process.Kill();
        await Process.WaitForExitAsync(CancellationToken.None);
        Process.Dispose();
        _timeout.Dispose();
        if (!Directory.Exists(_data)) return;
        foreach (var file in Directory.GetFiles(_data, "pid", SearchOption.AllDirectories)) await EndOfAsync(file);
    }

    private static async Task EndOfAsync(string pidFile)
    {
        try
        {
            var text = await File.ReadAllTextAsync(pidFile);
            using var node = Process.GetProcessById(int.Parse(text, CultureInfo.InvariantCulture));
            await node.WaitForExitAsync().WaitAsync(TimeSpan.FromSeconds(60));
        }
        catch (Exception e) when (e is IOException or ArgumentException)
        {
            // It has ended.
        }
    }

    /// <summary>The first of the ports of three nodes, and of three spare ones for one API of each.</summary>
    internal static int FreePorts() => Ports.Next(6);
}
