using Akka.Actor;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Akka.Store;

/// <summary>What the store actor checks before it admits a request. The native client checks the rest.</summary>
internal static class RequestCheck
{
    /// <summary>Returns why a request is invalid, or null if it is not.</summary>
    internal static string? Objection(StoreRequest request, IActorRef sender) => request switch
    {
        UnreadableRequest unreadable => unreadable.Reason,
        StoreWrite { Session: null, Number: not 0 } => "The write has a number but no session; send OpenSession first.",
        StoreWrite { Session: { } session } when session.Id <= 0 || session.Cluster == Guid.Empty =>
            "The session of the write is invalid; use the one from SessionOpened.",
        StoreWrite { Session: not null, Number: <= 0 and var number } =>
            $"Invalid number {number}; the numbers of a session start at 1.",
        // A node must not keep a lease alive for an application that has died.
        LeaseGrant { KeepAlive: true } when sender.Path.Address.HasGlobalScope =>
            "KeepAlive needs a store actor in the sender's actor system; through this one, send LeaseKeepAlive.",
        LeaseGrant { KeepAlive: true } when sender.Path.Elements is [] or ["deadLetters" or "temp", ..] =>
            "KeepAlive needs an actor as its owner; send the request with Tell from that actor.",
        GetRange { Consistency: not (ReadConsistency.Linearizable or ReadConsistency.Stale) } range =>
            $"Invalid consistency level for a range: {range.Consistency}; expected Linearizable or Stale.",
        LeaseKeepAlive { Lease: <= 0 and var lease } => NoLease(lease),
        LeaseTimeToLive { Lease: <= 0 and var lease } => NoLease(lease),
        _ => null,
    };

    /// <summary>Returns roughly how much memory the variable parts of a request hold.</summary>
    internal static long SizeOf(StoreRequest request) => request switch
    {
        Put put => (long)put.Key.Length + put.Value.Length,
        CompareAndSet swap => (long)swap.Key.Length + swap.Value.Length,
        Delete delete => delete.Key.Length,
        Get get => get.Key.Length,
        GetRange range => SizeOf(range.Query.Range),
        Watch watch => SizeOf(watch.Range),
        Transact transact => SizeOf(transact.Transaction),
        _ => 0,
    };

    /// <summary>Whether a transaction may return many keys.</summary>
    internal static bool ReturnsRange(Transaction transaction) =>
        transaction.Then.Concat(transaction.Else).Any(operation => operation switch
        {
            TransactionOperation.Delete delete => delete is { ReturnPrevious: true, Range.Single: null },
            TransactionOperation.Read read => read.Query is { CountOnly: false, Limit: 0 or > 64, Range.Single: null },
            TransactionOperation.Nested nested => ReturnsRange(nested.Transaction),
            _ => false,
        });

    private static long SizeOf(KeyRange range) => 128 + range.Bytes;

    private static long SizeOf(Transaction transaction) =>
        transaction.Conditions.Sum(condition => SizeOf(condition.Range) + condition.Value.Length)
        + transaction.Then.Concat(transaction.Else).Sum(operation => operation switch
        {
            TransactionOperation.Put put => 128L + put.Key.Length + put.Value.Length,
            TransactionOperation.Delete delete => SizeOf(delete.Range),
            TransactionOperation.Read read => SizeOf(read.Query.Range),
            TransactionOperation.Nested nested => 128 + SizeOf(nested.Transaction),
            _ => 0,
        });

    private static string NoLease(long id) => $"Invalid lease id {id}; ids are positive.";
}
