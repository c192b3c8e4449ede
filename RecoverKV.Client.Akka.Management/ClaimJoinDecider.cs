using Akka.Actor;
using Akka.Management.Cluster.Bootstrap;

namespace RecoverKV.Client.Akka.Management;

/// <summary>Akka.Management's own decision, except that only the holder of the <see cref="ClusterClaim"/> founds a
/// cluster.</summary>
internal sealed class ClaimJoinDecider(ActorSystem system, ClusterBootstrapSettings settings) : IJoinDecider
{
    private readonly LowestAddressJoinDecider _lowest = new(system, settings);

    public async Task<IJoinDecision> Decide(SeedNodesInformation info)
    {
        var (decision, claim) = (await _lowest.Decide(info).ConfigureAwait(false), ClusterClaim.Of(system));
        // The holder founds even if a lower address has appeared, because nobody else can.
        if (claim.IsHeld && !info.HasSeedNodes) return JoinSelf.Instance;
        claim.Seek(decision is JoinSelf);
        return decision is JoinSelf ? KeepProbing.Instance : decision;
    }
}
