using System.Text.RegularExpressions;
using RecoverKV.Chaos;
using RecoverKV.Specs.Monitoring;

namespace RecoverKV.Specs.Native;

/// <summary>Both programs have the same metrics, and the same fields in their JSON.</summary>
[Collection(nameof(BothPrograms))]
[Trait(Tier.Name, Tier.Slow)]
public sealed class NativeFrontsSpec(BothPrograms both)
{
    [NativeFact]
    public async Task The_metrics_have_the_same_names()
    {
        var native = await NamesAsync(both.Native);

        Assert.Contains("dotnet_gc_collections_total", native);
        Assert.Empty((await NamesAsync(both.Managed)).Except(native));

        static async Task<string[]> NamesAsync(SelfTestNode node)
        {
            // The counter of exceptions appears with the first one.
            await node.AskAsync("call", "");
            using HttpPort own = new(node.HttpPort), etcd = new(node.EtcdPort);
            var text = (await own.GetAsync("/metrics")).Body + (await etcd.GetAsync("/metrics")).Body;
            // These appear with the first collection.
            return [.. Found(text, @"# TYPE (\S+)").Where(name => !name.Contains("last_collection"))];
        }
    }

    [NativeFact]
    public Task The_console_answers_each_call() => AssertSameFieldsAsync(node => $"{node.HttpPort}/console/api", """
        session {}
        put {"key":"shown","value":"dg==","modRevision":0}
        get {"key":"shown"}
        keys {"prefix":"shown"}
        delete {"key":"shown","modRevision":99}
        history {"key":"shown"}
        changes {"prefix":"absent","revision":2}
        compare {"key":"absent","from":1,"to":2}
        revert {"key":"shown","revision":1,"isUndo":false,"seen":1,"isPreview":true}
        leases {}
        users {}
        roles {}
        spaces {}
        """);

    [NativeFact]
    public Task The_JSON_gateway_serves_each_service() => AssertSameFieldsAsync(node => $"{node.EtcdPort}/v3", """
        lease/grant {"ID":7,"TTL":600}
        lease/keepalive {"ID":7}
        kv/put {"key":"YQ==","value":"YQ==","lease":7}
        kv/range {"key":"YQ==","sort_order":"DESCEND","sort_target":1}
        kv/txn {"compare":[{"key":"YQ==","target":"VALUE","value":"YQ=="}],"success":[{"request_range":{"key":"YQ=="}}]}
        lease/timetolive {"ID":7,"keys":true}
        lease/leases {}
        kv/deleterange {"key":"YQ==","prev_kv":true}
        lock/lock {"name":"Yg==","lease":7}
        election/campaign {"name":"Yw==","lease":7,"value":"YQ=="}
        election/leader {"name":"Yw=="}
        auth/role/add {"name":"r"}
        auth/role/grant {"name":"r","perm":{"permType":"READWRITE","key":"YQ=="}}
        auth/role/get {"role":"r"}
        auth/user/add {"name":"u","options":{"no_password":true}}
        auth/user/list {}
        cluster/member/list {}
        maintenance/status {}
        maintenance/alarm {"action":"GET"}
        maintenance/hashkv {}
        """);

    [NativeFact]
    public async Task A_renamed_program_starts_its_own_children()
    {
        using var folder = new TemporaryFolder();
        File.Copy(TestedProgram.Native!, folder.File("kv"));

        var report = await Commands.RunAsync(
            folder.File("kv"), "bench", "multi", "--processes", "2", "--callers", "2", "--count", "20", "--warmup", "0",
            "--contact", both.Native.Endpoint, "--json");

        Assert.Contains("\"readBack\": 20", report);
    }

    private async Task AssertSameFieldsAsync(Func<SelfTestNode, string> root, string calls)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        foreach (var call in calls.Split('\n').Select(line => line.Split(' ')))
            Assert.Equal(await FieldsAsync(both.Managed, call), await FieldsAsync(both.Native, call));

        async Task<string[]> FieldsAsync(SelfTestNode node, string[] call)
        {
            using var request = new StringContent(call[1], null, "application/json");
            using var response = await http.PostAsync($"http://127.0.0.1:{root(node)}/{call[0]}", request);
            var body = await response.Content.ReadAsStringAsync();
            Assert.True(response.IsSuccessStatusCode, $"{call[0]}: {body}");
            return Found(body, "\"(\\w+)\":");
        }
    }

    private static string[] Found(string text, string pattern) =>
        [.. Regex.Matches(text, pattern).Select(match => match.Groups[1].Value).Distinct()];
}
