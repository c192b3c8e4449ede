using Akka.Actor;
using Akka.Persistence;

namespace RecoverKV.Actors.Storage;

/// <summary>Reports the result of an atomic journal write to the replica.</summary>
/// <param name="request">The write.</param>
/// <param name="failure">The failure; null on success.</param>
internal sealed class JournalResponse(WriteMessages request, Exception? failure) : IThreadPoolWorkItem
{
    /// <inheritdoc/>
    public void Execute()
    {
        var (replica, instance) = (request.PersistentActor, request.ActorInstanceId);
        replica.Tell(
            failure is null
                ? WriteMessagesSuccessful.Instance
                : new WriteMessagesFailed(failure, request.Messages.Count()),
            ActorRefs.NoSender);
        foreach (var envelope in request.Messages)
        {
            if (envelope is not AtomicWrite write)
            {
                replica.Tell(new LoopMessageSuccess(envelope.Payload, instance), envelope.Sender);
                continue;
            }

            foreach (var written in (IEnumerable<IPersistentRepresentation>)write.Payload)
            {
                replica.Tell(
                    failure is null
                        ? new WriteMessageSuccess(written, instance)
                        : new WriteMessageFailure(written, failure, instance),
                    written.Sender);
            }
        }
    }
}
