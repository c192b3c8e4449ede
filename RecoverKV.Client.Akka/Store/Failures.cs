using Akka.Event;
using RecoverKV.Client.Connection;

namespace RecoverKV.Client.Akka.Store;

/// <summary>Turns the failures of the native client into replies.</summary>
/// <remarks>
/// A write with a session may be a retry whose earlier copy was applied, or still will be. Only the state machine knows
/// that, so such a write is <see cref="NotApplied"/> only if the state machine refused it or no copy of it can be
/// valid.
/// </remarks>
internal static class Failures
{
    /// <summary>The reply to a request that the store actor did not pass to the cluster.</summary>
    internal static StoreFailure NotStarted(StoreRequest request, FailureReason reason, string why) =>
        Transient(request, reason, $"The request was not applied: {why}");

    /// <summary>The reply to a request whose call failed.</summary>
    internal static StoreFailure Of(StoreRequest request, Exception failure) => failure switch
    {
        AggregateException { InnerException: { } inner } => Of(request, inner),
        InvalidRequestException => new NotApplied(FailureReason.Invalid, failure.Message),
        LeaseUnknownException => new NotApplied(FailureReason.LeaseUnknown, failure.Message),
        LeaseExistsException => new NotApplied(FailureReason.LeaseExists, failure.Message),
        RevisionUnknownException => new NotApplied(FailureReason.RevisionUnknown, failure.Message),
        KeyUnknownException => new NotApplied(FailureReason.KeyUnknown, failure.Message),
        ResponseTooLargeException => new NotApplied(FailureReason.ReplyTooLarge, failure.Message),
        CompactedException compacted =>
            new NotApplied(FailureReason.Compacted, failure.Message) { FirstRevision = compacted.FirstRevision },
        AuthenticationFailedException => Transient(request, FailureReason.Unauthenticated, failure.Message),
        PermissionDeniedException => Transient(request, FailureReason.PermissionDenied, failure.Message),
        StoreFullException => Transient(request, FailureReason.StoreFull, failure.Message),
        NotDoneException => Transient(request, FailureReason.Unavailable, failure.Message),
        ObjectDisposedException => NotStarted(request, FailureReason.Unavailable, "the client was closed."),
        OutcomeUnknownException { IsCallRefused: true } when request is StoreWrite { IsOnlyCopy: true } =>
            new NotApplied(FailureReason.SessionExpired, "The write was not applied: its session has expired."),
        OutcomeUnknownException { IsSessionExpired: true } =>
            new OutcomeUnknown(FailureReason.SessionExpired, failure.Message),
        _ when request is StoreWrite => new OutcomeUnknown(FailureReason.Unavailable, failure.Message),
        _ => new NotApplied(FailureReason.Unavailable, failure.Message),
    };

    /// <summary>The reply to a request that is given up without a final response.</summary>
    internal static StoreFailure Unanswered(StoreRequest request, bool isUncertain, FailureReason reason, string why) =>
        isUncertain && request is StoreWrite
            ? new OutcomeUnknown(reason, $"The outcome of the write is unknown: {why}")
            : NotStarted(request, reason, why);

    internal static StoreFailure Stopped(StoreRequest request, bool mayBeApplied) =>
        Unanswered(request, mayBeApplied, FailureReason.Unavailable, "the store actor has stopped.");

    /// <summary>The reply of an actor whose client cannot serve any more; null if it can.</summary>
    internal static StoreFailure? OfUnusable(StoreRequest request, RecoverKvClient client) =>
        client.IsReplaced
            ? NotStarted(request, FailureReason.ClusterReplaced, "the client's cluster was restored or replaced.")
        : client.IsDisposed ? NotStarted(request, FailureReason.ClientClosed, "the client was closed.")
        : null;

    /// <summary>The last message of a watch whose store actor is gone.</summary>
    internal static NotApplied WatchOfStopped { get; } =
        new(FailureReason.Unavailable, "The watch ended: the store actor has stopped.");

    /// <summary>Ends a watch or a kept lease. In the next cluster, its revisions or its id may mean others.</summary>
    internal static NotApplied Replaced { get; } =
        new(FailureReason.ClusterReplaced, "The cluster or the key space was restored, replaced or deleted.");

    /// <summary>Returns the failure of a call, and logs it if only a bug can have caused it.</summary>
    internal static Exception Logged(Exception failure, ILoggingAdapter log)
    {
        if (failure is AggregateException { InnerException: { } inner }) return Logged(inner, log);
        if (failure is not (RecoverKvException or OperationCanceledException or ObjectDisposedException))
            log.Error(failure, "A request failed unexpectedly.");
        return failure;
    }

    /// <summary>The reply as the clients of a node's store actor get it, whose user a setting names.</summary>
    internal static StoreReply NamingSetting(StoreReply reply, string? setting) =>
        reply is StoreFailure { Reason: FailureReason.Unauthenticated } failure
            ? failure with { Message = Refusals.NamingSetting(failure.Message, setting) }
            : reply;

    private static StoreFailure Transient(StoreRequest request, FailureReason reason, string message) =>
        request is StoreWrite { Session: not null, IsOnlyCopy: false }
            ? new OutcomeUnknown(reason, $"{message} An earlier copy of this numbered write may have been applied.")
            : new NotApplied(reason, message);
}
