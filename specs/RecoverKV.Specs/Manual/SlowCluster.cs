using System.Text.RegularExpressions;
using RecoverKV.Chaos;
using RecoverKV.Chaos.Cluster;
using RecoverKV.Chaos.Network;
using RecoverKV.Specs.EndToEnd;
using RecoverKV.Specs.Etcd;

namespace RecoverKV.Specs.Manual;

/// <summary>Node processes whose disks, and whose links to each other, a spec can slow down.</summary>
internal sealed class SlowCluster : IAsyncDisposable
{
    private readonly Dictionary<string, Node> _nodes = [];

    /// <summary>Its commands reach the cluster without a delay.</summary>
    public Machine Machine { get; } = new();

    /// <summary>The milliseconds of a round trip between two nodes.</summary>
    public Func<string, string, double> RoundTrip { get; set; } = (_, _) => 0;

    public Node this[string name] => _nodes[name];

    /// <summary>Starts the nodes, each with the further settings for its name, and waits until they serve.</summary>
    public async Task StartAsync(string[] names, Func<string, string> settings, bool hasSlowDisks = false)
    {
        var network = new LoopbackNetwork(names.Length);
        var preloads = new Preloads(null, hasSlowDisks ? await SlowDisk.CompileAsync(Machine.Folder.Path) : null);
        foreach (var (number, name) in Enumerable.Range(1, names.Length).Zip(names))
        {
            _nodes[name] = new Node(
                new ChaosNode(number, Machine.Folder.File(name), network, preloads),
                new DelayRelay(network.Port(number), Processes, process => DelayBetween(process, name)),
                new EtcdClient(network.EtcdPort(number)), Ports.Next());
        }

        var members = string.Join(", ", names.Select(name => $"\"{name}@127.0.0.1:{this[name].Relay.Port}\""));
        foreach (var (name, (process, _, _, httpPort)) in _nodes)
        {
            await File.WriteAllTextAsync(process.ConfigFile, $$"""
                recoverkv {
                  node = {{name}}
                  members = [{{members}}]
                  bind.port = {{network.Port(process.Number)}}
                  data = "{{process.Data}}"
                  etcd { enabled = on, port = {{network.EtcdPort(process.Number)}} }
                  http { enabled = on, port = {{httpPort}} }
                }
                {{settings(name)}}
                """);
            process.Start();
        }

        Machine.Variables["RECOVERKV_CONTACT"] =
            string.Join(',', _nodes.Values.Select(node => $"127.0.0.1:{node.Relay.Port}"));
        await Task.WhenAll(_nodes.Values.Select(node => node.Etcd.WaitUntilReadyAsync()));
    }

    /// <summary>Waits until <c>recoverkv status</c> matches a pattern.</summary>
    public Task UntilStatusAsync(string pattern) => Poll.UntilAsync(
        () => Machine.RunAsync("recoverkv status || true"),
        status => Regex.IsMatch(status, pattern), what: pattern);

    public async ValueTask DisposeAsync()
    {
        foreach (var (process, relay, etcd, _) in _nodes.Values)
        {
            relay.Dispose();
            etcd.Dispose();
            await process.KillAsync();
            process.Dispose();
        }

        await Machine.DisposeAsync();
    }

    private IEnumerable<int> Processes() =>
        _nodes.Values.Where(node => node.Process.IsRunning).Select(node => node.Process.Pid);

    private TimeSpan DelayBetween(int process, string to) => TimeSpan.FromMilliseconds(
        _nodes.Where(node => node.Value.Process.Pid == process).Sum(from => RoundTrip(from.Key, to)) / 2);

    internal sealed record Node(ChaosNode Process, DelayRelay Relay, EtcdClient Etcd, int HttpPort);
}
