using Google.Protobuf;

namespace RecoverKV.Host.Etcd;

/// <summary>The table of etcd's methods that a node serves. All others answer UNIMPLEMENTED.</summary>
internal sealed class EtcdMethods
{
    private const string Core = "etcdserverpb";

    private readonly Admission _admission;
    private readonly List<EtcdMethod> _all = [];

    public EtcdMethods(Backend backend, RangeReader reader, MaintenanceService maintenance, Admission admission)
    {
        _admission = admission;
        var kv = new KvService(backend, reader);
        Add<Api.RangeRequest, Api.RangeResponse>($"{Core}.KV/Range", ["kv/range"], kv.RangeAsync);
        Add<Api.PutRequest, Api.PutResponse>($"{Core}.KV/Put", ["kv/put"], kv.PutAsync);
        Add<Api.DeleteRangeRequest,
            Api.DeleteRangeResponse>($"{Core}.KV/DeleteRange", ["kv/deleterange"], kv.DeleteAsync);
        Add<Api.TxnRequest, Api.TxnResponse>($"{Core}.KV/Txn", ["kv/txn"], kv.TxnAsync);
        Add<Api.CompactionRequest, Api.CompactionResponse>($"{Core}.KV/Compact", ["kv/compaction"], kv.CompactAsync);
        AddStream<Api.WatchRequest, Api.WatchResponse>($"{Core}.Watch/Watch", ["watch"], async (requests, send, end) =>
        {
            using var session = new WatchSession(backend, send);
            await session.RunAsync(requests, end);
        });

        var leases = new LeaseService(backend, reader);
        AddLeases(leases);
        AddMembers(new MemberService(backend));
        AddMaintenance(maintenance);
        AddStream<Api.SnapshotRequest, Api.SnapshotResponse>(
            $"{Core}.Maintenance/Snapshot", ["maintenance/snapshot"], new SnapshotService(backend).SnapshotAsync);
        AddConcurrency(new ConcurrencyService(backend, reader, kv, leases));
    }

    /// <summary>All methods.</summary>
    public IReadOnlyList<EtcdMethod> All => _all;

    private void AddLeases(LeaseService leases)
    {
        const string service = $"{Core}.Lease";
        Add<Api.LeaseGrantRequest, Api.LeaseGrantResponse>($"{service}/LeaseGrant", ["lease/grant"], leases.GrantAsync);
        Add<Api.LeaseRevokeRequest, Api.LeaseRevokeResponse>(
            $"{service}/LeaseRevoke", ["lease/revoke", "kv/lease/revoke"], leases.RevokeAsync);
        AddStream<Api.LeaseKeepAliveRequest, Api.LeaseKeepAliveResponse>(
            $"{service}/LeaseKeepAlive", ["lease/keepalive"], leases.KeepAliveAsync);
        Add<Api.LeaseTimeToLiveRequest, Api.LeaseTimeToLiveResponse>(
            $"{service}/LeaseTimeToLive", ["lease/timetolive", "kv/lease/timetolive"], leases.TimeToLiveAsync);
        Add<Api.LeaseLeasesRequest, Api.LeaseLeasesResponse>(
            $"{service}/LeaseLeases", ["lease/leases", "kv/lease/leases"], leases.LeasesAsync);
    }

    private void AddMembers(MemberService members)
    {
        const string service = $"{Core}.Cluster";
        Add<Api.MemberListRequest, Api.MemberListResponse>(
            $"{service}/MemberList", ["cluster/member/list"], members.ListAsync);
        Add<Api.MemberAddRequest, Api.MemberAddResponse>(
            $"{service}/MemberAdd", ["cluster/member/add"], members.AddAsync);
        Add<Api.MemberRemoveRequest, Api.MemberRemoveResponse>(
            $"{service}/MemberRemove", ["cluster/member/remove"], members.RemoveAsync);
        Add<Api.MemberUpdateRequest, Api.MemberUpdateResponse>(
            $"{service}/MemberUpdate", ["cluster/member/update"], members.UpdateAsync);
        Add<Api.MemberPromoteRequest, Api.MemberPromoteResponse>(
            $"{service}/MemberPromote", ["cluster/member/promote"], members.PromoteAsync);
        Add<Api.MoveLeaderRequest, Api.MoveLeaderResponse>(
            $"{Core}.Maintenance/MoveLeader", ["maintenance/transfer-leadership"], members.MoveLeaderAsync);
    }

    private void AddMaintenance(MaintenanceService maintenance)
    {
        const string service = $"{Core}.Maintenance";
        Add<Api.StatusRequest, Api.StatusResponse>(
            $"{service}/Status", ["maintenance/status"], maintenance.StatusAsync);
        Add<Api.AlarmRequest, Api.AlarmResponse>($"{service}/Alarm", ["maintenance/alarm"], maintenance.AlarmAsync);
        Add<Api.DefragmentRequest, Api.DefragmentResponse>(
            $"{service}/Defragment", ["maintenance/defragment"], maintenance.DefragmentAsync);
        Add<Api.HashRequest, Api.HashResponse>($"{service}/Hash", ["maintenance/hash"], maintenance.HashAsync);
        Add<Api.HashKVRequest, Api.HashKVResponse>(
            $"{service}/HashKV", ["maintenance/hashkv"], maintenance.HashKvAsync);
        Add<Api.AuthenticateRequest, Api.AuthenticateResponse>(
            $"{Core}.Auth/Authenticate", ["auth/authenticate"], MaintenanceService.AuthenticateAsync);
        Add<Api.AuthStatusRequest, Api.AuthStatusResponse>(
            $"{Core}.Auth/AuthStatus", ["auth/status"], maintenance.AuthStatusAsync);
    }

    private void AddConcurrency(ConcurrencyService service)
    {
        const string election = "v3electionpb.Election";
        Add<Api.LockRequest, Api.LockResponse>("v3lockpb.Lock/Lock", ["lock/lock"], service.LockAsync);
        Add<Api.UnlockRequest, Api.UnlockResponse>("v3lockpb.Lock/Unlock", ["lock/unlock"], service.UnlockAsync);
        Add<Api.CampaignRequest, Api.CampaignResponse>(
            $"{election}/Campaign", ["election/campaign"], service.CampaignAsync);
        Add<Api.ProclaimRequest, Api.ProclaimResponse>(
            $"{election}/Proclaim", ["election/proclaim"], service.ProclaimAsync);
        Add<Api.LeaderRequest, Api.LeaderResponse>($"{election}/Leader", ["election/leader"], service.LeaderAsync);
        Add<Api.ResignRequest, Api.ResignResponse>($"{election}/Resign", ["election/resign"], service.ResignAsync);
        AddStream<Api.LeaderRequest, Api.LeaderResponse>(
            $"{election}/Observe", ["election/observe"],
            async (requests, send, end) =>
            {
                await foreach (var request in requests) await service.ObserveAsync(request, send, end);
            });
    }

    private void Add<TRequest, TResponse>(
        string name, string[] paths, Func<TRequest, CancellationToken, Task<TResponse>> serve)
        where TRequest : class, IMessage<TRequest>, new()
        where TResponse : class, IMessage<TResponse>, new() =>
        _all.Add(EtcdMethod.Unary(name, paths, _admission, serve));

    private void AddStream<TRequest, TResponse>(
        string name, string[] paths,
        Func<IAsyncEnumerable<TRequest>, Func<TResponse, Task>, CancellationToken, Task> serve)
        where TRequest : class, IMessage<TRequest>, new()
        where TResponse : class, IMessage<TResponse>, new() =>
        _all.Add(EtcdMethod.Stream(name, paths, _admission, serve));
}
