using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Sequencing;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Replica;

/// <summary>Fault injection: partitions a replica from its peers, or restricts which peers may fill its gaps.</summary>
internal sealed class InjectedPartition(
    ReplicaContext context, ReplicaCore core, PeerLinks peers, SequencerLink sequencer)
{
    public AdminReply Set(PartitionNode request)
    {
        NodeId[]? reachable = request.Cut ? [.. request.Reachable.Select(n => new NodeId(n)).Distinct()] : null;
        if (reachable?.FirstOrDefault(n => !core.View.Lists(n) && !core.Options.Nodes.Contains(n))
            is { Name: not null } unknown)
            return new AdminReply(request.Id, false, $"{unknown} is not a node of this cluster");
        if (!request.Cut || !request.HealingOnly)
        {
            peers.Restrict(new PeerLinks.Restriction(reachable));
            sequencer.LinksChanged();
        }

        if (!request.Cut || request.HealingOnly) core.HealFrom(ReplicaContext.Now, context.Folder.HealFrom = reachable);
        return new AdminReply(request.Id, true);
    }

    /// <summary>The restriction on gaps outlasts a restart.</summary>
    public void Resume()
    {
        if (context.Folder.HealFrom is not { } sources) return;
        context.Log.Write(
            LogEvents.PartitionInEffect,
            "An earlier partition command is still in effect: this node fills its gaps only from "
            + (sources.Length == 0 ? "(no peers)" : string.Join(", ", sources)));
        core.HealFrom(ReplicaContext.Now, sources);
    }
}
