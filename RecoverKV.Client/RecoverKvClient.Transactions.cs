using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Writes;

namespace RecoverKV.Client;

// Transactions, and the writes that need more than a list of operations on keys.
public sealed partial class RecoverKvClient
{
    /// <summary>
    /// Starts building a transaction: <c>client.Transaction().If(Condition.Absent("a")).Then(Operation.Put("a",
    /// "1")).CommitAsync()</c>.
    /// </summary>
    public TransactionBuilder Transaction() => new(this);

    /// <summary>Runs a transaction as one atomic write, which takes effect at most once.</summary>
    /// <returns>The result of the transaction. <see cref="TransactionResult.Succeeded"/> tells which branch
    /// ran.</returns>
    /// <exception cref="LeaseUnknownException">A put names a lease that does not exist.</exception>
    /// <exception cref="KeyUnknownException">A put keeps the value or the lease of a key that does not
    /// exist.</exception>
    /// <exception cref="CompactedException">The transaction reads at a revision that has been compacted.</exception>
    /// <exception cref="RevisionUnknownException">The transaction reads at a revision that does not exist
    /// yet.</exception>
    public Task<TransactionResult> TransactAsync(
        Transaction transaction, CancellationToken cancellationToken = default) =>
        RunAsync("transaction", async () =>
        {
            ArgumentNullException.ThrowIfNull(transaction);
            var result = await DoAsync(transaction, Deadline, cancellationToken).ConfigureAwait(false);
            return result.Transaction is { } outcome
                ? new TransactionResult(
                    outcome.Succeeded, result.Revision, result.Uid, outcome.Outcomes, outcome.IsOmitted)
                : throw new OutcomeUnknownException("The transaction was committed, but the node returned no result.");
        });

    /// <summary>Stores a value with options, such as a lease or a time to live.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value to store.</param>
    /// <param name="options">The lease or time to live of the key, and whether to return the previous version.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that has been sent may still be applied.</param>
    /// <returns>The result of the write. If <see cref="WriteResult.PreviousOmitted"/> is true, it is unknown whether
    /// the key existed before.</returns>
    /// <exception cref="LeaseUnknownException">The lease does not exist.</exception>
    /// <exception cref="KeyUnknownException"><see cref="PutOptions.KeepLease"/> is set and the key does not
    /// exist.</exception>
    public Task<WriteResult> PutAsync(
        Key key, ReadOnlyMemory<byte> value, PutOptions options, CancellationToken cancellationToken = default) =>
        RunAsync("put", async () =>
        {
            ArgumentNullException.ThrowIfNull(options);
            var put = new TransactionOperation.Put(
                key, value, options.Lease, Operation.MillisecondsOf(options.TimeToLive), options.ReturnPrevious,
                KeepLease: options.KeepLease);
            var result = await TransactAsync(new Transaction([], [put], []), cancellationToken).ConfigureAwait(false);
            if (!options.ReturnPrevious) return new WriteResult(true, result.Uid, [], Revision: result.Revision);
            var isOmitted = result.IsOmitted || result.Outcomes is not [{ More: false }];
            var before = isOmitted ? null : result.First(0);
            return new WriteResult(
                true, result.Uid, isOmitted ? [] : [before is null ? null : new(before.Value, before.Uid)], isOmitted,
                result.Revision);
        });

    /// <summary>Stores a string with options, such as a lease or a time to live.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value to store, encoded as UTF-8.</param>
    /// <param name="options">The lease or time to live of the key, and whether to return the previous version.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that has been sent may still be applied.</param>
    /// <returns>The result of the write. If <see cref="WriteResult.PreviousOmitted"/> is true, it is unknown whether
    /// the key existed before.</returns>
    /// <exception cref="LeaseUnknownException">The lease does not exist.</exception>
    /// <exception cref="KeyUnknownException"><see cref="PutOptions.KeepLease"/> is set and the key does not
    /// exist.</exception>
    public Task<WriteResult> PutAsync(
        Key key, string value, PutOptions options, CancellationToken cancellationToken = default) =>
        PutAsync(key, Encoding.UTF8.GetBytes(value), options, cancellationToken);

    /// <summary>Deletes all keys in a range as one atomic write.</summary>
    /// <param name="range">The keys to delete, such as <c>KeyRange.Prefix("cache/")</c>.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that has been sent may still be applied.</param>
    /// <returns>The number of deleted keys and the revision.</returns>
    // Without the lower priority, DeleteAsync(default) would be ambiguous.
    [OverloadResolutionPriority(-1)]
    public Task<DeleteResult> DeleteAsync(KeyRange range, CancellationToken cancellationToken = default) =>
        RunAsync("delete_range", async () =>
        {
            var result = await TransactAsync(new Transaction([], [Operation.Delete(range)], []), cancellationToken)
                .ConfigureAwait(false);
            return result is { IsOmitted: false, Outcomes: [var outcome] }
                ? new DeleteResult(outcome.Count, result.Revision, result.Uid)
                : new DeleteResult(0, result.Revision, result.Uid, CountOmitted: true);
        });

    /// <summary>
    /// Atomically adds to a counter that is stored as a decimal integer. An absent key counts as 0. The key keeps its
    /// lease.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="by">The amount to add. It can be negative.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that has been sent may still be applied.</param>
    /// <returns>The new value.</returns>
    /// <exception cref="NotANumberException">The value is not a 64-bit integer, or the sum would overflow.</exception>
    public Task<long> IncrementAsync(Key key, long by = 1, CancellationToken cancellationToken = default) =>
        RunAsync(
            "increment", async () => (await AddToCounterAsync(key, by, cancellationToken).ConfigureAwait(false)).Sum);

    /// <summary>Like <see cref="IncrementAsync"/>, with the revision of the write.</summary>
    internal async Task<(long Sum, long Revision)> AddToCounterAsync(
        Key key, long by, CancellationToken cancellationToken)
    {
        var summand = Encoding.ASCII.GetBytes(by.ToString(CultureInfo.InvariantCulture));
        var result = await WriteAsync(
            [new WriteOperation(OperationKind.Increment, key, summand)], returnPrevious: true, cancellationToken)
            .ConfigureAwait(false);
        if (!result.Applied)
            throw new NotANumberException(
                "The increment was not applied: the value or the sum is not a 64-bit integer.");
        if (result.Previous is [var before])
        {
            if (before is null) return (by, result.Revision);
            if (long.TryParse(
                before.Value.Span, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number))
                return (number + by, result.Revision);
        }

        throw new OutcomeUnknownException(
            "The increment was applied, but the node did not return the previous value.");
    }

    /// <summary>Numbers a command and sends it until it is answered.</summary>
    private Task<WriteResult> DoAsync(Command command, long deadline, CancellationToken cancellation) =>
        SubmitAsync(new Write(command), deadline, cancellation);

    /// <summary>Executes any command, and returns its result with the revision.</summary>
    internal Task<WriteResult> ExecuteAsync(Command command, CancellationToken cancellation) =>
        DoAsync(command, Deadline, cancellation);
}
