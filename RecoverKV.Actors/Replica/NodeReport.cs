using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Sequencing;
using RecoverKV.Actors.Storage;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Replica;

/// <summary>What a node tells its clients of itself and of the cluster. Used by the replica's actor only.</summary>
/// <param name="core">The replica.</param>
/// <param name="folder">Its folder.</param>
/// <param name="settings">The node's.</param>
/// <param name="context">Who lets others in.</param>
/// <param name="metrics">What the node's process counts.</param>
/// <param name="host">What runs the node.</param>
/// <param name="history">The figures of its history files.</param>
internal sealed class NodeReport(
    ReplicaCore core, DataFolder folder, NodeSettings settings, ListenerContext? context, NodeMetrics metrics,
    NodeHost host, Func<HistoryFigures> history)
{
    private View _counted = core.View;
    private (View? View, NodeAddress[] Members, NodeAddress[] Learners) _listed = (null, [], []);

    // The pool that the listed zones were taken from.
    private IReadOnlyList<PoolMember>? _pool;

    /// <summary>The latest report of this node's sequencer.</summary>
    public MemberLags? Lags { get; set; }

    /// <summary>Counts elections and new sequencers by the events that go to the journal.</summary>
    public void Count(Fact fact)
    {
        if (fact is Promised promised && promised.Candidate == settings.Self.Node && !core.HasSequencer)
            metrics.ElectionBegun();
        if (fact is not ViewAccepted { View: var view }) return;
        if (view.Sequencer != _counted.Sequencer) metrics.SequencerChanged();
        _counted = view;
    }

    /// <summary>A node of a roster with its address taken apart; null if that is malformed.</summary>
    public static Member? MemberOf(RosterNode node) => Member.Parse($"{node.Node}@{node.Address}");

    /// <summary>The accepted view, and what clients must keep to.</summary>
    public ClusterView View(TimeSpan now, long id)
    {
        var (view, limits, pool) = (core.View, core.Limits, context?.Pool);
        if (!ReferenceEquals(view, _listed.View) || !ReferenceEquals(pool, _pool))
        {
            _pool = pool;
            // Clients must not be sent to the addresses that a restored cluster has left.
            var known = view with { Roster = view.Roster?.CompletedBy(core.Options) };
            _listed = known.Roster is { } roster
                ? (view, Addresses(roster.Nodes.Where(node => view.HasMember(node.Node))), Addresses(known.Learners))
                : (view, [.. settings.Members.Select(AddressOf)], []);
        }

        return new ClusterView(
            id, view.Epoch.Value, core.KnownSequencer(now)?.Name, _listed.Members, limits.Key, limits.Value,
            core.FoundedCluster, limits.Request, settings.FrameSize, core.CommonVersion, view.Roster?.Version ?? 0)
        {
            Learners = _listed.Learners,
        };
    }

    /// <summary>How the node is.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="id">The id of the request.</param>
    /// <param name="checkpoints">The replica's checkpoints.</param>
    /// <param name="disk">The monitor of its disk.</param>
    public NodeStatus Status(TimeSpan now, long id, Checkpointer checkpoints, DiskSpaceMonitor disk) => new(
        id, folder.Member.Node.Name, settings.Self.Host, settings.Self.Port, Environment.ProcessId, core.Mode(now),
        core.View.Epoch.Value, core.IsSequencer, core.KnownSequencer(now)?.Name, core.Contiguous.Value,
        core.Committed.Value, core.Gap, core.KeyCount, Reason(now, checkpoints.Trouble), core.Applied.Value,
        (long)core.Digest, core.AnswersAlone(now), core.Cluster, core.State.Revision)
    {
        Figures = Figures(core.Space, checkpoints, disk) with
        {
            History = history(),
            Outside = Outside(now),
            TakesWrites = core.TakesWrites(now),
            SlowMajority = (long)core.SlowMajority.TotalMilliseconds,
        },
    };

    private NodeFigures Figures(SpaceReport space, Checkpointer checkpoints, DiskSpaceMonitor disk) => new()
    {
        MemoryBytes = space.Usage.Memory,
        MemoryQuota = space.MemoryQuota,
        Memory = host.Space.Memory,
        DiskBytes = disk.Size.Used,
        DiskQuota = disk.Size.Limit,
        IsFull = space.DescribeCluster([]) is not null,
        Watches = core.WatchCount,
        Leases = core.State.Leases.Count,
        Connections = metrics.Connections,
        Pool = context?.Pool ?? [],
        Members = [.. core.View.Members.Select(member => FiguresOf(member.Node))],
        Learners = [.. core.View.Learners.Select(learner => FiguresOf(learner.Node))],
        Standing = core.Standing,
        ReadsByMajority = core.Options.ReadsByMajority,
        CheckpointAge = checkpoints.SavedAt is { } at ? Times.Max(DateTime.UtcNow - at, TimeSpan.Zero) : null,
        CheckpointUid = core.Checkpoints.SavedUid.Value,
        TransferProgress = core.TransferShare,
        SlowMembers = core.RepairSource.Receivers.TooSlow,
        Reads = metrics.Totals(RequestKind.Read, RequestKind.Scan),
        Writes = metrics.Totals(RequestKind.Write),
        EtcdUrls = host.ServesEtcd ? settings.Etcd.UrlsOf(settings.Self.Node.Name) : [],
        ConsoleUrl = host.ConsoleUrl,
        ActorPath = host.ActorPath,
        Archive = host.Space.Archive,
        HasSpaces = host.Spaces?.HasSpaces == true,
        PoolFaults = host.Spaces?.Faults,
        Rebuild = host.Spaces?.Rebuild(core.State, core.Cluster) ?? RebuildState.Unknown,
    };

    private OutsideReason Outside(TimeSpan now) =>
        !core.Serves(now) || core.View.InSync.Contains(settings.Self.Node) ? OutsideReason.None
        : core.IsObserver ? OutsideReason.Observer
        : core.Exclusion switch
        {
            Exclusion.Slow => OutsideReason.Slow,
            Exclusion.Flapping => OutsideReason.Flapping,
            _ => OutsideReason.Rejoining,
        };

    private MemberFigures FiguresOf(NodeId node) => new(
        node.Name, core.View.InSync.Contains(node),
        core.IsSequencer && Lags is not null && Lags.Writes.TryGetValue(node, out var lag) ? lag : null,
        core.View.HasObserver(node));

    private NodeAddress[] Addresses(IEnumerable<RosterNode> nodes) =>
        [.. nodes.Select(AddressOf).OfType<NodeAddress>()];

    // The only member may have been restarted at another address than the recorded one.
    private NodeAddress? AddressOf(RosterNode node) =>
        (node.Node == settings.Self.Node && core.View.Members.Length == 1 ? settings.Self : MemberOf(node)) is { } at
            ? AddressOf(at) with
            {
                Replaces = node.Replaces?.Name,
                ReservedId = node.ReservedId,
                IsObserver = node.IsObserver,
            }
            : null;

    private NodeAddress AddressOf(Member member) =>
        new(member.Node.Name, member.Host, member.Port, core.View.InSync.Contains(member.Node))
        {
            Zone = member.Node == settings.Self.Node
                ? settings.Pool.Zone
                : _pool?.FirstOrDefault(node => node.Node == member.Node.Name)?.Zone ?? "",
        };

    private string? Reason(TimeSpan now, string? trouble)
    {
        // The protocol sees a refused or unreachable peer only as silence, so the transport supplies the cause.
        var own = core.Reason(now) ?? (core.Serves(now) ? null : context?.Refusal) ?? trouble;
        var peers = context?.DescribeProblems();
        return own is null || peers is null ? own ?? peers : $"{own}; {peers}";
    }
}
