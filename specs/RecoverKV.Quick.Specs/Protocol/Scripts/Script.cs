using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation;

namespace RecoverKV.Specs.Protocol.Scripts;

internal static class Script
{
    /// <summary>States the outcome of a script. Only this failure counts as finding an injected bug.</summary>
    public static void Forbid(string violation, bool hasOccurred)
    {
        if (hasOccurred) throw new ViolationException("Script", violation);
    }

    /// <summary>Nodes whose read leases outlast a quick election, and end before an echo does.</summary>
    public static LinkedCores WithLeases(int members = 3) =>
        new(members, change: options => LinkedCores.OfLeasingNode(options) with { ShortLease = Given.Ms(500) });

    /// <summary>The node asks for a read lease, and only one member hears of it.</summary>
    public static void AskForLease(this LinkedCores cluster, int node, int grantor)
    {
        var grants = cluster.Record(
            packet => packet.Message is ConfirmReply { Lease.Ticks: > 0 },
            isLost: packet => packet.Message is Confirm && packet.To != grantor);
        cluster.BeginRead(node, "k");
        cluster.Until(() => grants.Count > 0);
        cluster.StopHolding();
    }

    /// <summary>The same, and that suffices.</summary>
    public static void TakeLease(this LinkedCores cluster, int node, int grantor)
    {
        cluster.AskForLease(node, grantor);
        Assert.True(cluster.HasReadLease(node));
    }

    /// <summary>Writes a new key, and then reads it at the node. A correct node finds it, refuses or waits.</summary>
    public static void ForbidStaleRead(this LinkedCores cluster, int node)
    {
        cluster.Put("latest");
        var response = cluster.BeginRead(node, "latest");
        cluster.Reaches(() => response() is not null, cluster.Patience);
        Forbid("a stale read", response() is { Status: ReadStatus.Done, Versions: [null] });
    }
}
