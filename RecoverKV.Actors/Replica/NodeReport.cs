using RecoverKV.Actors.Configuration;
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
internal sealed class NodeReport(
    ReplicaCore core, DataFolder folder, NodeSettings settings, ListenerContext? context, NodeMetrics metrics)
{
    private View _counted = core.View;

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

    /// <summary>The accepted view, and what clients must keep to.</summary>
    public ClusterView View(TimeSpan now, long id)
    {
        var view = core.View;
        var nodes = settings.Members
            .Select(m => new NodeAddress(m.Node.Name, m.Host, m.Port, view.InSync.Contains(m.Node))).ToArray();
        return new ClusterView(
            id, view.Epoch.Value, core.KnownSequencer(now)?.Name, nodes,
            core.Options.MaxKeyBytes, core.Options.MaxValueBytes, core.FoundedCluster, core.Options.MaxRequestBytes,
            settings.FrameSize)
        {
            CommonVersion = core.CommonVersion,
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
        Figures = Figures(core.Space, checkpoints, disk),
    };

    private NodeFigures Figures(SpaceReport space, Checkpointer checkpoints, DiskSpaceMonitor disk) => new()
    {
        MemoryBytes = space.Usage.Memory,
        MemoryQuota = space.MemoryQuota,
        DiskBytes = disk.Size.Used,
        DiskQuota = disk.Size.Limit,
        IsFull = space.DescribeCluster([]) is not null,
        Watches = core.WatchCount,
        Leases = core.State.Leases.Count,
        Connections = metrics.Connections,
        Pool = context?.Pool ?? [],
        Members = [.. core.View.Members.Select(m => new MemberFigures(m.Node.Name, core.View.IsInSync(m), LagOf(m)))],
        CheckpointAge = checkpoints.SavedAt is { } at ? Times.Max(DateTime.UtcNow - at, TimeSpan.Zero) : null,
        CheckpointUid = core.Checkpoints.SavedUid.Value,
        TransferProgress = core.TransferShare,
        Reads = metrics.Totals(RequestKind.Read, RequestKind.Scan),
        Writes = metrics.Totals(RequestKind.Write),
    };

    private long? LagOf(MemberId member) =>
        core.IsSequencer && Lags is not null && Lags.Writes.TryGetValue(member.Node, out var lag) ? lag : null;

    private string? Reason(TimeSpan now, string? trouble)
    {
        // The protocol sees a refused or unreachable peer only as silence, so the transport supplies the cause.
        var own = core.Reason(now) ?? (core.Mode(now) == NodeMode.Alive ? null : context?.Refusal) ?? trouble;
        var peers = context?.DescribeProblems();
        return own is null || peers is null ? own ?? peers : $"{own}; {peers}";
    }
}
