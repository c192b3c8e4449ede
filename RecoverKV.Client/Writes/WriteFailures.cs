using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Writes;

/// <summary>The exceptions of writes.</summary>
internal static class WriteFailures
{
    internal static RecoverKvException Of(WriteAnswer answer) => answer.Status switch
    {
        WriteStatus.Full => new StoreFullException($"The write was not applied: {answer.Text ?? "the store is full"}."),
        WriteStatus.Invalid when answer.Error != AccessError.None =>
            Refusals.ExceptionOf(answer.Error, "The write was not applied", answer.Text),
        WriteStatus.Invalid =>
            new InvalidRequestException(answer.Text ?? "The transaction accesses more than 100,000 keys."),
        WriteStatus.LeaseUnknown => new LeaseUnknownException(
            "The write was not applied: the lease does not exist or has expired."),
        WriteStatus.LeaseExists => new LeaseExistsException(
            "The lease was not granted: a lease with this id already exists."),
        WriteStatus.Compacted => new CompactedException(
            "The write was not applied: the revision has been compacted."),
        WriteStatus.RevisionUnknown => new RevisionUnknownException(
            "The write was not applied: the revision does not exist yet."),
        WriteStatus.KeyUnknown => new KeyUnknownException(
            "The write was not applied: it keeps the value or the lease of a key that does not exist."),
        WriteStatus.SessionUnknown => SessionExpired("its session was evicted."),
        _ => SessionExpired("its response is no longer available."),
    };

    internal static RecoverKvException Unanswered(bool mayBeApplied, string reason) => mayBeApplied
        ? new OutcomeUnknownException($"The outcome of the write is unknown: {reason}")
        : new NotDoneException($"The write was not applied: {reason}");

    internal static RecoverKvException OtherCluster() =>
        SessionExpired("its session belongs to a different cluster.", isRefused: true);

    /// <summary>For a call whose only copy was refused.</summary>
    internal static RecoverKvException UnknownSession() => SessionExpired("its session was evicted.", isRefused: true);

    private static OutcomeUnknownException SessionExpired(string reason, bool isRefused = false) =>
        new($"The outcome of the write is unknown: {reason}") { IsSessionExpired = true, IsCallRefused = isRefused };
}
