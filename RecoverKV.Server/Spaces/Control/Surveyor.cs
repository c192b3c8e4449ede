using System.Diagnostics;
using RecoverKV.Actors.Configuration;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>Exchanges the catalogue with all nodes, and collects their reports. Gossip only suggests whom to ask. Not
/// thread-safe.</summary>
internal sealed class Surveyor(SpaceHost host, Guid cluster)
{
    // A node that is known to be down holds a round up only briefly. Its response counts for the next one.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3), Brief = TimeSpan.FromMilliseconds(200);

    private readonly Dictionary<string, Peer> _peers = [];

    private sealed class Peer
    {
        public long Version { get; set; }
        public Task<NodeResponse>? Call { get; set; }
        public NodeResponse Last { get; set; } = new();
        public Stopwatch Down { get; } = new();
    }

    public async Task<PoolSurvey> RunAsync(CancellationToken stop)
    {
        while (true)
        {
            var catalogue = host.Catalogue.Current;
            var nodes = await Task.WhenAll([.. Nodes(catalogue).Select(node => AskAsync(catalogue, node, stop))]);
            stop.ThrowIfCancellationRequested();
            // A node has had a later catalogue, which may name further nodes.
            if (ReferenceEquals(catalogue, host.Catalogue.Current)) return new PoolSurvey(catalogue, nodes);
        }
    }

    private IEnumerable<SurveyedNode> Nodes(Catalogue catalogue)
    {
        var node = host.Default.Current!;
        return node.View!.AllNodes.Where(n => !n.IsUnnamed).Select(n => Of(n.Node, n.Endpoint, !n.IsObserver))
            .Concat(node.Network.Pool.Where(n => n.IsSpare).Select(n => Of(n.Node, n.Address, true)))
            .Concat(catalogue.Spaces.Values.SelectMany(space => space.Hosts).Distinct()
                .Select(name => new SurveyedNode(catalogue.Nodes[name], false, null)))
            .DistinctBy(n => n.Name);

        SurveyedNode Of(string name, string address, bool takesReplicas) => new(
            (catalogue.Nodes.GetValueOrDefault(name) ?? new NodeRecord(name, "", "")) with { Address = address },
            takesReplicas, null);
    }

    private async Task<SurveyedNode> AskAsync(Catalogue catalogue, SurveyedNode node, CancellationToken stop)
    {
        if (!_peers.TryGetValue(node.Name, out var peer)) peer = _peers[node.Name] = new Peer();
        var call = peer.Call ??= host.CallAsync(
            Member.Parse($"{node.Name}@{node.Record.Address}")!,
            new NodeCall.Sync(cluster, catalogue.After(peer.Version)),
            Timeout, stop);
        await ((Task)(peer.Down.IsRunning ? call.WaitAsync(Brief, stop) : call))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (call.IsCompleted) (peer.Last, peer.Call) = (await call, null);
        if (peer.Last.Report is not { } report)
        {
            peer.Down.Start();
            // It may return with an empty disk.
            peer.Version = 0;
            // An address from gossip counts only once the node has responded there.
            var known = catalogue.Nodes.GetValueOrDefault(node.Name, node.Record);
            return node with { Record = known, Problem = peer.Last.Failure, DownFor = peer.Down.Elapsed };
        }

        peer.Down.Reset();
        peer.Version = report.Version;
        // A spare may have been part of another pool, so only a member's catalogue can be the first.
        if (catalogue.Version > 0 || host.Default.View!.Nodes.Any(member => member.Node == node.Name))
            await host.Catalogue.MergeAsync(peer.Last.Delta);
        return node with { Record = node.Record with { Zone = report.Zone }, Report = report };
    }
}
