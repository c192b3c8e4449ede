using System.Text;
using Google.Protobuf;
using Grpc.Core;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Etcd;

/// <summary>etcd's Lock and Election services. Thread-safe.</summary>
/// <remarks>A waiting call leaves the queue when its node stops gracefully. At a node that is cut off it fails with
/// <c>no leader</c>, and keeps its place if it is repeated at another node. Its key can remain in the queue if the node
/// was killed, stopped while it was cut off, or answered <c>request timed out</c>.</remarks>
internal sealed class ConcurrencyService(Backend backend, RangeReader reader, KvService kv, LeaseService leases)
{
    // The TTL of the lease that a contender gets if it names none.
    private const long DefaultSeconds = 60;

    public async Task<Api.LockResponse> LockAsync(
        Caller caller, Api.LockRequest request, CancellationToken cancellation)
    {
        var (header, leader) = await ContendAsync(caller, request.Name, request.Lease, ByteString.Empty, cancellation);
        return new Api.LockResponse { Header = header, Key = leader.Key };
    }

    public async Task<Api.UnlockResponse> UnlockAsync(
        Caller caller, Api.UnlockRequest request, CancellationToken cancellation) =>
        new() { Header = (await kv.DeleteAsync(caller, new() { Key = request.Key }, cancellation)).Header };

    public async Task<Api.CampaignResponse> CampaignAsync(
        Caller caller, Api.CampaignRequest request, CancellationToken cancellation)
    {
        var (header, leader) = await ContendAsync(caller, request.Name, request.Lease, request.Value, cancellation);
        return new Api.CampaignResponse { Header = header, Leader = leader };
    }

    public async Task<Api.ProclaimResponse> ProclaimAsync(
        Caller caller, Api.ProclaimRequest request, CancellationToken cancellation)
    {
        var leader = Required(request.Leader);
        var put = new Api.PutRequest { Key = leader.Key, Value = request.Value, Lease = leader.Lease };
        var response = await IfStillThereAsync(caller, leader, new() { RequestPut = put }, cancellation);
        return response.Succeeded ? new() { Header = response.Header } : throw Failure("election: not leader");
    }

    public async Task<Api.ResignResponse> ResignAsync(
        Caller caller, Api.ResignRequest request, CancellationToken cancellation)
    {
        var leader = Required(request.Leader);
        var delete = new Api.RequestOp { RequestDeleteRange = new() { Key = leader.Key } };
        return new() { Header = (await IfStillThereAsync(caller, leader, delete, cancellation)).Header };
    }

    public async Task<Api.LeaderResponse> LeaderAsync(
        Caller caller, Api.LeaderRequest request, CancellationToken cancellation)
    {
        var (oldest, revision) = await QueueOf(caller, request.Name).HolderAsync(cancellation);
        return oldest is null ? throw Failure("election: no leader") : Leader(oldest, revision);
    }

    /// <summary>Sends the leader, and then each new leader or new value.</summary>
    public async Task ObserveAsync(
        Caller caller, Api.LeaderRequest request, Func<Api.LeaderResponse, Task> send, CancellationToken cancellation)
    {
        await foreach (var (leader, revision) in QueueOf(caller, request.Name).ObserveAsync(cancellation))
            await send(Leader(leader, revision));
    }

    private static RpcException Failure(string message) => EtcdErrors.Other(StatusCode.Unknown, message);

    private static Api.LeaderKey Required(Api.LeaderKey? leader) =>
        leader ?? throw Failure("\"leader\" field must be provided");

    private EtcdLockQueue QueueOf(Caller caller, ByteString name) => new(backend, reader, caller, name);

    private Api.LeaderResponse Leader(KeyValue item, long revision) =>
        new() { Header = backend.Header(revision), Kv = Responses.KeyValue(item) };

    // Returns once the contender's key is the oldest.
    private async Task<(Api.ResponseHeader Header, Api.LeaderKey Leader)> ContendAsync(
        Caller caller, ByteString name, long lease, ByteString value, CancellationToken cancellation)
    {
        var namesLease = lease != 0;
        if (!namesLease) lease = (await leases.GrantAsync(caller, new() { TTL = DefaultSeconds }, cancellation)).ID;
        var key = ByteString.CopyFrom([.. name.Span, .. Encoding.ASCII.GetBytes($"/{lease:x}")]);
        // The put keeps the key's place if this lease is already a contender.
        var put = await kv.PutAsync(caller, new() { Key = key, Value = value, Lease = lease, PrevKv = true }, default);
        var created = put.PrevKv?.CreateRevision ?? put.Header.Revision;
        var own = new Api.LeaderKey { Name = name, Key = key, Lease = lease, Rev = created };
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellation, backend.Stopping);
        try
        {
            var revision = await QueueOf(caller, name).TurnAsync(created, cancellation, waiting.Token);
            return (backend.Header(revision ?? throw Failure("mutex: session is expired")), own);
        }
        catch (Exception e) when (e is OperationCanceledException or RpcException)
        {
            var isStopped = e is RpcException { StatusCode: StatusCode.Unavailable } or OperationCanceledException
                && !cancellation.IsCancellationRequested
                && (backend.HasMoved || backend.Stopping.IsCancellationRequested);
            // After a move, the node that has accepted the call repeats it, and the same lease keeps its place.
            if (!(isStopped && backend.HasMoved && namesLease))
            {
                var leaving = LeaveQueueAsync(key, put.Header.Revision);
                if (backend.IsFollowing)
                    await leaving.WaitAsync(Backend.RequestTimeout, CancellationToken.None)
                        .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            if (isStopped) throw EtcdErrors.Stopped;
            throw;
        }
    }

    // The caller of a failed call does not know its key, which would block the others for as long as the lease lives.
    // The node deletes it with its own rights, because the caller may have lost them. A node that is cut off does so
    // when it is back. A repeated call has put the key again, and keeps it.
    private async Task LeaveQueueAsync(ByteString key, long putAt)
    {
        var isUnchanged = new Api.Compare
        {
            Key = key,
            Target = Api.Compare.Types.CompareTarget.Mod,
            ModRevision = putAt,
        };
        var delete = new Api.RequestOp { RequestDeleteRange = new() { Key = key } };
        var request = new Api.TxnRequest { Compare = { isUnchanged }, Success = { delete } };
        do
        {
            try
            {
                await backend.Itself.WriteAsync(new RequestTranslator(backend.Limits).Transaction(request), default);
                return;
            }
            catch (RpcException)
            {
                await Task.Delay(5 * Backend.RetryPause);
            }
        }
        while (!backend.Stopping.IsCancellationRequested && !backend.Removed.IsCancellationRequested);
    }

    private Task<Api.TxnResponse> IfStillThereAsync(
        Caller caller, Api.LeaderKey leader, Api.RequestOp operation, CancellationToken cancellation)
    {
        var isSame = new Api.Compare
        {
            Key = leader.Key,
            Target = Api.Compare.Types.CompareTarget.Create,
            CreateRevision = leader.Rev,
        };
        return kv.TxnAsync(caller, new Api.TxnRequest { Compare = { isSame }, Success = { operation } }, cancellation);
    }
}
