using Akka.Actor;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Replica;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Sequencing;

/// <summary>The replica actor's handle on its <see cref="SequencerActor"/>. It creates one when a tenure begins, and
/// tells the router where writes go. Used by the replica actor only.</summary>
/// <param name="replica">The replica actor's context.</param>
/// <param name="settings">The node's settings.</param>
/// <param name="options">The protocol's options.</param>
/// <param name="router">The node's router.</param>
/// <param name="links">The replica's links, whose restriction applies to the sequencer too.</param>
/// <param name="view">Returns the current view of the cluster, for redirects to clients.</param>
internal sealed class SequencerLink(
    IActorContext replica, NodeSettings settings, ProtocolOptions options, RequestRouter router, PeerLinks links,
    Func<ClusterView> view)
{
    private const string NamePrefix = "sequencer-";

    /// <summary>Stops a sequencer that fails, because a restarted one would not know its tenure. Other children of the
    /// replica actor are supervised as usual.</summary>
    public static SupervisorStrategy Supervision { get; } = new StopSequencer();

    /// <summary>The sequencer of the current tenure; null if this node has none.</summary>
    public IActorRef? Current { get; private set; }

    /// <summary>Carries out an <see cref="Effect.ToSequencer"/>.</summary>
    public void Tell(SequencerInput message)
    {
        switch (message)
        {
            case SequencerInput.Lead lead:
                var led = view() with { Cluster = lead.Header.Cluster };
                if (lead.IsFirst) Create(lead.View.Epoch, led);
                else Current.Tell(led);
                Current.Tell(message);
                if (lead.IsFirst) router.UseSequencer(Current);
                break;
            case SequencerInput.Resign:
                Current.Tell(view());
                Current.Tell(message);
                replica.Unwatch(Current);
                Current = null;
                router.UseSequencer(null);
                break;
            default:
                Current.Tell(message);
                break;
        }
    }

    /// <summary>The replica's links have been restricted or restored.</summary>
    public void LinksChanged() => Current?.Tell(links.Restricted);

    private void Create(Epoch epoch, ClusterView led)
    {
        Current = replica.ActorOf(SequencerActor.PropsFor(settings, options, router.Gateway, led), NamePrefix + epoch);
        replica.Watch(Current);
        LinksChanged();
    }

    private sealed class StopSequencer() : OneForOneStrategy(DefaultDecider)
    {
        protected override Directive Handle(IActorRef child, Exception exception) =>
            child.Path.Name.StartsWith(NamePrefix, StringComparison.Ordinal)
                ? Directive.Stop
                : base.Handle(child, exception);
    }
}
