using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Fronts;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Spaces;

/// <summary>No client reaches a key space that the operator has not meant it to reach.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class ClosedSpacesSpec
{
    [Fact]
    public async Task No_API_enables_authentication_while_a_space_has_none()
    {
        await using var pool = await TestPool.StartAsync(2);
        var team = await pool.CreateAsync("team", replicas: 1);
        await NodeWithUsers.AddUserAsync(pool.Admin, "root");
        await pool.Admin.GrantRoleAsync("root", "root");
        const string why = "stay open to every client: team.";

        var run = await pool.RunAsync("auth enable");
        Assert.True(run.Code != 0 && run.Error.Contains(why, StringComparison.Ordinal), $"{run}");
        var (refused, put) = (pool.Admin.EnableAuthAsync(), pool.Admin.PutAsync("beside", "v"));
        Assert.Contains(why, (await Assert.ThrowsAsync<InvalidRequestException>(() => refused)).Message);
        await put;
        foreach (var node in pool.Nodes)
        {
            using var etcd = new EtcdClient(node.Settings.Etcd.Port);
            Assert.Contains(why, (await Assert.ThrowsAsync<RpcException>(() => EnableAsync(etcd))).Message);
        }

        Assert.False(await pool.Admin.IsAuthEnabledAsync());

        await NodeWithUsers.EnableAsync(team);
        using var last = new EtcdClient(pool["node2"].Settings.Etcd.Port);
        await EnableAsync(last);
        Assert.True(await pool.Admin.IsAuthEnabledAsync());

        static Task<AuthEnableResponse> EnableAsync(EtcdClient etcd) =>
            etcd.CallAsync<AuthEnableResponse>("etcdserverpb.Auth/AuthEnable", new AuthEnableRequest());
    }

    [Fact]
    public async Task A_space_that_is_down_counts_as_open_and_the_operator_can_leave_spaces_open()
    {
        await using var pool = await TestPool.StartAsync(1, spares: 1);
        await pool.RunAsync("pool drain node1 --yes");
        await (await pool.CreateAsync("team", replicas: 1)).PutAsync("k", "v");
        await NodeWithUsers.AddUserAsync(pool.Admin, "root");
        await pool["node2"].StopAsync();

        Assert.Contains("team (unavailable)", (await pool.RunAsync("auth enable")).Error);
        Assert.Equal(0, (await pool.RunAsync("auth enable --leave-spaces-open")).Code);

        await pool.RestartAsync("node2");
        await Assert.ThrowsAnyAsync<AccessDeniedException>(() => pool.Admin.GetAsync("k"));
        Assert.Equal("v", (await (await pool.ConnectAsync("team")).GetAsync("k")).Text);
    }

    [Fact]
    public async Task An_initial_root_that_is_set_later_gets_the_spaces_too()
    {
        using var certificates = new TestCertificates("node1", "node2");
        var (root, tls) = ("", certificates.Own.ClientOptions("client"));
        await using var pool = await TestPool.StartAsync(
            1, 1, node => $"{certificates.Settings(node, "optional")}\nauth.initial-root = \"{root}\"", tls);
        await (await pool.CreateAsync("near", replicas: 2)).PutAsync("k", "v");
        await pool.RunAsync($"pool drain node1 --yes --cacert {tls.Authority}");
        await (await pool.CreateAsync("far", replicas: 1)).PutAsync("k", "v");

        root = "client";
        await pool.RestartAsync("node1");

        await Poll.UntilAsync(() => pool.Admin.IsAuthEnabledAsync(), isEnabled => isEnabled);
        foreach (var space in new[] { "near", "far" })
        {
            var anonymous = pool.Options with { Tls = tls with { Certificate = null, Key = null } };
            await Assert.ThrowsAnyAsync<AccessDeniedException>(
                async () => await (await pool.ConnectAsync(space, null, anonymous)).GetAsync("k"));
            Assert.Equal("v", (await (await pool.ConnectAsync(space)).GetAsync("k")).Text);
        }
    }

    [Fact]
    public async Task A_node_without_a_domain_serves_no_tenant_from_the_default_space()
    {
        await using var pool = await TestPool.StartAsync(
            1, 0, """etcd { space-domain = "", advertise = ["node1@team.own.test:2379"] }""");
        await pool.CreateAsync("team");
        await pool.CreateAsync("127");
        await pool.Admin.PutAsync("k", "v");
        using var etcd = new EtcdClient(pool["node1"].Settings.Etcd.Port);

        foreach (var host in new[] { "team.kv.test", "Team.kv.test:2379" })
            Assert.Contains("has no recoverkv.etcd.space-domain", await GetAsync(host));
        foreach (var host in new[] { "team.own.test:2379", "etcd.kv.test", "team:2379", "127.0.0.1:2379" })
            Assert.Contains("\"dg==\"", await GetAsync(host));

        async Task<string> GetAsync(string host)
        {
            etcd.Http.DefaultRequestHeaders.Host = host;
            using var response = await etcd.Http.PostAsync("/v3/kv/range", new StringContent("""{"key": "aw=="}"""));
            return await response.Content.ReadAsStringAsync();
        }
    }
}
