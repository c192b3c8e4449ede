using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Requests;

// These messages have no wire format, so only a front in the node's own process can send them.

/// <summary>Asks which branches a transaction takes on the key history, and how many keys it deletes there. It changes
/// nothing, and leaves the results of its reads to scans.</summary>
/// <param name="Id">Chosen by the sender; the reply carries it.</param>
/// <param name="Transaction">A transaction that only reads, or one that made the next revision.</param>
/// <param name="Revision">The revision before it.</param>
/// <param name="Cancellation">Abandons it.</param>
internal sealed record TransactionQuery(
    long Id, Transaction Transaction, long Revision, CancellationToken Cancellation) : IClientMessage;

/// <summary>The reply to a <see cref="TransactionQuery"/>.</summary>
/// <param name="Id">The id of the query.</param>
/// <param name="Answer">Its status and outcome; null if the replica is out of service.</param>
internal sealed record TransactionReply(long Id, WriteAnswer? Answer) : IReply
{
    AccessError IReply.Error => Answer?.Error ?? AccessError.None;
}

/// <summary>R14: asks how far the watches of this connection are, without waiting for the periodic report.</summary>
internal sealed record WatchProgressRequest : IClientMessage;

/// <summary>R14: the connection takes events again, so its watches need not wait for the next tick.</summary>
internal sealed record WatchesResumed : IClientMessage;
