using Grpc.Core;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Host.Etcd;

/// <summary>etcd's KV service. Thread-safe.</summary>
internal sealed class KvService(Backend backend, RangeReader reader)
{
    private readonly RequestTranslator _requests = new(backend.Limits);

    public async Task<Api.RangeResponse> RangeAsync(Api.RangeRequest request, CancellationToken cancellation)
    {
        var query = _requests.Query(request);
        var consistency = request.Serializable ? ReadConsistency.Stale : ReadConsistency.Linearizable;
        if (query.Revision == 0)
        {
            var (outcome, revision) = await OnCurrentAsync(() => reader.ReadAsync(query, consistency, cancellation));
            return Responses.Range(backend.Header(revision), outcome);
        }

        // The header of a read in the past has the current revision.
        var current = await backend.RevisionAsync(consistency, cancellation);
        if (query.Revision > current) throw EtcdErrors.Future;
        var (past, _) = await reader.ReadAsync(query, ReadConsistency.Stale, cancellation);
        return Responses.Range(backend.Header(current), past);
    }

    public async Task<Api.PutResponse> PutAsync(Api.PutRequest request, CancellationToken cancellation)
    {
        var (header, outcome) = await WriteAsync(new Transaction([], [_requests.Put(request)], []), cancellation);
        return Responses.Put(header, outcome.Outcomes[0]);
    }

    public async Task<Api.DeleteRangeResponse> DeleteAsync(
        Api.DeleteRangeRequest request, CancellationToken cancellation)
    {
        var (header, outcome) = await WriteAsync(new Transaction([], [_requests.Delete(request)], []), cancellation);
        return Responses.Delete(header, outcome.Outcomes[0]);
    }

    public async Task<Api.TxnResponse> TxnAsync(Api.TxnRequest request, CancellationToken cancellation)
    {
        var transaction = _requests.Transaction(request);
        if (!TransactionReplay.IsReadOnly(transaction))
        {
            if (request.CalculateSize() > backend.Limits.Request) throw EtcdErrors.TooLarge;
            var (header, outcome) = await WriteAsync(transaction, cancellation);
            return Responses.Txn(header, transaction, outcome);
        }

        var operations = request.Success.Concat(request.Failure);
        var consistency = operations.Any() && operations.All(operation => operation.RequestRange?.Serializable == true)
            ? ReadConsistency.Stale
            : ReadConsistency.Linearizable;
        return await OnCurrentAsync(async () =>
        {
            var revision = await backend.RevisionAsync(consistency, cancellation);
            var outcome = await new TransactionReplay(reader, revision, cancellation).RunAsync(transaction);
            return Responses.Txn(backend.Header(revision), transaction, outcome);
        });
    }

    public async Task<Api.CompactionResponse> CompactAsync(
        Api.CompactionRequest request, CancellationToken cancellation)
    {
        if (request.Revision <= 0) throw EtcdErrors.Compacted;
        var result = await backend.WriteAsync(new Compact(request.Revision), cancellation);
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
            catch (RpcException e) when (attempt < 3 && e.Status.Detail == EtcdErrors.Compacted.Status.Detail)
            {
                // The next attempt starts from a newer revision.
            }
        }
    }

    private async Task<(Api.ResponseHeader Header, TransactionOutcome Outcome)> WriteAsync(
        Transaction transaction, CancellationToken cancellation)
    {
        var result = await backend.WriteAsync(transaction, cancellation);
        var outcome = result.Transaction ?? throw EtcdErrors.TimedOut;
        if (TransactionReplay.IsComplete(transaction, outcome)) return (backend.Header(result.Revision), outcome);
        try
        {
            // The linearizable read waits until this node has applied the write.
            await backend.RevisionAsync(ReadConsistency.Linearizable, cancellation);
            var replay = new TransactionReplay(reader, result.Revision - (outcome.Changed ? 1 : 0), cancellation);
            return (backend.Header(result.Revision), await replay.RunAsync(transaction));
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
