using RecoverKV.Client.Contracts;
using RecoverKV.Client.Writes;

namespace RecoverKV.Client.Akka.Store;

/// <summary>Translates between the write messages and the writes of the native client.</summary>
internal static class StoreWrites
{
    /// <summary>Queues a <see cref="StoreWrite"/> or an <see cref="OpenSession"/>.</summary>
    internal static Task<WriteResult> Start(StoreRequest request, IWriter writer, ResultMemory? result)
    {
        CallerNumber? number = request is StoreWrite { Session: { } session } write
            ? new CallerNumber(session.Cluster, session.Id, write.Number)
            : null;
        try
        {
            return writer.WriteAsync(
                request is OpenSession
                    ? Write.OpenSession()
                    : WriteOf(request) with { Number = number, Result = result },
                default);
        }
        catch (ObjectDisposedException e)
        {
            return Task.FromException<WriteResult>(e);
        }
    }

    /// <summary>Returns the reply for a call that has completed.</summary>
    internal static StoreReply ReplyTo(StoreRequest request, IWriter writer, Task<WriteResult> completed)
    {
        if (completed.Exception is { } failure) return Failures.Of(request, failure);
        var result = completed.GetAwaiter().GetResult();
        var (uid, revision) = (result.Uid, result.Revision);
        return (request, result) switch
        {
            (OpenSession, _) => new SessionOpened(new WriteSession(writer.ClusterId, uid)),
            (CompareAndSet { ExpectedRevision: not null }, { Transaction: { Succeeded: false } outcome }) =>
                new ConditionFailed(uid, revision) { Current = ItemOf(outcome), CurrentOmitted = IsOmitted(outcome) },
            (Put { ReturnPrevious: true } or CompareAndSet { ExpectedRevision: not null }, { Transaction: { } done }) =>
                new Written(uid, revision) { Previous = ItemOf(done), PreviousOmitted = IsOmitted(done) },
            (Put or Delete or CompareAndSet, { Applied: true }) =>
                new Written(uid, revision) { Previous = PreviousOf(result), PreviousOmitted = result.PreviousOmitted },
            (CompareAndSet, { Transaction: null }) => new ConditionFailed(uid, revision)
            {
                Current = PreviousOf(result),
                CurrentOmitted = result.PreviousOmitted,
            },
            (Transact, { Transaction: { } outcome }) =>
                new Transacted(uid, revision, outcome.Succeeded, outcome.Outcomes)
                {
                    OutcomesOmitted = outcome.IsOmitted,
                },
            (LeaseGrant grant, { Applied: true, Transaction: null }) =>
                new LeaseGranted(uid, revision, grant.Lease == 0 ? uid : grant.Lease, grant.TimeToLive),
            (LeaseRevoke revoke, { Applied: true, Transaction: null }) => new LeaseRevoked(uid, revision, revoke.Lease),
            _ => new NotApplied(
                FailureReason.Invalid, "The write was not applied: its number was used for a different write."),
        };
    }

    private static Write WriteOf(StoreRequest request) => request switch
    {
        Put { Lease: 0, TimeToLive: null, KeepLease: false } put =>
            new([new(OperationKind.Put, put.Key, put.Value)], put.ReturnPrevious),
        Put put => new(AsTransaction(put)),
        Delete delete => new([new(OperationKind.Delete, delete.Key, default)], delete.ReturnPrevious),
        CompareAndSet { ExpectedRevision: { } revision } swap => new(new Transaction(
            [Condition.Unchanged(swap.Key, revision)],
            [new TransactionOperation.Put(swap.Key, swap.Value, ReturnPrevious: true)], [Operation.Get(swap.Key)])),
        CompareAndSet swap => new([new(OperationKind.Put, swap.Key, swap.Value, swap.ExpectedUid)], true),
        Transact transact => new(transact.Transaction),
        LeaseGrant grant => new(new GrantLease(grant.Lease, Operation.MillisecondsOf(grant.TimeToLive))),
        _ => new(new RevokeLease(((LeaseRevoke)request).Lease)),
    };

    // Only a transaction can give a key a lease.
    private static Transaction AsTransaction(Put put) => new(
        [],
        [
            new TransactionOperation.Put(
                put.Key, put.Value, put.Lease, Operation.MillisecondsOf(put.TimeToLive), put.ReturnPrevious,
                KeepLease: put.KeepLease),
        ],
        []);

    private static StoredValue? PreviousOf(WriteResult result) =>
        result.Previous is [var version] ? StoredValue.Of(version) : null;

    private static StoredValue? ItemOf(TransactionOutcome outcome) => outcome.Outcomes is [{ Items: [var item] }]
        ? new(new OwnedBytes(item.Value), item.Uid, item.ModRevision)
        : null;

    private static bool IsOmitted(TransactionOutcome outcome) => outcome.Outcomes is not [{ More: false }];
}
