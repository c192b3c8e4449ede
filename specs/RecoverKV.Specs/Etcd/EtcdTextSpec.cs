using System.Text.RegularExpressions;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Server.Testing;
using RecoverKV.Specs.Etcd.Migration;
using static RecoverKV.Specs.Etcd.EtcdClient;

namespace RecoverKV.Specs.Etcd;

/// <summary>What scripts and dashboards search as text.</summary>
public sealed partial class EtcdTextSpec
{
    // etcd 3.4 and 3.5 write these alike. Debian builds 3.5 with another gateway than its makers do.
    [ProgramFact("etcd", SourceEtcd.Remedy)]
    public async Task The_gateway_writes_the_bytes_that_etcd_does()
    {
        using var etcd = await SourceEtcd.StartAsync();
        await using var node = await EtcdNode.StartAsync();
        (string Path, string Body)[] calls =
        [
            ("lease/grant", """{"ID":7,"TTL":600}"""), ("lease/leases", "{}"), ("lease/keepalive", """{"ID":7}"""),
            ("lease/timetolive", """{"ID":8}"""), ("kv/put", """{"key":"aw==","value":"+/+/","lease":7}"""),
            ("kv/put", """{"key":"aw==","prev_kv":true}"""), ("kv/range", """{"key":"aw=="}"""),
            ("kv/put", $$"""{"key":"bA==","value":"{{new string('/', 200_000)}}"}"""),
            ("kv/range", """{"key":"AA==","range_end":"AA=="}"""),
            ("kv/deleterange", """{"key":"aw==","prev_kv":true}"""),
            ("kv/txn", """{"success":[{"request_put":{"key":"aw=="}},{"request_range":{"key":"aw=="}}]}"""),
            ("election/campaign", """{"name":"dg==","lease":7}"""),
            ("auth/role/add", """{"name":"<é&'\"\\/+\u2028😀>"}"""), ("auth/role/add", """{"name":"r"}"""),
            ("auth/role/grant", """{"name":"r","perm":{"permType":"READWRITE","key":"YQ=="}}"""),
            ("auth/role/list", "{}"), ("auth/role/get", """{"role":"r"}"""),
        ];

        foreach (var (path, body) in calls)
            Assert.Equal(await PostAsync(etcd.Client, path, body), await PostAsync(node.Client, path, body));
    }

    [Fact]
    public async Task Errors_have_the_fields_of_etcd_3_5_in_its_order()
    {
        await using var node = await EtcdNode.StartAsync();

        Assert.Equal(
            """{"error":"\"leader\" field must be provided","code":2,"message":"\"leader\" field must be provided"}""",
            await PostAsync(node.Client, "election/resign", "{}"));
        Assert.Contains(
            "\n{\"error\":{\"grpc_code\":3,\"http_code\":400,\"message\":\"the request is malformed",
            await PostAsync(node.Client, "lease/keepalive", """{"ID":7}{"ID":"x"}"""));
    }

    [Fact]
    public void An_event_has_its_type_unless_it_is_a_put() => Assert.Equal(
        """{"watch_id":"-1","events":[{"kv":{}},{"type":"DELETE"}]}""",
        string.Concat(GatewayJson.Of(new WatchResponse
        {
            WatchId = -1,
            Events = { new Event { Kv = new() }, new Event { Type = Event.Types.EventType.Delete } },
        })));

    [Fact]
    public async Task Each_node_counts_all_changes_and_its_own_reads()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(2, "recoverkv.etcd.version = 3.6.4");
        using var first = new EtcdClient(new Uri(cluster.EtcdUrls[0]).Port);
        using var second = new EtcdClient(new Uri(cluster.EtcdUrls[1]).Port);
        await first.TxnAsync(PutOp("a", "v"), PutOp("b", "v"), PutOp("c", "v"));
        await cluster.Client.DeleteAsync("a");
        await second.RangeAsync(new() { Key = B("a") });

        var lines = (await second.Http.GetStringAsync("/metrics")).Split('\n').ToHashSet();

        Assert.Superset(
            new HashSet<string>
            {
                "etcd_mvcc_put_total 3", "etcd_mvcc_delete_total 1", "etcd_mvcc_range_total 1", "etcd_mvcc_txn_total 0",
                "etcd_server_version{server_version=\"3.6.4\"} 1", "etcd_cluster_version{cluster_version=\"3.6\"} 1",
                $"etcd_server_id{{server_id=\"{Backend.MemberId("node2"):x}\"}} 1", "etcd_server_is_learner 0",
            },
            lines);
    }

    private static async Task<string> PostAsync(EtcdClient client, string path, string body)
    {
        using var response = await client.Http.PostAsync($"/v3/{path}", new StringContent(body));
        return Identifiers.Replace(await response.Content.ReadAsStringAsync(), "$1");
    }

    [GeneratedRegex("(\"(cluster_id|member_id|raft_term)\":\")[0-9]+")]
    private static partial Regex Identifiers { get; }
}
