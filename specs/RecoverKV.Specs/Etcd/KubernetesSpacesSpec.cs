using System.Net;
using RecoverKV.Client;
using RecoverKV.Specs.Release;
using Xunit.Abstractions;

namespace RecoverKV.Specs.Etcd;

/// <summary>Two kube-apiservers without watch caches, each on its own key space of four node processes.</summary>
[Trait(Tier.Name, Tier.Full)]
public sealed class KubernetesSpacesSpec(ITestOutputHelper output) : IAsyncLifetime, IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private UpgradedNode[] _nodes = [];
    private RecoverKvClient _admin = null!;

    [ProgramFact("kube-apiserver", KubernetesSpec.Remedy)]
    public async Task Two_control_planes_stay_apart_and_lose_nothing_while_a_space_moves_and_a_node_is_killed()
    {
        await Poll.UntilAsync(
            () => _admin.ListPoolNodesAsync(), nodes => nodes.Count(node => node.Problem is null) == _nodes.Length);
        using var red = await StartAsync("red");
        using var blue = await StartAsync("blue");
        foreach (var kube in new[] { red, blue })
        {
            await kube.WaitForAsync("/readyz", HttpStatusCode.OK);
            await kube.WaitForAsync("/api/v1/namespaces/default", HttpStatusCode.OK);
        }

        // Both also create objects with the same names, which would conflict in a shared store.
        await KubernetesSpec.WritesAndWatchAsync(
            red, "red", kills: 1, () => KubernetesSpec.WritesAndWatchAsync(blue, "blue", kills: 1, MoveAndKillAsync));
    }

    public async Task InitializeAsync()
    {
        _nodes = [.. Ports.Take(4).Select((port, i) => new UpgradedNode($"n{i}", port, Ports.Next(), _folder, output))];
        foreach (var (i, node) in _nodes.Index())
        {
            node.Configure(_nodes, $"etcd.space-port-offset = {i}");
            node.StartCurrent();
        }

        _admin = await RecoverKvClient.ConnectAsync(
            _nodes.Select(node => node.Address), new() { Deadline = Poll.Limit, ConnectTimeout = Poll.Limit });
    }

    public async Task DisposeAsync()
    {
        if (_admin is not null) await _admin.DisposeAsync();
        foreach (var node in _nodes) await node.DisposeAsync();
    }

    public void Dispose() => _folder.Dispose();

    // The endpoints include the node that has no replica and forwards.
    private async Task<KubeApiServer> StartAsync(string space)
    {
        var port = Ports.Next(10);
        await _admin.CreateSpaceAsync(space, new() { QuotaBytes = 64 << 20, EtcdPort = port });
        return new KubeApiServer(
            Directory.CreateDirectory(_folder.File(space)).FullName,
            string.Join(',', _nodes.Select((_, i) => $"http://127.0.0.1:{port + i}")), "--watch-cache=false");
    }

    private async Task MoveAndKillAsync()
    {
        var (red, blue) = (await ReadyNodesAsync("red"), await ReadyNodesAsync("blue"));
        var shared = blue.Intersect(red[1..]).First();
        var victim = _nodes.Single(node => node.Name == shared);
        await _admin.MoveSpaceAsync("red", red[0]);
        await victim.KillAsync();
        await Task.Delay(TimeSpan.FromSeconds(3));
        victim.StartCurrent();
        Assert.DoesNotContain(red[0], await ReadyNodesAsync("red"));
        await ReadyNodesAsync("blue");
    }

    // The sequencer comes first.
    private async Task<string[]> ReadyNodesAsync(string space)
    {
        var ready = await Poll.UntilAsync(() => _admin.GetSpaceAsync(space), info => info.State == SpaceState.Ready);
        return [.. ready.Replicas.OrderBy(replica => !replica.IsSequencer).Select(replica => replica.Node)];
    }
}
