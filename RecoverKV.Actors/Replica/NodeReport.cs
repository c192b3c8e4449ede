using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Replica;

/// <summary>What a node tells its clients of itself and of the cluster. Used by the replica's actor only.</summary>
/// <param name="core">The replica.</param>
/// <param name="folder">Its folder.</param>
/// <param name="settings">The node's.</param>
/// <param name="context">Who lets others in.</param>
internal sealed class NodeReport(ReplicaCore core, DataFolder folder, NodeSettings settings, ListenerContext? context)
{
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
    /// <param name="trouble">What its host has to tell of, if the replica has nothing; null if neither has.</param>
    public NodeStatus Status(TimeSpan now, long id, string? trouble) => new(
        id, folder.Member.Node.Name, settings.Self.Host, settings.Self.Port, Environment.ProcessId, core.Mode(now),
        core.View.Epoch.Value, core.IsSequencer, core.KnownSequencer(now)?.Name, core.Contiguous.Value,
        core.Committed.Value, core.Gap, core.KeyCount, Reason(now, trouble), core.Applied.Value, (long)core.Digest,
        core.AnswersAlone(now), core.Cluster, core.State.Revision);

    private string? Reason(TimeSpan now, string? trouble)
    {
        // The protocol sees a refused or unreachable peer only as silence, so the transport supplies the cause.
        var own = core.Reason(now) ?? (core.Mode(now) == NodeMode.Alive ? null : context?.Refusal) ?? trouble;
        var peers = context?.Unreachable.Describe();
        return own is null || peers is null ? own ?? peers : $"{own}; {peers}";
    }
}
