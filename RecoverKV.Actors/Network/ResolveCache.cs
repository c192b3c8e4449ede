using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Akka.Actor;
using Akka.Remote;

namespace RecoverKV.Actors.Network;

/// <summary>Akka.Remote caches actor references for each thread, and never disposes that cache. Its own threads end
/// with the actor system. A strand runs on threads that do not, so each of them would keep the node in memory.
/// </summary>
internal static class ResolveCache
{
    /// <summary>Disposes the cache when the system has terminated. Akka has no public way to do that.</summary>
    public static void EndWith(ActorSystem system) => _ = system.WhenTerminated.ContinueWith(
        _ =>
        {
            var caches = Fields(typeof(RemoteActorRefProvider), ((ExtendedActorSystem)system).Provider)
                .Where(field => field.GetType().Name == "ActorRefResolveThreadLocalCache");
            foreach (var local in caches.SelectMany(cache => Fields(cache.GetType(), cache)).OfType<IDisposable>())
                local.Dispose();
        },
        TaskScheduler.Default);

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "The native program keeps all of Akka.Remote.")]
    private static IEnumerable<object> Fields(Type type, object owner) => type
        .GetFields(BindingFlags.Instance | BindingFlags.NonPublic).Select(f => f.GetValue(owner)).OfType<object>();
}
