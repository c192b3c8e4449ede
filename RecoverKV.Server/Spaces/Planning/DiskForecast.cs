using RecoverKV.Client.Spaces;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>Which kept stores may give way to a command. Its dry run and the command itself both ask this. It has no
/// clock or I/O, and is not thread-safe.</summary>
internal sealed class DiskForecast(PoolSurvey survey)
{
    private const long EmptyReplica = 1024 * 1024;
    private const int MaxWarnings = 20;

    private readonly Dictionary<string, long> _added = [];
    private readonly List<NamedStore> _retired = [];
    private readonly HashSet<Guid> _ending = [];
    private NamedStore? _stopped;
    private Guid _erased;

    /// <summary>The stores, each with the nodes on which it may go.</summary>
    public List<StoreInfo> Evicted =>
    [
        .. from node in _added.Keys.Order(StringComparer.Ordinal)
           from kept in Eviction.AtRisk(KeptOn(node), kept => kept.Bytes, MissingOn(node))
           group (node, kept.Info) by kept.Info.Id into copies
           select copies.First().Info with { Nodes = [.. copies.Select(copy => copy.node)] },
    ];

    public string[] Warnings => Evicted is var all && all.Count > MaxWarnings
        ? [.. all.Take(MaxWarnings).Select(Warning), $"{all.Count - MaxWarnings} more kept stores may be erased"]
        : [.. all.Select(Warning)];

    /// <summary>Counts the replicas that a changed record adds.</summary>
    public void AddReplicasOf(SpaceRecord space)
    {
        var old = survey.Catalogue.ById.GetValueOrDefault(space.Id);
        var bytes = old is null ? space.ExpectedBytes : survey.BestReportOf(old).Figures?.MaxFileBytes;
        foreach (var node in space.Hosts.Except(old?.Hosts ?? [])) Add(node, ForReplica(bytes ?? 0));
    }

    /// <summary>What a new replica needs: its checkpoint, and as much for the next one.</summary>
    public static long ForReplica(long fileBytes) => 2 * Math.Min(fileBytes, long.MaxValue >> 16) + EmptyReplica;

    public void Add(string node, long bytes) => _added[node] = _added.GetValueOrDefault(node) + bytes;

    /// <summary>The command takes a store out of service.</summary>
    public void Retire(NamedStore store, bool erases)
    {
        _ending.Add(store.Space.Id);
        if (store.IsLive) _stopped = store;
        if (erases) _erased = store.Space.Id;
        if (erases || store.IsKept || survey.KeptUntil is null) return;
        _retired.Add(store);
        foreach (var node in NodesOf(store)) Add(node, 0);
    }

    /// <summary>By how much a node would be short, with the replicas that it has yet to receive or to resume.</summary>
    public long MissingOn(string node)
    {
        if (survey.Nodes.GetValueOrDefault(node)?.Report?.Free is not { } free) return 0;
        var released = _stopped is null ? null : survey.ReportsOf(_stopped.Space).GetValueOrDefault(node);
        var incoming = survey.Catalogue.Spaces.Values.Sum(one => Math.Max(ToReceive(one, node), ToResume(one, node)));
        return _added.GetValueOrDefault(node) + incoming - (released?.ClaimedBytes ?? 0) - free.Surplus;
    }

    private static IEnumerable<string> NodesOf(NamedStore store) => store.Stopped?.Holders ?? store.Space.Hosts;

    private static string Warning(StoreInfo store) =>
        $"disk space is short on {string.Join(", ", store.Nodes)}, where the data of {store.Name}/{store.Id} may be "
        + "erased early, and is then lost for an undo";

    private long ToReceive(SpaceRecord space, string node) =>
        _ending.Contains(space.Id) || !space.Hosts.Contains(node) || survey.HasData(space, node)
            ? 0
            : ForReplica(survey.BestReportOf(space).Figures?.MaxFileBytes ?? space.ExpectedBytes ?? 0);

    // A space that is being replaced claims nothing, but runs again if its replacement fails.
    private long ToResume(SpaceRecord space, string node) =>
        space.ReplacedFigures is { } figures && !_ending.Contains(space.Replaces)
        && survey.Catalogue.ById.GetValueOrDefault(space.Replaces) is { } old && old.Hosts.Contains(node)
        && !survey.HasData(old, node)
            ? ForReplica(figures.MaxFileBytes) - Math.Min(figures.MaxFileBytes, survey.DiskBytesOf(old, node) ?? 0)
            : 0;

    private IEnumerable<(StoreInfo Info, long Bytes)> KeptOn(string node) =>
        survey.Kept.Where(kept => kept.Space.Id != _erased).OrderBy(kept => kept.Kept!.Since).Select(kept => kept.Store)
            .Concat(_retired).Where(store => NodesOf(store).Contains(node))
            .Select(store => (store.Info, survey.DiskBytesOf(store.Space, node) ?? 0));
}
