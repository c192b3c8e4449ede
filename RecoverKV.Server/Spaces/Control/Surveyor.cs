using System.Collections.Concurrent;
using RecoverKV.Actors.Configuration;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>Exchanges the catalogue with all nodes, and collects their reports. Gossip only suggests whom to ask. Not
/// thread-safe.</summary>
/// <param name="host">This node.</param>
/// <param name="cluster">The id of the default space.</param>
/// <param name="announced">The addresses of the nodes that wait for a controller. One stays while it has orphaned
/// replicas.</param>
internal sealed class Surveyor(IPoolNode host, Guid cluster, ConcurrentDictionary<string, string> announced)
{
    // A node that is known to be down holds a round up only briefly. Its response counts for the next one.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3), Brief = TimeSpan.FromMilliseconds(200);

    // When a vacated spare counts as gone. A later node of that name takes replicas.
    private static readonly TimeSpan SwitchedOff = TimeSpan.FromSeconds(30);

    // Of the pause between two surveys. A controller that was paused or had no quorum knows nothing of that time.
    private static readonly TimeSpan Overrun = TimeSpan.FromSeconds(7);

    // For how long a restored cluster waits for its spares before it adopts spaces, which gives them new cluster ids.
    private static readonly TimeSpan SpareTime = TimeSpan.FromSeconds(20);

    private readonly long _begunAt = host.Time.GetTimestamp();
    private readonly Dictionary<string, Peer> _peers = [];
    private long _completeAt;

    private sealed class Peer
    {
        public string Address { get; set; } = "";
        public long Version { get; set; }
        public Task<NodeResponse>? Call { get; set; }
        public NodeResponse Last { get; set; } = new();
        public long? MissedAt { get; set; }
        public TimeSpan DownFor { get; set; }
    }

    /// <summary>Whether this cluster seems to be restored in the place of a former one, but has no proof yet.</summary>
    public bool AwaitsProof { get; private set; }

    private TimeSpan MaxGap => host.Catalogue.Current.SurveyInterval + Overrun;

    /// <param name="adopts">See <see cref="NodeCall.Sync.Adopts"/>.</param>
    /// <param name="only">If given, the nodes' last reports about all other spaces are kept.</param>
    /// <param name="stop">Ends the survey.</param>
    public async Task<PoolSurvey> RunAsync(bool adopts, Guid? only, CancellationToken stop)
    {
        if (only is null || host.Time.GetElapsedTime(_completeAt) > MaxGap)
            (only, _completeAt) = (null, host.Time.GetTimestamp());
        while (true)
        {
            var catalogue = host.Catalogue.Current;
            var nodes = await Task.WhenAll(
                [.. Nodes(catalogue).Select(node => AskAsync(catalogue, node, adopts, only, stop))]);
            stop.ThrowIfCancellationRequested();
            AwaitsProof = host.Catalogue.Current.Version == 0 && await TakeOverAsync(nodes) == false;
            // A node has had a later catalogue, which may name further nodes.
            if (!ReferenceEquals(catalogue, host.Catalogue.Current)) continue;
            var keepFor = host.Settings.Pool.KeepDeleted;
            return new PoolSurvey(catalogue, nodes) { Now = host.Time.GetUtcNow(), KeepFor = keepFor };
        }
    }

    // Continues the catalogue of the cluster in whose place this one runs. Null if it runs elsewhere, in which case it
    // never contacts that catalogue's nodes.
    private async Task<bool?> TakeOverAsync(SurveyedNode[] nodes)
    {
        var members = host.Root.View!.Nodes;
        var offered = nodes.Select(node => _peers[node.Name].Last.Former).OfType<CatalogueDelta>()
            .Select(Catalogue.Empty.With)
            .Where(former => former.HasMajority(old => members.Any(member => member.Node == old.Name
                && member.Endpoint.Equals(old.Address, StringComparison.OrdinalIgnoreCase))))
            .ToList();
        // The members come first, and know best which pool was the last.
        if (offered.Where(former => former.Pool == offered[0].Pool).MaxBy(former => former.Version) is not { } latest)
            return null;
        // A copy in another network has the same addresses, and would write to the archives of the live spaces. Only a
        // spare that still runs them shows that this is their network.
        if (host.Settings.Archive is not null && !Array.Exists(nodes, node => node.Report is { IsForeign: true }))
            return MayHaveLateSpare(latest) ? false : null;
        if (!await host.Exchange.HasTakenOverAsync(latest, cluster)) return false;
        await host.Catalogue.MergeAsync(latest.After(0), cluster);
        return true;
    }

    private bool MayHaveLateSpare(Catalogue former) => host.Time.GetElapsedTime(_begunAt) < SpareTime
        && former.Nodes.Values.Any(node => node.Role == NodeRole.Spare);

    private IEnumerable<SurveyedNode> Nodes(Catalogue catalogue)
    {
        var node = host.Root;
        var hosts = catalogue.ById.Values.SelectMany(space => space.Hosts)
            .Union(catalogue.Nodes.Values.Where(n => n.IsVacated).Select(n => n.Name));
        return node.View!.AllNodes.Where(n => !n.IsUnnamed)
            .Select(n => Of(n.Node, n.Endpoint, n.IsObserver ? NodeRole.Outside : NodeRole.Member))
            .Concat(node.Gossip.Where(n => n.IsSpare).Select(n => Of(n.Node, n.Address, NodeRole.Spare)))
            .Concat(catalogue.Nodes.Values.Where(n => n.Role == NodeRole.Member)
                .Select(n => Of(n.Name, n.Address, NodeRole.Outside)))
            .Concat(hosts.Select(name => Of(name, catalogue.Nodes[name].Address, null)))
            .Concat(announced.Select(n => Of(n.Key, n.Value, null)).OrderBy(n => n.Name, StringComparer.Ordinal))
            .DistinctBy(n => n.Name);

        SurveyedNode Of(string name, string address, NodeRole? role)
        {
            var known = catalogue.Nodes.GetValueOrDefault(name) ?? new NodeRecord(name, "", "");
            var record = known with { Address = address, Role = role ?? known.Role };
            if (record.Role == NodeRole.Outside) record = record with { IsVacated = false };
            return new SurveyedNode(record, role is NodeRole.Member or NodeRole.Spare, null);
        }
    }

    // Completes a partial report from the last one.
    private async Task<NodeResponse> SyncAsync(
        Member node, NodeCall.Sync sync, NodeReport? last, CancellationToken stop)
    {
        if (last is not { IsForeign: false, Version: > 0 })
            return await host.CallAsync(node, sync with { Only = null }, Timeout, stop);
        var response = await host.CallAsync(node, sync, Timeout, stop);
        if (response is not { IsPartial: true, Report: { } report }) return response;
        ReplicaReport[] replicas = [.. Array.FindAll(last.Replicas, one => one.Space != sync.Only), .. report.Replicas];
        return response with
        {
            Report = report with { Replicas = replicas, Orphans = last.Orphans, Unerased = last.Unerased },
        };
    }

    private async Task<SurveyedNode> AskAsync(
        Catalogue catalogue, SurveyedNode node, bool adopts, Guid? only, CancellationToken stop)
    {
        if (!_peers.TryGetValue(node.Name, out var peer)) peer = _peers[node.Name] = new Peer();
        // Gossip may be outdated, so a spare stays where it responds, or else is where it says.
        if (peer.Call is null && (node.Record.Role != NodeRole.Spare || peer.Last.Report is null))
            peer.Address = node.Record.Role == NodeRole.Spare && announced.TryGetValue(node.Name, out var told)
                ? told
                : node.Record.Address;
        node = node with { Record = node.Record with { Address = peer.Address } };
        var call = peer.Call ??= SyncAsync(
            Member.Parse($"{node.Name}@{node.Record.Address}")!,
            new NodeCall.Sync(cluster, catalogue.After(peer.Version), adopts, only), peer.Last.Report, stop);
        await ((Task)(peer.MissedAt is null ? call : call.WaitAsync(Brief, host.Time, stop)))
            .ConfigureAwait(IPoolNode.Quietly);
        if (call.IsCompleted) (peer.Last, peer.Call) = (await call, null);
        if (peer.Last.Report is not { Orphans: [_, ..] }) announced.TryRemove(node.Name, out _);
        if (peer.Last.Report is not { } report)
        {
            var now = host.Time.GetTimestamp();
            var gap = host.Time.GetElapsedTime(peer.MissedAt ?? now, now);
            (peer.MissedAt, peer.DownFor) = (now, peer.DownFor + (gap < MaxGap ? gap : MaxGap));
            // It may return with an empty disk.
            peer.Version = 0;
            // An address from gossip counts only once the node has responded there.
            var known = catalogue.Nodes.GetValueOrDefault(node.Name, node.Record) with { Role = node.Record.Role };
            var hasLeft = known.Role != NodeRole.Member && peer.DownFor >= SwitchedOff;
            known = known with { IsVacated = node.Record.IsVacated && !hasLeft };
            return node with { Record = known, Problem = peer.Last.Failure, DownFor = peer.DownFor };
        }

        (peer.MissedAt, peer.DownFor) = (null, TimeSpan.Zero);
        peer.Version = report.Version;
        await host.Catalogue.MergeAsync(peer.Last.Delta, cluster);
        return new SurveyedNode(
            node.Record with { Zone = report.Zone }, node.TakesReplicas && !report.IsForeign, report);
    }
}
