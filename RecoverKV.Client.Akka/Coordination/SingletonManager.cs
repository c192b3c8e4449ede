using Akka.Actor;
using Akka.Actor.Internal;

namespace RecoverKV.Client.Akka.Coordination;

/// <summary>Akka's singleton manager as the caller of a lease. It releases the lease as soon as it is no longer the
/// oldest member, and stops its singleton only later.</summary>
internal static class SingletonManager
{
    // By name, because this package does not depend on Akka.Cluster.Tools.
    private const string TypeName = "Akka.Cluster.Tools.Singleton.ClusterSingletonManager";

    /// <summary>Whether the current thread is running a singleton manager.</summary>
    internal static bool IsCalling => InternalCurrentActorCellKeeper.Current?.Props.Type.FullName == TypeName;

    /// <summary>Completes when the singleton of the calling manager has stopped; at once for any other
    /// caller.</summary>
    internal static Task SingletonStopped() => !IsCalling
        ? Task.CompletedTask
        // The manager's own helper has a generated name, which no singleton can have.
        : Task.WhenAll(InternalCurrentActorCellKeeper.Current!.GetChildren()
            .Where(child => !child.Path.Name.StartsWith('$')).Select(child => child.WatchAsync()));
}
