using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Protocol.Scripts;

internal static class Script
{
    /// <summary>Asserts that the violation occurred if a bug is injected, and only then.</summary>
    public static void Causes(this InjectedBugs bug, string violation, bool hasOccurred) => Assert.True(
        hasOccurred == (bug != InjectedBugs.None),
        hasOccurred ? $"{violation}, without an injected bug" : $"{bug} did not cause {violation}");

    /// <summary>Writes a new key, and then reads it at the node. A correct node finds it, refuses or waits.</summary>
    public static void CausesStaleRead(this InjectedBugs bug, LinkedCores cluster, int node)
    {
        cluster.Put("latest");
        var response = cluster.BeginRead(node, "latest");
        cluster.Reaches(() => response() is not null, cluster.Patience);
        bug.Causes("a stale read", response() is { Status: ReadStatus.Done, Versions: [null] });
    }
}
