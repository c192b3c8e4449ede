using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace RecoverKV.Chaos.Network;

/// <summary>All on the loopback address. Links are cut by the nodes themselves, which then drop what they send and what
/// they get: both directions at once.</summary>
internal sealed class LoopbackNetwork : IChaosNetwork
{
    private readonly int[] _ports, _etcdPorts;
    private readonly HashSet<int> _cut = [];

    /// <summary>Reserves the ports.</summary>
    /// <param name="nodes">How many.</param>
    /// <param name="firstPort">These from here on; 0: any.</param>
    public LoopbackNetwork(int nodes, int firstPort = 0)
    {
        var free = Testing.Ports.Take(2 * nodes);
        (_ports, _etcdPorts) = (firstPort > 0 ? [.. Enumerable.Range(firstPort, nodes)] : free[..nodes], free[nodes..]);
    }

    public string Description => "loopback, partitioned with `recoverkv partition`";

    public bool CutsOneWay => false;

    public bool Throttles => false;

    public string Host(int node) => "127.0.0.1";

    public int Port(int node) => _ports[node - 1];

    public int EtcdPort(int node) => _etcdPorts[node - 1];

    public string[] AtNode(int node, params string[] command) => command;

    public string[] AtClients(params string[] command) => command;

    public async Task CutAsync(IReadOnlyCollection<(int From, int To)> links, IReadOnlyCollection<int> nodes)
    {
        foreach (var node in links.Select(l => l.From).Intersect(nodes))
        {
            var reachable = nodes.Where(other => other != node && !links.Contains((node, other)));
            await PartitionAsync(node, "--reachable", string.Join(',', reachable.Select(Name)));
            _cut.Add(node);
        }
    }

    public Task ThrottleAsync(int node, bool isInput) => throw new NotSupportedException("needs network namespaces");

    public Task ThinAsync() => throw new NotSupportedException("needs network namespaces");

    public Task<BadLink> DegradeAsync(string program, int node, int milliseconds, int percent) =>
        throw new NotSupportedException("needs network namespaces");

    public async Task MendAsync()
    {
        foreach (var node in _cut) await PartitionAsync(node, "--off");
        _cut.Clear();
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private static string Name(int node) => string.Create(CultureInfo.InvariantCulture, $"node{node}");

    private static string Contacts(IEnumerable<int> ports) => string.Join(',', ports.Select(p => $"127.0.0.1:{p}"));

    /// <summary>A node that is down has no cuts, and is none to be asked.</summary>
    private async Task PartitionAsync(int node, params string[] how) => await Commands.TryAsync(Commands.Program(
        "recoverkv", ["partition", Name(node), .. how, "--contact", Contacts(_ports)]));
}
