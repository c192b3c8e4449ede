using Akka.Actor;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Actors.Replica;

/// <summary>R10: passes the parts of a peer's state to the <see cref="CheckpointWriter"/>, and decides how much of it
/// may be in memory beside the replica's own state. Only the replica's actor uses it.</summary>
internal sealed class StateReceiver(ReplicaCore core, IActorRef writer, ClientLoad load)
{
    // A new replica has fetched a few entries before its transfer begins.
    private const long NearlyEmpty = 1024 * 1024;

    // The applied uid when the memory was last granted.
    private Uid? _grantedAt;

    private long OwnBytes => core.State.Bytes + core.State.Keys.HistoryBytes + core.State.Sessions.HeldBytes;

    // An empty replica needs the memory anyway. Key spaces that share their node's memory would all count on the same
    // free part of it.
    private long Memory => OwnBytes < NearlyEmpty ? long.MaxValue
        : core.Space.Allowed is not null ? 0
        : core.Space.MemoryQuota - OwnBytes;

    /// <summary>The memory of the incoming state.</summary>
    public long Bytes { get; private set; }

    public void Taken(TimeSpan now, CheckpointWriter.Taken taken)
    {
        if (_grantedAt is not null) Bytes = taken.Memory;
        core.StateTaken(now, taken.Failure is null);
    }

    public void Take(Effect.TakeState take)
    {
        _grantedAt = core.Applied;
        var hurries = take.IsUrgent || !load.IsPresent;
        writer.Tell(new CheckpointWriter.Take(take.At, take.IsFirst, take.Chunk, hurries, Memory));
    }

    /// <summary>Takes the memory back if the replica's own state grows, because it got the entries after all.</summary>
    public void Tick()
    {
        if (_grantedAt is not { } at || at == core.Applied || OwnBytes < NearlyEmpty) return;
        (_grantedAt, Bytes) = (null, 0);
        writer.Tell(new CheckpointWriter.Unload());
    }
}
