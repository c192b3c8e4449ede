using Google.Protobuf;
using Grpc.Core;
using RecoverKV.Chaos.Load;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Linearizability;
using Api = RecoverKV.Server.Etcd.Api;
using Version = RecoverKV.Client.Contracts.Version;

namespace RecoverKV.Chaos.Etcd;

/// <summary>The load's calls through etcd's API. An operation on one key without a condition is a Range, Put or
/// DeleteRange, and all others are transactions. Thread-safe.</summary>
internal sealed class EtcdLoadClient(EtcdChannels channels) : ILoadClient
{
    public bool IsEtcd => true;

    /// <summary>Whether an error promises that a write was not applied: it is one of etcd's own other than a timeout,
    /// or no connection could be opened.</summary>
    public static bool IsNotApplied(Status status) => status.DebugException is null
        ? status.Detail.StartsWith("etcdserver: ", StringComparison.Ordinal)
            && !status.Detail.StartsWith("etcdserver: request timed out", StringComparison.Ordinal)
        : status.DebugException is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError };

    public async Task<LoadResult?> ReadAsync(Key[] keys)
    {
        try
        {
            if (keys is not [var key]) return await TxnAsync(new() { Success = { keys.Select(Get) } });
            var range = await channels.CallAsync<Api.RangeResponse>("KV/Range", Get(key).RequestRange, r => r.Header);
            return Applied(range.Header, range.Kvs.SingleOrDefault());
        }
        catch (RpcException)
        {
            return null;
        }
    }

    public async Task<LoadResult?> WriteAsync(WriteOperation[] operations)
    {
        try
        {
            switch (operations)
            {
                case [{ Kind: OperationKind.Put, ExpectedUid: null } one]:
                    var put = await channels.CallAsync<Api.PutResponse>(
                        "KV/Put", Change(one).RequestPut, r => r.Header);
                    return Applied(put.Header, put.PrevKv);
                case [{ Kind: OperationKind.Delete, ExpectedUid: null } one]:
                    var delete = await channels.CallAsync<Api.DeleteRangeResponse>(
                        "KV/DeleteRange", Change(one).RequestDeleteRange, r => r.Header);
                    return Applied(delete.Header, delete.PrevKvs.SingleOrDefault());
                default:
                    return await TxnAsync(new()
                    {
                        Compare = { operations.Where(o => o.ExpectedUid is not null).Select(Compare) },
                        Success = { operations.Select(Change) },
                        Failure = { operations.Select(o => Get(o.Key)) },
                    });
            }
        }
        catch (RpcException e)
        {
            return IsNotApplied(e.Status) ? null : LoadResult.Unknown;
        }
    }

    private static ByteString Bytes(Key key) => ByteString.CopyFrom(key.Bytes.Span);

    private static Api.RequestOp Get(Key key) => new() { RequestRange = new() { Key = Bytes(key) } };

    private static Api.RequestOp Change(WriteOperation operation) => operation.Kind switch
    {
        OperationKind.Put => new()
        {
            RequestPut = new()
            {
                Key = Bytes(operation.Key),
                Value = ByteString.CopyFrom(operation.Value.Span),
                PrevKv = true,
            },
        },
        OperationKind.Delete => new() { RequestDeleteRange = new() { Key = Bytes(operation.Key), PrevKv = true } },
        _ => Get(operation.Key),
    };

    private static Api.Compare Compare(WriteOperation operation) => new()
    {
        Key = Bytes(operation.Key),
        Target = Api.Compare.Types.CompareTarget.Mod,
        ModRevision = operation.ExpectedUid!.Value,
    };

    private static LoadResult Applied(Api.ResponseHeader header, params IEnumerable<Api.KeyValue?> before) => new(
        Outcome.Applied, [.. before.Select(kv => kv is null ? null : new Version(kv.Value.Memory, kv.ModRevision))],
        Revision: header.Revision);

    private async Task<LoadResult> TxnAsync(Api.TxnRequest request)
    {
        var txn = await channels.CallAsync<Api.TxnResponse>("KV/Txn", request, r => r.Header);
        var before = txn.Responses.Select(response =>
            response.ResponsePut?.PrevKv
            ?? (response.ResponseRange?.Kvs ?? response.ResponseDeleteRange?.PrevKvs)?.SingleOrDefault());
        return Applied(txn.Header, before) with { Outcome = txn.Succeeded ? Outcome.Applied : Outcome.Refused };
    }
}
