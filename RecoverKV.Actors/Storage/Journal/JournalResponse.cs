using Akka.Actor;
using Akka.Persistence;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Storage;

/// <summary>Reports the result of an atomic journal write to the replica.</summary>
/// <param name="request">The write.</param>
/// <param name="failure">The failure; null on success.</param>
internal sealed class JournalResponse(WriteMessages request, Exception? failure) : IThreadPoolWorkItem
{
    /// <summary>The parts of a write, without the enumerator that Akka's interface would allocate.</summary>
    public static ReadOnlySpan<IPersistentEnvelope> EnvelopesOf(WriteMessages request) =>
        (request.Messages as IReadOnlyList<IPersistentEnvelope> ?? [.. request.Messages]).Items();

    public static IReadOnlyList<IPersistentRepresentation> EventsOf(AtomicWrite write) =>
        (IReadOnlyList<IPersistentRepresentation>)write.Payload;

    /// <inheritdoc/>
    public void Execute()
    {
        var (replica, instance) = (request.PersistentActor, request.ActorInstanceId);
        replica.Tell(
            failure is null
                ? WriteMessagesSuccessful.Instance
                : new WriteMessagesFailed(failure, request.Messages.Count()),
            ActorRefs.NoSender);
        foreach (var envelope in EnvelopesOf(request))
        {
            if (envelope is not AtomicWrite write)
            {
                replica.Tell(new LoopMessageSuccess(envelope.Payload, instance), envelope.Sender);
                continue;
            }

            var events = EventsOf(write);
            for (var i = 0; i < events.Count; i++)
            {
                var written = events[i];
                replica.Tell(
                    failure is null
                        ? new WriteMessageSuccess(written, instance)
                        : new WriteMessageFailure(written, failure, instance),
                    written.Sender);
            }
        }
    }
}
