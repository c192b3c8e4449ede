using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;

namespace RecoverKV.Client.Akka.Discovery;

/// <summary>Records that the application has chosen for or against <c>singleCluster</c>.</summary>
internal sealed class BootstrapChoice : Setup
{
    private const string Bootstrap = "akka.management.cluster.bootstrap";

    /// <summary>Akka's own join decider founds a second cluster while the members of the first are not registered. The
    /// one that does not is in another package, so it cannot be the default.</summary>
    /// <exception cref="ConfigurationException">The bootstrap would use Akka's without that choice.</exception>
    internal static void Require(ActorSystem system)
    {
        var config = system.Settings.Config;
        if (system.Settings.Setup.Get<BootstrapChoice>().HasValue
            || config.GetString($"{Bootstrap}.join-decider.class", "")?.Contains(
                ".LowestAddressJoinDecider", StringComparison.Ordinal) != true)
            return;
        throw new ConfigurationException(
            "The cluster bootstrap could found a second Akka cluster while the members are cut off from RecoverKV. Add "
            + "the package RecoverKV.Client.Akka.Management, and pass singleCluster: true to WithRecoverKvDiscovery, "
            + "or false to accept that risk.");
    }
}
