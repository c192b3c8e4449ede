using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using RecoverKV.Testing;

namespace RecoverKV.Differential.Etcd;

/// <summary>A RecoverKV cluster in processes of the real program, with etcd's API on free loopback ports. Of several
/// nodes, a follower is the one that is called.</summary>
internal sealed class LocalCluster : IEtcdServer
{
    // A fail-over on a busy machine would show as a difference. With small frames, many results exceed a message
    // between the nodes.
    private const string OfSeveralNodes = """
        lease = 3s, silence-limit = 3s, tolerated-delay = 1s
        frame-size = 64KiB, limits.value = 23KiB, batch.bytes = 32KiB, fetch.bytes = 32KiB
        """;

    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(2);

    private readonly string _folder = Directory.CreateTempSubdirectory("recoverkv-differential-").FullName;
    private readonly IPEndPoint[] _endpoints;
    private readonly Process[] _processes;
    private readonly ConcurrentQueue<string> _log = new();
    private volatile bool _isDisposed;

    private LocalCluster(int nodes)
    {
        var first = Testing.Ports.Next(2 * nodes);
        var indexes = Enumerable.Range(0, nodes).ToArray();
        var members = string.Join(", ", indexes.Select(i => $"\"n{i}@127.0.0.1:{first + i}\""));
        _endpoints = [.. indexes.Select(i => new IPEndPoint(IPAddress.Loopback, first + nodes + i))];
        _processes = [.. indexes.Select(i => Start($"n{i}", members, _endpoints[i].Port))];
        Address = _endpoints[0];
    }

    public EndPoint Address { get; private set; }

    /// <summary>What the nodes have printed so far, each line with its node's name.</summary>
    public string Log => string.Join('\n', _log);

    /// <summary>Starts one, and waits until all nodes are ready.</summary>
    /// <exception cref="IOException">A node ended instead, or took too long.</exception>
    public static async Task<LocalCluster> StartAsync(int nodes, bool starves = false)
    {
        var cluster = new LocalCluster(nodes);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var clock = Stopwatch.StartNew();
        while (!cluster._processes.Any(process => process.HasExited) && clock.Elapsed < StartTimeout)
        {
            var follows = await Task.WhenAll(cluster._endpoints.Select(endpoint => FollowsAsync(http, endpoint)));
            if (!follows.Contains(null))
            {
                if (nodes > 1) cluster.Address = cluster._endpoints[Array.IndexOf(follows, true)];
                if (starves) cluster.Starve(cluster._processes[Array.IndexOf(follows, true)]);
                return cluster;
            }

            await Task.Delay(50);
        }

        cluster.Dispose();
        throw new IOException($"the cluster does not start: {cluster.Log}");
    }

    public void Dispose()
    {
        _isDisposed = true;
        foreach (var process in _processes)
        {
            process.Kill();
            process.WaitForExit();
            process.Dispose();
        }

        Directory.Delete(_folder, recursive: true);
    }

    // Null while the node is not ready.
    private static async Task<bool?> FollowsAsync(HttpClient http, IPEndPoint node)
    {
        try
        {
            (await http.GetAsync($"http://{node}/readyz")).EnsureSuccessStatusCode().Dispose();
            using var response = await http.PostAsync($"http://{node}/v3/maintenance/status", new StringContent("{}"));
            var status = JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
            return (string?)status["leader"] is { } leader ? leader != (string?)status["header"]!["member_id"] : null;
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    // At this priority a thread gets a tenth of a busy CPU. There is one run, and so one loop, for each CPU.
    private void Starve(Process node)
    {
        var threads = node.Threads.Cast<ProcessThread>().Select(thread => $"{thread.Id}");
        using var renice = Process.Start(
            new ProcessStartInfo("renice", ["-n", "10", "-p", .. threads]) { RedirectStandardOutput = true })!;
        renice.WaitForExit();
        new Thread(() =>
        {
            while (!_isDisposed) Thread.SpinWait(1000);
        }).Start();
    }

    private Process Start(string node, string members, int etcdPort)
    {
        var config = Path.Combine(_folder, $"{node}.conf");
        File.WriteAllText(config, $$"""
            recoverkv {
              node = {{node}}
              members = [{{members}}]
              data = "{{_folder.Replace('\\', '/')}}/{{node}}"
              secret = "by which these nodes know each other"
              durability = os
              history.keep-time = 1h
              limits.transaction = {{EtcdProcess.TransactionLimit}}
              etcd { enabled = on, port = {{etcdPort}} }
              {{(_endpoints.Length > 1 ? OfSeveralNodes : "")}}
            }
            """);
        var program = TestedProgram.Command;
        var process = Process.Start(
            new ProcessStartInfo(program[0], [.. program[1..], "node", "--config", config, "--stop-with-stdin"])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            })!;
        process.ErrorDataReceived += Keep;
        process.OutputDataReceived += Keep;
        process.BeginErrorReadLine();
        process.BeginOutputReadLine();
        return process;

        void Keep(object _, DataReceivedEventArgs line)
        {
            if (line.Data is not null) _log.Enqueue($"{node}: {line.Data}");
        }
    }
}
