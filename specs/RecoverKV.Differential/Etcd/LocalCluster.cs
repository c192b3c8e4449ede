using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace RecoverKV.Differential.Etcd;

/// <summary>A RecoverKV cluster of one node, in a process of the real program, with etcd's API on a free loopback port.
/// </summary>
internal sealed class NodeProcess : IEtcdServer
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(2);

    private readonly string _folder = Directory.CreateTempSubdirectory("recoverkv-differential-").FullName;
    private readonly Process _process;
    private string? _lastError;

    private NodeProcess()
    {
        var port = Testing.Ports.Next(2);
        Address = new IPEndPoint(IPAddress.Loopback, port + 1);
        var config = Path.Combine(_folder, "node.conf");
        File.WriteAllText(config, $$"""
            recoverkv {
              node = a
              members = ["a@127.0.0.1:{{port}}"]
              data = "{{_folder.Replace('\\', '/')}}/data"
              durability = os
              history.keep-time = 1h
              limits.transaction = {{EtcdProcess.TransactionLimit}}
              etcd { enabled = on, port = {{((IPEndPoint)Address).Port}} }
            }
            """);
        var program = Path.Combine(AppContext.BaseDirectory, "recoverkv.dll");
        _process = Process.Start(
            new ProcessStartInfo("dotnet", [program, "node", "--config", config, "--stop-with-stdin"])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            })!;
        _process.ErrorDataReceived += (_, line) => _lastError = line.Data ?? _lastError;
        _process.BeginErrorReadLine();
        _process.BeginOutputReadLine();
    }

    public EndPoint Address { get; }

    /// <summary>Starts one, and waits until it is ready.</summary>
    /// <exception cref="IOException">It ended instead, or took too long.</exception>
    public static async Task<NodeProcess> StartAsync()
    {
        var node = new NodeProcess();
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        for (var clock = Stopwatch.StartNew(); !node._process.HasExited && clock.Elapsed < StartTimeout;)
        {
            try
            {
                using var response = await http.GetAsync($"http://{node.Address}/readyz");
                if (response.IsSuccessStatusCode) return node;
            }
            catch (HttpRequestException)
            {
                // It does not listen yet.
            }

            await Task.Delay(50);
        }

        node.Dispose();
        throw new IOException($"the node does not start: {node._lastError}");
    }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        Directory.Delete(_folder, recursive: true);
    }
}
