using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Threading;

/// <summary>The strand of each actor system.</summary>
internal static class Strands
{
    private static readonly ConditionalWeakTable<ActorSystem, Strand> OfSystems = [];

    internal static Strand Of(ActorSystem system) => OfSystems.GetValue(system, Create);

    /// <summary>Sends a message once the work that waits on the strand has run. A message that an actor sent to itself
    /// directly would be handled before the sockets are read.</summary>
    internal static void TellAfterWaitingWork(ActorSystem system, IActorRef actor, object message) =>
        Of(system).Execute(new Delivery(actor, message));

    /// <summary>Sends a message to an actor on the strand, which handles it on this thread if the strand is idle. The
    /// caller must hold no lock.</summary>
    internal static void TellHere(ActorSystem system, IActorRef actor, object message, IActorRef? sender) =>
        Of(system).ExecuteHere(new Delivery(actor, message, sender));

    private static Strand Create(ActorSystem system) =>
        system.Settings.Config.GetBoolean("akka.actor.recoverkv-strand.time-sliced")
            ? new Strand(SpaceQueue.Shared.Add) { IsTimeSliced = true }
            : NodeThreads.NewStrand();

    private sealed class Delivery(IActorRef actor, object message, IActorRef? sender = null) : IThreadPoolWorkItem
    {
        public void Execute() => actor.Tell(message, sender);
    }
}

/// <summary>Gives a dispatcher the strand of its actor system; named in the configuration.</summary>
internal sealed class StrandConfigurator(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    /// <inheritdoc/>
    public override ExecutorService Produce(string id) => new Executor(Strands.Of(Prerequisites.Settings.System));

    private sealed class Executor(Strand strand) : ExecutorService("recoverkv-strand")
    {
        public override void Execute(IRunnable run) => strand.Execute(run);

        public override void Shutdown()
        {
        }
    }
}
