using Akka.Actor;

namespace RecoverKV.Actors.Gateway;

/// <summary>Follows the clients' requests through the gateway's mailbox, and then through others. Unlike an ask, it
/// needs no thread of the pool, which an embedding application may have exhausted. Thread-safe.</summary>
internal sealed class MailboxMarker(IActorRefProvider provider) : MinimalActorRef
{
    private static readonly ActorPath MarkerPath = new RootActorPath(Address.AllSystems) / "marker";

    private readonly TaskCompletionSource _passed = new();
    private int _awaited = 1;

    public override ActorPath Path => MarkerPath;

    public override IActorRefProvider Provider => provider;

    public Task Passed => _passed.Task;

    /// <summary>Akka responds in the order of each mailbox, and also for an actor that has stopped.</summary>
    public void Follow(params IActorRef?[] actors)
    {
        foreach (var actor in actors.OfType<IActorRef>())
        {
            Interlocked.Increment(ref _awaited);
            actor.Tell(new Identify(null), this);
        }

        TellInternal(this, this);
    }

    protected override void TellInternal(object message, IActorRef sender)
    {
        if (Interlocked.Decrement(ref _awaited) == 0) _passed.SetResult();
    }
}
