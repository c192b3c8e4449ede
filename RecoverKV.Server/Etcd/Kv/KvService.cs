using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Writes;

namespace RecoverKV.Server.Etcd;

/// <summary>etcd's KV service. Thread-safe.</summary>
internal sealed class KvService(Backend backend, RangeReader reader)
{
    private RequestTranslator Requests => new(backend.Limits);

    public async Task<Api.RangeResponse> RangeAsync(
        Caller caller, Api.RangeRequest request, CancellationToken cancellation)
    {
        var query = Requests.Query(request);
        var consistency = request.Serializable ? ReadConsistency.Stale : ReadConsistency.Linearizable;
        if (query.Revision == 0)
        {
            var found = await OnCurrentAsync(() => ReadAsync(consistency));
            return Response(found, found.Revision);
        }

        // The header of a read in the past has the current revision.
        var current = await caller.RevisionAsync(query.Range, consistency, cancellation);
        if (query.Revision > current) throw EtcdErrors.Future;
        return Response(await ReadAsync(ReadConsistency.Stale), current);

        Api.RangeResponse Response(FoundRange found, long revision) =>
            new() { Header = backend.Header(revision), Keys = found.Keys, Count = found.Count, More = found.More };

        Task<FoundRange> ReadAsync(ReadConsistency level) =>
            caller.Response.CollectAsync(() => reader.ReadAsync(caller, query, level, cancellation), cancellation);
    }

    /// <summary>A range in parts of one revision. Only the last has the header, <c>more</c> and the count.</summary>
    public async Task RangeStreamAsync(
        Caller caller, Api.RangeRequest request, Func<Api.RangeResponse, Task> send, CancellationToken cancellation)
    {
        var query = Requests.Query(request);
        if (query is not { SortBy: SortTarget.Key, Descending: false })
            throw EtcdErrors.Other(StatusCode.Unimplemented, "RangeStream does not support custom sort orders");
        if (query.HasFilters)
            throw EtcdErrors.Other(StatusCode.Unimplemented, "RangeStream does not support revision filters");
        var consistency = request.Serializable ? ReadConsistency.Stale : ReadConsistency.Linearizable;
        var current = await caller.RevisionAsync(query.Range, consistency, cancellation);
        if (query.Revision > current) throw EtcdErrors.Future;
        var last = await reader.StreamAsync(
            caller, query.Revision == 0 ? query with { Revision = current } : query,
            items => send(new() { Kvs = { items.Select(Responses.KeyValue) } }), cancellation);
        await send(Responses.Range(backend.Header(current), last));
    }

    public async Task<Api.PutResponse> PutAsync(Caller caller, Api.PutRequest request, CancellationToken cancellation)
    {
        var put = Requests.Put(request);
        if (put is { Lease: 0, ReturnPrevious: false, KeepValue: false, KeepLease: false })
        {
            // A plain write costs every replica less than a transaction.
            var result = await caller.WriteAsync(new Write([new(OperationKind.Put, put.Key, put.Value)]), cancellation);
            return new Api.PutResponse { Header = backend.Header(result.Revision) };
        }

        try
        {
            var (header, outcome) = await WriteAsync(caller, new Transaction([], [put], []), cancellation);
            return Responses.Put(header, outcome.Outcomes[0]);
        }
        catch (RpcException e) when (put.Lease != 0 && e.Is(EtcdErrors.KeyNotFound))
        {
            // Outside a transaction, etcd checks the lease before the key.
            var lease = await caller.LeaseWithoutKeysAsync(put.Lease, cancellation);
            throw lease is null ? EtcdErrors.LeaseNotFound : EtcdErrors.KeyNotFound;
        }
    }

    public async Task<Api.DeleteRangeResponse> DeleteAsync(
        Caller caller, Api.DeleteRangeRequest request, CancellationToken cancellation)
    {
        var delete = new Transaction([], [Requests.Delete(request)], []);
        var (header, outcome) = await WriteAsync(caller, delete, cancellation);
        return Responses.Delete(header, outcome.Outcomes[0]);
    }

    public async Task<Api.TxnResponse> TxnAsync(Caller caller, Api.TxnRequest request, CancellationToken cancellation)
    {
        var transaction = Requests.Transaction(request);
        if (!IsReadOnly(transaction))
        {
            if (request.CalculateSize() > backend.Limits.Request) throw EtcdErrors.TooLarge;
            var (header, outcome) = await WriteAsync(caller, transaction, cancellation);
            return Responses.Txn(header, transaction, outcome);
        }

        var operations = request.Success.Concat(request.Failure);
        var consistency = operations.Any() && operations.All(operation => operation.RequestRange?.Serializable == true)
            ? ReadConsistency.Stale
            : ReadConsistency.Linearizable;
        return await OnCurrentAsync(async () =>
        {
            var revision = await caller.RevisionAsync(consistency, cancellation);
            var outcome = await CompleteAsync(caller, transaction, null, revision, cancellation);
            return Responses.Txn(backend.Header(revision), transaction, outcome);
        });
    }

    public async Task<Api.CompactionResponse> CompactAsync(
        Caller caller, Api.CompactionRequest request, CancellationToken cancellation)
    {
        if (request.Revision <= 0) throw EtcdErrors.Compacted;
        var result = await caller.WriteAsync(new Compact(request.Revision), cancellation);
        return new Api.CompactionResponse { Header = backend.Header(result.Revision) };
    }

    // A read in several steps can lose its revision to a compaction, although it asked for the current one.
    private static async Task<T> OnCurrentAsync<T>(Func<Task<T>> read)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await read();
            }
            catch (RpcException e) when (attempt < 3 && e.Is(EtcdErrors.Compacted))
            {
                // The next attempt starts from a newer revision.
            }
        }
    }

    // A native transaction differs from etcd's only in how it fails. One that fails changes nothing, so it can then be
    // repeated by etcd's rules.
    private static async Task<WriteResult> ExecuteAsync(
        Caller caller, Transaction transaction, CancellationToken cancellation)
    {
        try
        {
            return await caller.WriteAsync(transaction, cancellation);
        }
        catch (RpcException e) when (e.Is(EtcdErrors.KeyNotFound) || e.Is(EtcdErrors.LeaseNotFound)
            ? ReadsRevision(transaction)
            : e.StatusCode == StatusCode.InvalidArgument && !e.IsRefusal())
        {
            return await caller.WriteAsync(transaction with { IsUnbounded = true }, cancellation);
        }
    }

    // Only such a read can fail ahead of a put.
    private static bool ReadsRevision(Transaction transaction) => transaction.Then.Concat(transaction.Else).Any(
        operation => operation is TransactionOperation.Read { Query.Revision: > 0 }
            || (operation is TransactionOperation.Nested nested && ReadsRevision(nested.Transaction)));

    private static bool IsReadOnly(Transaction transaction) => transaction.Then.Concat(transaction.Else).All(
        operation => operation is TransactionOperation.Read
            || (operation is TransactionOperation.Nested nested && IsReadOnly(nested.Transaction)));

    private async Task<TransactionOutcome> CompleteAsync(
        Caller caller, Transaction transaction, TransactionOutcome? outcome, long before,
        CancellationToken cancellation)
    {
        if (outcome is not { IsOmitted: false })
            outcome = await caller.RunOnHistoryAsync(transaction, before, cancellation);
        return await caller.Response.CollectAsync(
            () => new TransactionResults(caller, reader, before, cancellation).CompleteAsync(transaction, outcome),
            cancellation);
    }

    private async Task<(Api.ResponseHeader Header, TransactionOutcome Outcome)> WriteAsync(
        Caller caller, Transaction transaction, CancellationToken cancellation)
    {
        var result = await ExecuteAsync(caller, transaction, cancellation);
        var outcome = result.Transaction ?? throw EtcdErrors.TimedOut;
        if (TransactionResults.IsComplete(transaction, outcome)) return (backend.Header(result.Revision), outcome);
        try
        {
            var before = result.Revision - (outcome.Changed ? 1 : 0);
            // The transaction was permitted at its place in the log, whatever the caller may read by now.
            outcome = await CompleteAsync(caller.AsNode, transaction, outcome, before, cancellation);
            return (backend.Header(result.Revision), outcome);
        }
        catch (RpcException e)
        {
            // None of etcd's own errors fits, because they all say that the write failed or may have.
            throw EtcdErrors.Other(
                StatusCode.Unknown,
                $"the request was applied at revision {result.Revision}, but its response could not be read: "
                + e.Status.Detail);
        }
    }
}
