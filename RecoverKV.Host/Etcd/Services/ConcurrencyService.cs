using System.Text;
using Google.Protobuf;
using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Host.Etcd;

/// <summary>
/// etcd's Lock and Election services. Each contender has the key NAME/LEASE, with its lease id in hexadecimal, and the
/// oldest key wins. etcd's client libraries use the same keys, so they and these services exclude each other.
/// Thread-safe.
/// </summary>
internal sealed class ConcurrencyService(Backend backend, RangeReader reader, KvService kv, LeaseService leases)
{
    // The TTL of the lease that a contender gets if it names none.
    private const long DefaultSeconds = 60;

    public async Task<Api.LockResponse> LockAsync(Api.LockRequest request, CancellationToken cancellation)
    {
        var (header, leader) = await ContendAsync(request.Name, request.Lease, ByteString.Empty, cancellation);
        return new Api.LockResponse { Header = header, Key = leader.Key };
    }

    public async Task<Api.UnlockResponse> UnlockAsync(Api.UnlockRequest request, CancellationToken cancellation) =>
        new() { Header = (await kv.DeleteAsync(new() { Key = request.Key }, cancellation)).Header };

    public async Task<Api.CampaignResponse> CampaignAsync(Api.CampaignRequest request, CancellationToken cancellation)
    {
        var (header, leader) = await ContendAsync(request.Name, request.Lease, request.Value, cancellation);
        return new Api.CampaignResponse { Header = header, Leader = leader };
    }

    public async Task<Api.ProclaimResponse> ProclaimAsync(Api.ProclaimRequest request, CancellationToken cancellation)
    {
        var leader = Required(request.Leader);
        var put = new Api.PutRequest { Key = leader.Key, Value = request.Value, Lease = leader.Lease };
        var response = await IfStillThereAsync(leader, new() { RequestPut = put }, cancellation);
        return response.Succeeded ? new() { Header = response.Header } : throw Failure("election: not leader");
    }

    public async Task<Api.ResignResponse> ResignAsync(Api.ResignRequest request, CancellationToken cancellation) =>
        new() { Header = (await WithdrawAsync(Required(request.Leader), cancellation)).Header };

    public async Task<Api.LeaderResponse> LeaderAsync(Api.LeaderRequest request, CancellationToken cancellation)
    {
        var (oldest, revision) = await FirstAsync(Contenders(request.Name), cancellation);
        return oldest is null ? throw Failure("election: no leader") : Leader(oldest, revision);
    }

    /// <summary>Sends the leader, and then each new leader or new value.</summary>
    public async Task ObserveAsync(
        Api.LeaderRequest request, Func<Api.LeaderResponse, Task> send, CancellationToken cancellation)
    {
        var contenders = Contenders(request.Name);
        for (long reported = 0, at = 0; ;)
        {
            var (oldest, revision) = await FirstAsync(contenders with { Revision = at }, cancellation);
            if (oldest is not null && oldest.ModRevision != reported) await send(Leader(oldest, revision));
            reported = oldest?.ModRevision ?? 0;
            at = await ChangeAfterAsync(contenders.Range, revision, cancellation);
        }
    }

    private static RpcException Failure(string message) => EtcdErrors.Other(StatusCode.Unknown, message);

    private static Api.LeaderKey Required(Api.LeaderKey? leader) =>
        leader ?? throw Failure("\"leader\" field must be provided");

    private static RangeQuery Contenders(ByteString name) => new()
    {
        Range = KeyRange.Prefix((byte[])[.. name.Span, (byte)'/']),
        SortBy = SortTarget.CreateRevision,
        Limit = 1,
    };

    private Api.LeaderResponse Leader(KeyValue item, long revision) =>
        new() { Header = backend.Header(revision), Kv = Responses.KeyValue(item) };

    // Returns once the contender's key is the oldest.
    private async Task<(Api.ResponseHeader Header, Api.LeaderKey Leader)> ContendAsync(
        ByteString name, long lease, ByteString value, CancellationToken cancellation)
    {
        if (lease == 0) lease = (await leases.GrantAsync(new() { TTL = DefaultSeconds }, cancellation)).ID;
        var key = ByteString.CopyFrom([.. name.Span, .. Encoding.ASCII.GetBytes($"/{lease:x}")]);
        // The put keeps the key's place if this lease is already a contender.
        var put = await kv.PutAsync(new() { Key = key, Value = value, Lease = lease, PrevKv = true }, default);
        var created = put.PrevKv?.CreateRevision ?? put.Header.Revision;
        var own = new Api.LeaderKey { Name = name, Key = key, Lease = lease, Rev = created };
        try
        {
            var newest = Contenders(
                name) with
            { Descending = true, KeysOnly = true, MaxCreateRevision = created, Limit = 2 };
            while (true)
            {
                var (found, revision) = await reader.ReadAsync(newest, ReadConsistency.Linearizable, cancellation);
                if (found.Items is not [var first, ..] || first.CreateRevision != created)
                    throw Failure("mutex: session is expired");
                if (found.Items is not [_, var predecessor]) return (backend.Header(revision), own);
                await ChangeAfterAsync(KeyRange.Only(predecessor.Key), revision, cancellation);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or RpcException)
        {
            // The caller does not know its key, so that would block the others for as long as its lease lives.
            await ((Task)WithdrawAsync(own, CancellationToken.None))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    private Task<Api.TxnResponse> WithdrawAsync(Api.LeaderKey leader, CancellationToken cancellation) =>
        IfStillThereAsync(leader, new() { RequestDeleteRange = new() { Key = leader.Key } }, cancellation);

    private Task<Api.TxnResponse> IfStillThereAsync(
        Api.LeaderKey leader, Api.RequestOp operation, CancellationToken cancellation)
    {
        var isSame = new Api.Compare
        {
            Key = leader.Key,
            Target = Api.Compare.Types.CompareTarget.Create,
            CreateRevision = leader.Rev,
        };
        return kv.TxnAsync(new Api.TxnRequest { Compare = { isSame }, Success = { operation } }, cancellation);
    }

    private async Task<(KeyValue? Item, long Revision)> FirstAsync(RangeQuery query, CancellationToken cancellation)
    {
        var (found, revision) = await reader.ReadAsync(query, ReadConsistency.Linearizable, cancellation);
        return (found.Items is [var first] ? first : null, revision);
    }

    // The revision of the next change in the range; 0 if the history no longer reaches back that far.
    private Task<long> ChangeAfterAsync(KeyRange range, long revision, CancellationToken cancellation) =>
        backend.CallAsync(
            async client =>
            {
                try
                {
                    await foreach (
                        var change in client.WatchAsync(range, new() { FromRevision = revision + 1 }, cancellation))
                        return change.Revision;
                }
                catch (CompactedException)
                {
                    // The caller reads the current state instead.
                }

                return 0L;
            },
            cancellation);
}
