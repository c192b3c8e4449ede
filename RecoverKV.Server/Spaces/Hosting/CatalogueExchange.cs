using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>Decides whose catalogue this node follows, and looks for changes while no controller calls. A restored copy
/// has the pool's credentials, so a node changes over only by what it has found out itself. Thread-safe.</summary>
internal sealed class CatalogueExchange(IPoolNode host)
{
    private static readonly TimeSpan FetchInterval = TimeSpan.FromSeconds(15), Timeout = TimeSpan.FromSeconds(2);

    private long _syncedAt, _fetchedAt;

    /// <summary>Whether a controller has sent all that it has.</summary>
    public bool IsSynced { get; private set; }

    /// <summary>Takes a controller's changes. Returns false if this node stays with its former pool for now.</summary>
    /// <exception cref="SpaceException">The node belongs to another pool, which may be running.</exception>
    public async Task<bool> TakeAsync(NodeCall.Sync sync)
    {
        var ((own, owner), delta) = (host.Catalogue.Own, sync.Delta);
        var cluster = host.Root.Cluster;
        if (cluster != Guid.Empty && cluster != sync.Cluster) throw Foreign();
        var follows = own.Version == 0 || owner == sync.Cluster && (delta.Version == 0 || delta.Pool == own.Pool);
        if (follows)
        {
            await host.Catalogue.MergeAsync(delta, sync.Cluster);
        }
        else if ((cluster == sync.Cluster || await MayLeaveAsync(own, owner, sync))
            && delta.Since == 0 && (delta.Version > 0 || sync.Adopts))
        {
            var isLater = delta.Pool == own.Pool && own.Version > delta.Version;
            await host.Catalogue.ReplaceAsync(isLater ? own : Catalogue.Empty.With(delta), sync.Cluster);
            follows = true;
        }

        (_syncedAt, IsSynced) = (host.Time.GetTimestamp(), follows && host.Catalogue.Current.Version >= delta.Version);
        return follows;
    }

    /// <summary>The response to a controller, after <see cref="TakeAsync"/>.</summary>
    /// <param name="sync">Its call.</param>
    /// <param name="report">The node's report, without the orphans.</param>
    /// <param name="stored">Lists the replicas on its disk.</param>
    /// <param name="size">Measures the files of one.</param>
    public NodeResponse Respond(
        NodeCall.Sync sync, NodeReport report, Func<IEnumerable<SpaceRecord>> stored, Func<SpaceRecord, long?> size)
    {
        var (own, follows) = (host.Catalogue.Current, !report.IsForeign);
        var former = !follows ? own : host.Catalogue.Former is [var latest, ..] ? latest : null;
        var isPartial = follows && sync.Only is not null;
        if (isPartial) report = report with { Replicas = Array.FindAll(report.Replicas, r => r.Space == sync.Only) };
        var records = host.Catalogue.Identify(isPartial ? [] : stored()).ToList();
        var unerased = records.FindAll(space => space is { Phase: SpacePhase.Deleted, Kept: null });
        if (unerased.Count > 0) report = report with { Unerased = [.. unerased.Select(space => space.Id)] };
        var orphans = records
            .Where(space => !own.Decides(space) || !follows && space.Hosts.Contains(host.Self))
            .Select(space => new OrphanReport(space, !follows, size(space)));
        return new NodeResponse
        {
            Delta = follows ? own.After(sync.Delta.Version) : null,
            Former = sync.Delta.Version == 0 ? former?.After(0) : null,
            Report = report with { Version = follows ? report.Version : 0, Orphans = [.. orphans] },
            IsPartial = isPartial,
        };
    }

    /// <summary>Whether a cluster runs under the names and at the addresses of a majority of a catalogue's members.
    /// That proves that the catalogue's own default space is gone.</summary>
    public async Task<bool> HasTakenOverAsync(Catalogue catalogue, Guid cluster) =>
        await ProbeAsync(catalogue) is var found && catalogue.HasMajority(node => found[node.Name] == cluster);

    /// <summary>Asks other nodes for changes if no controller has called, and before the first replica starts: a space
    /// may have been deleted or replaced while this node was away.</summary>
    public async Task FetchAsync(CancellationToken stop)
    {
        if (_fetchedAt != 0 && host.Time.GetElapsedTime(Math.Max(_fetchedAt, _syncedAt)) < FetchInterval) return;
        _fetchedAt = host.Time.GetTimestamp();
        var copy = host.Catalogue.Own;
        var (own, owner) = copy;
        // A node without replicas may have left the pool long ago.
        var hosts = own.Spaces.Values.SelectMany(space => space.Nodes).ToHashSet();
        var peers = own.Nodes.Values.Where(node => node.Name != host.Self).Shuffle()
            .OrderByDescending(node => (node.Role == NodeRole.Member, hosts.Contains(node.Name))).Take(12)
            .OrderBy(node => node.Name, StringComparer.Ordinal);
        var deltas = (await Task.WhenAll(peers.Select(async node => (node.Name,
            (await host.CallAsync(own.Addresses[node.Name], new NodeCall.Fetch(own.Version), Timeout, stop)).Delta))))
            .ToDictionary();
        if (ReferenceEquals(copy, host.Catalogue.Own) && own.HasMajority(
            node => deltas.GetValueOrDefault(node.Name) is { Version: > 0 } delta && !IsOwn(delta)))
            await host.Catalogue.ReplaceAsync(Catalogue.Empty, Guid.Empty);
        foreach (var delta in deltas.Values.OfType<CatalogueDelta>().Where(IsOwn))
            await host.Catalogue.MergeAsync(delta, owner);

        bool IsOwn(CatalogueDelta delta) =>
            delta.Pool == own.Pool && (delta.Cluster == owner || delta.Cluster == Guid.Empty);
    }

    /// <summary>Tells the members that this node waits for a controller. One without a catalogue calls nobody by
    /// itself.</summary>
    public async Task AnnounceAsync(CancellationToken stop)
    {
        var (catalogue, node) = (host.Catalogue.Current, host.Root);
        if (_syncedAt != 0 && host.Time.GetElapsedTime(_syncedAt) < catalogue.SurveyInterval + Timeout) return;
        if (!host.HasReplicas && (IsSynced && catalogue.Version == 0
            ? !host.Catalogue.HasFiles
            : catalogue.Version > 0))
            return;
        var members = node.View is { Epoch: > 0 } view
            ? view.Nodes.Select(member => Member.Parse($"{member.Node}@{member.Endpoint}"))
            : node.Gossip.Where(member => !member.IsSpare)
                .Select(member => Member.Parse($"{member.Node}@{member.Address}"))
                .Union(catalogue.Members.Select(member => catalogue.Addresses[member.Name]));
        // A spare at a new address has no catalogue, and gossip may admit it only much later.
        if (node.View is { Epoch: 0 } && catalogue.Version == 0 && host.Catalogue.Former.Count > 0)
        {
            var contacts = await Task.WhenAll(host.Settings.Pool.Contacts.Select(host.ProbeAsync));
            members = members.Union(contacts.Select(identity => identity?.Member));
        }

        await Task.WhenAll(
            members.Select(to => host.CallAsync(to, new NodeCall.Announce($"{host.Settings.Self}"), Timeout, stop)));
    }

    private SpaceException Foreign() => new(SpaceError.Unavailable, $"the data of {host.Self} belongs to another pool");

    private async Task<bool> MayLeaveAsync(Catalogue own, Guid owner, NodeCall.Sync sync)
    {
        var found = await ProbeAsync(own);
        if (own.HasMajority(node => found[node.Name] == sync.Cluster)) return true;
        // Without that proof, this node's own contacts must have led it to the new cluster.
        if (host.Root.Joined != sync.Cluster || found.ContainsValue(owner))
            throw Foreign();
        return sync.Adopts || sync.Delta.Pool == own.Pool || sync.Delta.Records.OfType<SpaceRecord>()
            .Any(space => space.Phase != SpacePhase.Deleted && own.Spaces.ContainsKey(space.Name));
    }

    // The cluster of each member at its recorded address; empty if it is not there.
    private async Task<Dictionary<string, Guid>> ProbeAsync(Catalogue catalogue)
    {
        return (await Task.WhenAll(catalogue.Members.Select(async node =>
            (node.Name, catalogue.Addresses[node.Name] is { } at ? await ClusterAtAsync(at) : Guid.Empty))))
            .ToDictionary();

        async Task<Guid> ClusterAtAsync(Member at) => await host.ProbeAsync(new(at.Host, at.Port)) switch
        {
            { IsInCluster: true } identity when identity.Member.Node == at.Node => identity.Cluster,
            // A single node without a secret accepts no probe.
            null when at == host.Settings.Self => host.Root.Cluster,
            _ => Guid.Empty,
        };
    }
}
