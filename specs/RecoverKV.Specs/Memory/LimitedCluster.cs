using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using RecoverKV.Chaos;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Host;
using Xunit.Abstractions;

namespace RecoverKV.Specs.Memory;

/// <summary>Node processes with a memory limit. Each has its own port, and after it those of etcd's API and of the
/// original's gRPC service.</summary>
internal sealed class LimitedCluster : IAsyncDisposable
{
    // The nodes share their CPUs with the load, so with the default a hand-over to an idle node would be right.
    private static readonly string ToleratedDelay =
        Environment.GetEnvironmentVariable("RECOVERKV_SPEC_TOLERATED_DELAY") ?? "1m";

    private readonly TemporaryFolder _folder = new();
    private readonly List<Process> _nodes = [];

    /// <summary>Starts the nodes. A single one takes its limit as from a container, and three from the
    /// setting.</summary>
    public LimitedCluster(int nodes, int limitMiB, ITestOutputHelper output, string settings = "")
    {
        Ports = [.. Enumerable.Range(0, nodes).Select(_ => RunningUp.FreePorts())];
        foreach (var port in Ports)
        {
            File.WriteAllText(_folder.File($"{port}.conf"), $$"""
                recoverkv {
                  node = n{{port}}
                  members = [{{string.Join(", ", Ports.Select(each => $"\"n{each}@127.0.0.1:{each}\""))}}]
                  data = "{{_folder.File($"{port}")}}"
                  durability = os
                  log-level = INFO
                  {{(HasDefaultDelay ? "" : $"tolerated-delay = {ToleratedDelay}")}}
                  memory-limit = {{(nodes == 1 ? "auto" : $"{limitMiB}MiB")}}
                  etcd { enabled = on, port = {{port + 1}} }
                  grpc { enabled = on, port = {{port + 2}}, user = root }
                  {{settings}}
                }
                """);
            var start = Commands.Of(
                Commands.Program("recoverkv", ["node", "--config", _folder.File($"{port}.conf"), "--stop-with-stdin"]));
            if (nodes == 1) start.Environment["DOTNET_GCTotalPhysicalMemory"] = $"{(long)limitMiB << 20:x}";
            _nodes.Add(Process.Start(start)!);
            _nodes[^1].ErrorDataReceived += (_, line) =>
            {
                output.WriteLine($"n{port}: {line.Data}");
                Log.Enqueue(line.Data ?? "");
            };
            _nodes[^1].BeginErrorReadLine();
        }
    }

    public static bool HasDefaultDelay => ToleratedDelay == "default";

    public int[] Ports { get; }

    /// <summary>The lines that the nodes have logged.</summary>
    public ConcurrentQueue<string> Log { get; } = [];

    public async Task WaitUntilReadyAsync()
    {
        foreach (var port in Ports)
        {
            using var client = new EtcdClient(port + 1);
            await client.WaitUntilReadyAsync();
        }
    }

    /// <summary>The highest resident memory of any node so far, in MiB. It fails if a node has exited.</summary>
    public int PeakMiB() => _nodes.Max(node =>
    {
        Assert.False(node.HasExited, "a node has exited");
        var line = File.ReadLines($"/proc/{node.Id}/status").Single(line => line.Split(':')[0] == "VmHWM");
        return int.Parse(line[6..^2], CultureInfo.InvariantCulture) / 1024;
    });

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes)
        {
            node.Kill();
            await node.WaitForExitAsync();
            node.Dispose();
        }

        _folder.Dispose();
    }
}
