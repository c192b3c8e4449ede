using Google.Protobuf;
using RecoverKV.Server.Web;
using static RecoverKV.Server.Etcd.AccessRule;

namespace RecoverKV.Server.Etcd;

/// <summary>The table of etcd's methods that a node serves, each with its <see cref="AccessRule"/>. All others answer
/// UNIMPLEMENTED.</summary>
internal sealed class EtcdMethods
{
    private const string Core = "etcdserverpb";

    private readonly Admission _admission;
    private readonly AccessRule _statusRule;
    private readonly List<EtcdMethod> _all = [];

    public EtcdMethods(Backend backend, RangeReader reader, MaintenanceService maintenance, Admission admission)
    {
        (_admission, _statusRule) = (admission, backend.Settings.Etcd.StatusNeedsLogin ? User : Open);
        var (kv, leases) = (new KvService(backend, reader), new LeaseService(backend));
        var (members, concurrency) = (new MemberService(backend), new ConcurrencyService(backend, reader, kv, leases));
        AddKeys(kv);
        _all.Add(EtcdMethod.Stream(
            $"{Core}.Watch/Watch", ["watch"], Requests, admission, async (caller, call, end) =>
            {
                using var session = new WatchSession(backend, caller, call.BufferAsync, call.SendBufferedAsync);
                await session.RunAsync(call.ReadAllAsync<Api.WatchRequest>(end), end);
            }));
        AddLeases(leases, backend.Budget);
        AddMembers(members);
        AddMaintenance(maintenance, members, new SnapshotService(backend));
        AddAuth(new AuthService(backend));
        AddLocks(concurrency);
        AddElections(concurrency);
    }

    /// <summary>All methods.</summary>
    public IReadOnlyList<EtcdMethod> All => _all;

    private void AddKeys(KvService kv)
    {
        const string service = $"{Core}.KV";
        Add<Api.RangeRequest, Api.RangeResponse>($"{service}/Range", ["kv/range"], Requests, kv.RangeAsync);
        _all.Add(EtcdMethod.InParts<Api.RangeRequest>(
            $"{service}/RangeStream", Requests, _admission, (caller, request, call, end) => kv.RangeStreamAsync(
                caller, request, part => call.SendAsync(new Api.RangeStreamResponse { RangeResponse = part }), end)));
        Add<Api.PutRequest, Api.PutResponse>($"{service}/Put", ["kv/put"], Requests, kv.PutAsync);
        Add<Api.DeleteRangeRequest, Api.DeleteRangeResponse>(
            $"{service}/DeleteRange", ["kv/deleterange"], Requests, kv.DeleteAsync);
        Add<Api.TxnRequest, Api.TxnResponse>($"{service}/Txn", ["kv/txn"], Requests, kv.TxnAsync);
        Add<Api.CompactionRequest, Api.CompactionResponse>(
            $"{service}/Compact", ["kv/compaction"], Root, kv.CompactAsync);
    }

    private void AddLeases(LeaseService leases, CallBudget budget)
    {
        const string service = $"{Core}.Lease";
        Add<Api.LeaseGrantRequest, Api.LeaseGrantResponse>(
            $"{service}/LeaseGrant", ["lease/grant"], User, leases.GrantAsync);
        Add<Api.LeaseRevokeRequest, Api.LeaseRevokeResponse>(
            $"{service}/LeaseRevoke", ["lease/revoke", "kv/lease/revoke"], Requests, leases.RevokeAsync);
        _all.Add(EtcdMethod.Stream(
            $"{service}/LeaseKeepAlive", ["lease/keepalive"], Requests, _admission,
            (caller, call, end) => Pipeline.RunAsync<Api.LeaseKeepAliveRequest, Api.LeaseKeepAliveResponse>(
                call, budget, (request, end) => leases.KeepAliveAsync(caller, request, end), end)));
        Add<Api.LeaseTimeToLiveRequest, Api.LeaseTimeToLiveResponse>(
            $"{service}/LeaseTimeToLive", ["lease/timetolive", "kv/lease/timetolive"], User, leases.TimeToLiveAsync);
        Add<Api.LeaseLeasesRequest, Api.LeaseLeasesResponse>(
            $"{service}/LeaseLeases", ["lease/leases", "kv/lease/leases"], User, leases.LeasesAsync);
    }

    private void AddMembers(MemberService members)
    {
        const string service = $"{Core}.Cluster";
        Add<Api.MemberListRequest, Api.MemberListResponse>(
            $"{service}/MemberList", ["cluster/member/list"], _statusRule, members.ListAsync);
        Add<Api.MemberAddRequest, Api.MemberAddResponse>(
            $"{service}/MemberAdd", ["cluster/member/add"], Root, members.AddAsync);
        Add<Api.MemberRemoveRequest, Api.MemberRemoveResponse>(
            $"{service}/MemberRemove", ["cluster/member/remove"], Root, members.RemoveAsync);
        Add<Api.MemberUpdateRequest, Api.MemberUpdateResponse>(
            $"{service}/MemberUpdate", ["cluster/member/update"], Root, members.UpdateAsync);
        Add<Api.MemberPromoteRequest, Api.MemberPromoteResponse>(
            $"{service}/MemberPromote", ["cluster/member/promote"], Root, members.PromoteAsync);
    }

    private void AddMaintenance(MaintenanceService maintenance, MemberService members, SnapshotService snapshots)
    {
        const string service = $"{Core}.Maintenance";
        Add<Api.StatusRequest, Api.StatusResponse>(
            $"{service}/Status", ["maintenance/status"], _statusRule, maintenance.StatusAsync);
        Add<Api.AlarmRequest, Api.AlarmResponse>(
            $"{service}/Alarm", ["maintenance/alarm"], User, maintenance.AlarmAsync);
        Add<Api.DefragmentRequest, Api.DefragmentResponse>(
            $"{service}/Defragment", ["maintenance/defragment"], Root, maintenance.DefragmentAsync);
        Add<Api.HashRequest, Api.HashResponse>($"{service}/Hash", ["maintenance/hash"], Root, maintenance.HashAsync);
        Add<Api.HashKVRequest, Api.HashKVResponse>(
            $"{service}/HashKV", ["maintenance/hashkv"], Root, maintenance.HashKvAsync);
        AddStream<Api.SnapshotRequest, Api.SnapshotResponse>(
            $"{service}/Snapshot", ["maintenance/snapshot"], Backup, snapshots.SnapshotAsync);
        Add<Api.MoveLeaderRequest, Api.MoveLeaderResponse>(
            $"{service}/MoveLeader", ["maintenance/transfer-leadership"], Root, members.MoveLeaderAsync);
    }

    private void AddAuth(AuthService auth)
    {
        const string service = $"{Core}.Auth";
        Add<Api.AuthenticateRequest, Api.AuthenticateResponse>(
            $"{service}/Authenticate", ["auth/authenticate"], Open, auth.AuthenticateAsync);
        Add<Api.AuthStatusRequest, Api.AuthStatusResponse>(
            $"{service}/AuthStatus", ["auth/status"], Open, auth.StatusAsync);
        Add<Api.AuthEnableRequest, Api.AuthEnableResponse>(
            $"{service}/AuthEnable", ["auth/enable"], Root, auth.EnableAsync);
        Add<Api.AuthDisableRequest, Api.AuthDisableResponse>(
            $"{service}/AuthDisable", ["auth/disable"], Root, auth.DisableAsync);
        Add<Api.AuthUserAddRequest, Api.AuthUserAddResponse>(
            $"{service}/UserAdd", ["auth/user/add"], Root, auth.AddUserAsync);
        Add<Api.AuthUserGetRequest, Api.AuthUserGetResponse>(
            $"{service}/UserGet", ["auth/user/get"], Requests, auth.GetUserAsync);
        Add<Api.AuthUserListRequest, Api.AuthUserListResponse>(
            $"{service}/UserList", ["auth/user/list"], Root, auth.ListUsersAsync);
        Add<Api.AuthUserDeleteRequest, Api.AuthUserDeleteResponse>(
            $"{service}/UserDelete", ["auth/user/delete"], Root, auth.DeleteUserAsync);
        Add<Api.AuthUserChangePasswordRequest, Api.AuthUserChangePasswordResponse>(
            $"{service}/UserChangePassword", ["auth/user/changepw"], Root, auth.ChangePasswordAsync);
        Add<Api.AuthUserGrantRoleRequest, Api.AuthUserGrantRoleResponse>(
            $"{service}/UserGrantRole", ["auth/user/grant"], Root, auth.GrantRoleAsync);
        Add<Api.AuthUserRevokeRoleRequest, Api.AuthUserRevokeRoleResponse>(
            $"{service}/UserRevokeRole", ["auth/user/revoke"], Root, auth.RevokeRoleAsync);
        Add<Api.AuthRoleAddRequest, Api.AuthRoleAddResponse>(
            $"{service}/RoleAdd", ["auth/role/add"], Root, auth.AddRoleAsync);
        Add<Api.AuthRoleGetRequest, Api.AuthRoleGetResponse>(
            $"{service}/RoleGet", ["auth/role/get"], Requests, auth.GetRoleAsync);
        Add<Api.AuthRoleListRequest, Api.AuthRoleListResponse>(
            $"{service}/RoleList", ["auth/role/list"], Root, auth.ListRolesAsync);
        Add<Api.AuthRoleDeleteRequest, Api.AuthRoleDeleteResponse>(
            $"{service}/RoleDelete", ["auth/role/delete"], Root, auth.DeleteRoleAsync);
        Add<Api.AuthRoleGrantPermissionRequest, Api.AuthRoleGrantPermissionResponse>(
            $"{service}/RoleGrantPermission", ["auth/role/grant"], Root, auth.GrantPermissionAsync);
        Add<Api.AuthRoleRevokePermissionRequest, Api.AuthRoleRevokePermissionResponse>(
            $"{service}/RoleRevokePermission", ["auth/role/revoke"], Root, auth.RevokePermissionAsync);
    }

    private void AddLocks(ConcurrencyService locks)
    {
        const string service = "v3lockpb.Lock";
        Add<Api.LockRequest, Api.LockResponse>($"{service}/Lock", ["lock/lock"], Requests, locks.LockAsync);
        Add<Api.UnlockRequest, Api.UnlockResponse>($"{service}/Unlock", ["lock/unlock"], Requests, locks.UnlockAsync);
    }

    private void AddElections(ConcurrencyService elections)
    {
        const string service = "v3electionpb.Election";
        Add<Api.CampaignRequest, Api.CampaignResponse>(
            $"{service}/Campaign", ["election/campaign"], Requests, elections.CampaignAsync);
        Add<Api.ProclaimRequest, Api.ProclaimResponse>(
            $"{service}/Proclaim", ["election/proclaim"], Requests, elections.ProclaimAsync);
        Add<Api.LeaderRequest, Api.LeaderResponse>(
            $"{service}/Leader", ["election/leader"], Requests, elections.LeaderAsync);
        Add<Api.ResignRequest, Api.ResignResponse>(
            $"{service}/Resign", ["election/resign"], Requests, elections.ResignAsync);
        AddStream<Api.LeaderRequest, Api.LeaderResponse>(
            $"{service}/Observe", ["election/observe"], Requests, async (caller, requests, send, end) =>
            {
                await foreach (var request in requests) await elections.ObserveAsync(caller, request, send, end);
            });
    }

    private void Add<TRequest, TResponse>(
        string name, string[] paths, AccessRule rule, Func<Caller, TRequest, CancellationToken, Task<TResponse>> serve)
        where TRequest : class, IMessage<TRequest>, new()
        where TResponse : class, IMessage<TResponse>, new() =>
        _all.Add(EtcdMethod.Unary(name, paths, rule, _admission, serve));

    private void AddStream<TRequest, TResponse>(
        string name, string[] paths, AccessRule rule,
        Func<Caller, IAsyncEnumerable<TRequest>, Func<TResponse, Task>, CancellationToken, Task> serve)
        where TRequest : class, IMessage<TRequest>, new()
        where TResponse : class, IMessage<TResponse>, new() =>
        _all.Add(EtcdMethod.Stream(
            name, paths, rule, _admission,
            (caller, call, end) => serve(caller, call.ReadAllAsync<TRequest>(end), call.SendAsync, end)));
}
