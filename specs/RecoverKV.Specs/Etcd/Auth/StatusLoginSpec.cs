using Grpc.Core;
using RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Specs.Etcd.Auth;

public sealed class StatusLoginSpec
{
    [Fact]
    public async Task With_the_setting_the_members_and_the_status_need_any_user_but_the_probes_do_not()
    {
        var secured = new SecuredEtcdNode { Settings = "etcd.status-needs-login = on" };
        await secured.InitializeAsync();
        await using var node = secured.Node;
        var guest = await secured.UserAsync("guest");
        Func<EtcdClient, Task>[] calls =
        [
            client => client.StatusAsync(),
            client => client.CallAsync<MemberListResponse>("etcdserverpb.Cluster/MemberList", new MemberListRequest()),
        ];

        foreach (var call in calls)
        {
            await call(guest);
            Assert.Equal(
                (StatusCode.InvalidArgument, "etcdserver: user name is empty"),
                await SecuredEtcdNode.ErrorAsync(() => call(node.Client)));
        }

        await node.Client.WaitUntilReadyAsync();
    }
}
