using RecoverKV.Actors.Configuration;
using RecoverKV.Client;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>Chooses nodes for replicas: first by zone, then where no kept data gives way, then by the share of their
/// memory that is reserved. It remembers its own choices, so one instance makes one plan. Deterministic, and not
/// thread-safe.</summary>
internal sealed class Placement
{
    // Data is in the checkpoint and in its write-ahead log, in pages that may be half empty.
    private const int DiskPerByte = 4;

    private readonly Dictionary<string, Node> _nodes;
    private readonly List<Node> _candidates;
    private readonly Dictionary<Guid, SpaceRecord> _changed = [];
    private readonly Catalogue _catalogue;
    private readonly PoolSurvey _survey;

    public Placement(PoolSurvey survey)
    {
        (_survey, _catalogue) = (survey, survey.Catalogue);
        _nodes = survey.Nodes.Values.ToDictionary(
            node => node.Name, node => new Node(node.Name, node.Record.Zone, node.Report?.Capacity ?? 0)
            {
                FreeDisk = node.Report?.DiskCapacity ?? long.MaxValue,
                FreePlaces = node.Report?.MaxReplicas ?? int.MaxValue,
            });
        _candidates = [.. _nodes.Values.Where(node => survey.Nodes[node.Name].IsCandidate)
            .OrderBy(node => node.Name, StringComparer.Ordinal)];
        foreach (var space in _catalogue.Spaces.Values) Count(space, 1);
    }

    private sealed record Node(string Name, string Zone, long Capacity)
    {
        /// <summary>Includes replicas that are leaving, because moves run in any order.</summary>
        public long Reserved { get; set; }

        /// <summary>What it will have once all moves are done.</summary>
        public long Load { get; set; }

        /// <summary>The real size of the replicas that it has yet to load.</summary>
        public long Incoming { get; set; }

        public long FreeDisk { get; set; }

        public int FreePlaces { get; set; }

        public double ShareWith(long bytes) => (double)(Load + bytes) / Math.Max(Capacity, 1);
    }

    /// <summary>The candidates that have reached their limit of replicas.</summary>
    public string[] AtLimit => [.. _candidates.Where(node => node.FreePlaces <= 0).Select(node => node.Name)];

    /// <summary>The nodes that were found to lack real memory or disk space.</summary>
    public SortedSet<string> Short { get; } = new(StringComparer.Ordinal);

    /// <summary>The records that the plan changes.</summary>
    public IEnumerable<SpaceRecord> Changed => _changed.Values;

    public List<SpaceMove> Moves { get; } = [];

    /// <summary>Ends a refusal for lack of capacity.</summary>
    public string Advice => AtLimit is [_, ..] nodes
        ? $"recoverkv.max-replicas is reached on {string.Join(", ", nodes)}, or the limit on open files; see "
            + "`recoverkv pool list`"
        : Short.Count > 0 ? $"the memory or disk of {string.Join(", ", Short)} is really in use"
        : "see `recoverkv pool list`";

    public static string QuotaHint(long? quota) => quota is null ? ""
        : quota >= SpaceRecord.MinQuota ? $"; a quota of {ByteSize.Down(quota.Value)} would fit"
        : "; no quota would fit unless the nodes are overbooked further";

    public string Needs(SpaceRecord space) =>
        $"{ByteSize.Down(_survey.CostOf(space).Memory)} of unreserved memory and "
        + $"{ByteSize.Down(_survey.CostOf(space).Disk)} of disk";

    public long FreeOn(string node) => _nodes[node].Capacity - _nodes[node].Reserved;

    public long FreeDiskOn(string node) => _nodes[node].FreeDisk;

    public bool Fits(SpaceRecord space, string node) => Fits(space, node, _survey.CostOf(space));

    /// <summary>Whether a node really has room for data of this size, whatever is reserved.</summary>
    public bool HasRoom(string node, long? bytes)
    {
        if (bytes is null || _survey.Nodes[node].Report?.Free is not { } free) return false;
        var needed = _nodes[node].Incoming + bytes.Value + SpaceRecord.Overhead;
        if (free.Memory >= needed && free.Disk >= DiskPerByte * needed) return _nodes[node].FreePlaces > 0;
        Short.Add(node);
        return false;
    }

    /// <summary>The size of a space's data if a move off this node is a repair; otherwise null.</summary>
    public long? RepairOf(SpaceRecord space, string from) =>
        _survey.Nodes[from] is { Report: null } or { Record.Role: NodeRole.Outside }
            ? _survey.BestReportOf(space).UsedBytes
            : null;

    /// <summary>The largest quota, in whole MiB, of a further replica on a node.</summary>
    public long LargestQuotaOn(string node)
    {
        var quota = 0L;
        for (var step = SpaceRecord.MaxQuota; step >= 1 << 20; step /= 2)
        {
            if (quota + step + SpaceRecord.Overhead <= FreeOn(node) && SpaceDisk.For(quota + step) <= FreeDiskOn(node))
                quota += step;
        }

        return quota;
    }

    /// <summary>The largest quota for which so many nodes beside those that stay have room; null if the nodes are too
    /// few for any.</summary>
    public long? LargestQuota(int count, IEnumerable<string> staying) => _candidates
        .Where(node => node.FreePlaces > 0).Select(node => node.Name).Except(staying.Concat(Short))
        .Select(node => (long?)LargestQuotaOn(node)).OrderDescending().ElementAtOrDefault(count - 1);

    public void Exclude(params string[] nodes) => _candidates.RemoveAll(node => nodes.Contains(node.Name));

    /// <summary>Frees what a space reserves, for its replacement.</summary>
    public void Release(SpaceRecord space) => Count(space, -1);

    /// <summary>The best node beside those that stay; null if none has the room.</summary>
    /// <param name="space">The space.</param>
    /// <param name="staying">Its other nodes.</param>
    /// <param name="repairBytes">For a repair, the size of the data. Reservations then only order the nodes.</param>
    public string? Choose(SpaceRecord space, IReadOnlyCollection<string> staying, long? repairBytes = null)
    {
        var zones = staying.Select(node => _nodes[node].Zone).ToArray();
        var (cost, bytes) = (_survey.CostOf(space), repairBytes ?? _survey.BestReportOf(space).UsedBytes);
        return Best(node => Fits(space, node, cost)) ?? Best(node => HasRoom(node, repairBytes));

        string? Best(Func<string, bool> fits) => _candidates
            .Where(node => !staying.Contains(node.Name) && !space.Target.Contains(node.Name) && fits(node.Name))
            .MinBy(node => (Crowding(node, zones), MayEvict(node), node.ShareWith(space.Cost)))?.Name;

        bool MayEvict(Node node) => _survey.Nodes[node.Name].Report?.Free.Surplus
            < DiskPerByte * (node.Incoming + bytes + SpaceRecord.Overhead);
    }

    /// <summary>The nodes of a store that takes the place of another. They are fewer than wanted if the pool has no
    /// more.</summary>
    /// <param name="space">Its record.</param>
    /// <param name="first">The nodes that it gets in any case, up to the wanted number.</param>
    /// <param name="last">Those that it gets if no others have room. Only a minority may be down.</param>
    /// <param name="count">The wanted number.</param>
    /// <param name="bytes">The size of its data.</param>
    public string[] Repair(SpaceRecord space, IEnumerable<string> first, string[] last, int count, long bytes)
    {
        var nodes = first.ToList();
        while (nodes.Count < count && Choose(space, nodes, bytes) is { } next) nodes.Add(next);
        nodes = [.. nodes.Union(last.Where(node => _survey.Nodes.GetValueOrDefault(node)?.Report?.IsForeign == false))];
        var down = last.Except(nodes).Where(node => _catalogue.Nodes.ContainsKey(node) && !_survey.Responds(node));
        return [.. nodes.Concat(down.Take(nodes.Count - 1)).Take(count)];
    }

    /// <summary>The warning about a repair with too few nodes; otherwise null.</summary>
    public static string[]? Shortage(string[] nodes, int count) => nodes.Length < count
        ? [$"the pool has no nodes for {count} replicas; add some, and use `recoverkv space set --replicas`"]
        : null;

    /// <summary>The nodes of a space with another number of replicas.</summary>
    public string[] Resize(SpaceRecord space, int count)
    {
        List<string> nodes = [.. space.Target];
        while (nodes.Count > count) nodes.Remove(Worst(nodes));
        while (nodes.Count < count)
        {
            nodes.Add(Choose(space, nodes) ?? throw new SpaceException(
                SpaceError.NoCapacity,
                $"{count} replicas need {count} nodes with {Needs(space)} each, but the pool has {nodes.Count} "
                + $"({_candidates.Count} nodes are up and take replicas)"
                + $"{QuotaHint(LargestQuota(count - space.Target.Length, space.Target))}; {Advice}"));
        }

        return [.. nodes];
    }

    /// <summary>Plans to move a replica. Returns false if no node can take it.</summary>
    public bool TryMove(SpaceRecord space, string from, string? to = null)
    {
        space = _changed.GetValueOrDefault(space.Id, space);
        string[] staying = [.. space.Target.Where(node => node != from)];
        if ((to ?? Choose(space, staying, RepairOf(space, from))) is not { } target) return false;
        Count(space, -1);
        Count(_changed[space.Id] = space with { Planned = [.. staying, target] }, 1);
        Moves.Add(new SpaceMove(space.Name, from, target));
        return true;
    }

    /// <summary>Plans the moves that spread a space over more zones, or that leave the receiving node less full than
    /// the giving one was. A replica moves once at most.</summary>
    public IEnumerable<SpaceRecord> Rebalance()
    {
        var remaining = _catalogue.Spaces.Values.Where(space => space.Phase == SpacePhase.Open)
            .OrderByDescending(space => space.Quota).SelectMany(space => space.Target.Select(node => (node, space)))
            .GroupBy(replica => replica.node, replica => replica.space)
            .ToDictionary(spaces => spaces.Key, spaces => new Queue<SpaceRecord>(spaces));
        while (_candidates.Where(node => remaining.GetValueOrDefault(node.Name)?.Count > 0)
            .MaxBy(node => node.ShareWith(0)) is { } from)
        {
            var space = remaining[from.Name].Dequeue();
            space = _changed.GetValueOrDefault(space.Id, space);
            string[] staying = [.. space.Target.Where(node => node != from.Name)];
            if (Choose(space, staying) is not { } to) continue;
            // Half a replica of margin, because the capacities of equal nodes differ slightly.
            var after = (Crowding(to, staying), _nodes[to].ShareWith(space.Cost + space.Cost / 2));
            if (after.CompareTo((Crowding(from.Name, staying), from.ShareWith(0))) < 0) TryMove(space, from.Name, to);
        }

        return Changed;
    }

    // The replica that a space can best do without.
    private string Worst(List<string> nodes) => nodes.MaxBy(name => (
        !_candidates.Any(node => node.Name == name), Crowding(name, nodes), _nodes[name].ShareWith(0)))!;

    private static int Crowding(Node node, string[] zones) => zones.AsSpan().Count(node.Zone);

    private int Crowding(string node, IEnumerable<string> others) =>
        Crowding(_nodes[node], [.. others.Select(other => _nodes[other].Zone)]);

    // An overbooked node may have less than it lets spaces reserve.
    private bool Fits(SpaceRecord space, string node, (long Memory, long Disk) cost) =>
        FreeOn(node) >= cost.Memory && FreeDiskOn(node) >= cost.Disk && _nodes[node].FreePlaces > 0
        && HasRoom(node, _survey.BestReportOf(space).UsedBytes)
        || space.Hosts.Contains(node);

    private void Count(SpaceRecord space, int sign)
    {
        var (memory, disk) = _survey.CostOf(space);
        foreach (var node in space.Hosts)
        {
            _nodes[node].Reserved += sign * memory;
            _nodes[node].FreeDisk -= sign * disk;
            _nodes[node].FreePlaces -= sign;
            if (!_survey.HasData(space, node))
                _nodes[node].Incoming += sign * (_survey.BestReportOf(space).UsedBytes + SpaceRecord.Overhead);
        }

        foreach (var node in space.Target) _nodes[node].Load += sign * space.Cost;
    }
}
