using System.Net.Http.Json;
using Akka.Actor;
using Akka.Configuration;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Host.Original;
using RecoverKV.Specs.Monitoring;

namespace RecoverKV.Specs.EndToEnd;

/// <summary>Each API of a cluster of processes with the default settings.</summary>
[Collection(nameof(DefaultCluster))]
[Trait(Tier.Name, Tier.Slow)]
public sealed class ClientApisSpec(DefaultCluster cluster)
{
    private readonly RecoverKvClient _client = cluster.Client;

    [LinuxFact]
    public async Task The_native_client_has_keys_transactions_watches_leases_and_locks()
    {
        var first = await _client.PutAsync("native/a", "1");
        await using (var held = await _client.LockAsync("native-lock"))
        {
            await Assert.ThrowsAsync<TakenException>(
                () => _client.LockAsync("native-lock", new() { Wait = TimeSpan.Zero }));
            await _client.Transaction().If(held.IsOwner).Then(Operation.Put("native/a", "2")).CommitAsync();
        }

        await _client.PutAsync("native/b", "3", new PutOptions { TimeToLive = TimeSpan.FromSeconds(2) });

        var events = await _client.WatchAsync(KeyRange.Prefix("native/"), new() { FromRevision = first.Revision })
            .Take(4).Select(e => $"{e.Kind} {e.Key} {e.Text}").ToListAsync().AsTask().WaitAsync(Poll.Limit);
        Assert.Equal(["Put native/a 1", "Put native/a 2", "Put native/b 3", "Delete native/b "], events);
        Assert.Equal("2", Assert.Single((await _client.RangeAsync(KeyRange.Prefix("native/"))).Items).Text);
    }

    [LinuxFact]
    public async Task The_command_line_has_keys_transactions_watches_leases_and_locks()
    {
        var revision = (await _client.PutAsync("before-cli", "")).Revision;

        var output = await cluster.Machine.RunAsync($"""
            lease=$(recoverkv lease grant 600)
            recoverkv put cli/a 1 --lease $lease
            printf 'value("cli/a") = "1"\n\nput cli/b two\n\n\n' | recoverkv txn
            recoverkv lease revoke $lease
            recoverkv lock cli-lock -- {TestedProgram.InShell} get cli/b
            recoverkv watch cli/ --revision {revision} --limit 3
            """);

        Assert.Matches(@"\ntwo\n\d+\sput\scli/a\s1\n\d+\sput\scli/b\stwo\n\d+\sdelete\scli/a\s+$", output);
    }

    [ProgramFact("etcdctl", "apt-get install etcd-client")]
    public async Task Etcdctl_works_at_each_endpoint_and_at_all_together()
    {
        var urls = cluster.Urls("etcd");
        foreach (var (i, endpoints) in urls.Append(string.Join(',', urls)).Index())
        {
            var output = await cluster.Machine.RunAsync($"""
                export ETCDCTL_ENDPOINTS={endpoints}
                lease=$(etcdctl lease grant 600 | cut -d' ' -f2)
                etcdctl put etcd/a {i} --lease $lease
                printf 'value("etcd/a") = "{i}"\n\nput etcd/b {i}\n\n\n' | etcdctl txn
                etcdctl lease revoke $lease
                etcdctl lock etcd-lock echo held
                etcdctl get etcd/ --prefix
                """);

            Assert.Matches($"^OK\nSUCCESS\n\nOK\nlease .* revoked\nheld\netcd/b\n{i}\n$", output);
        }
    }

    [LinuxFact]
    public async Task The_JSON_gateway_writes_reads_and_watches_at_each_node()
    {
        foreach (var url in cluster.Urls("etcd"))
        {
            using var etcd = new EtcdClient(new Uri(url).Port);
            var (key, value) = ("json"u8.ToArray(), EtcdClient.B(url).ToBase64());
            using var request = new HttpRequestMessage(HttpMethod.Post, "/v3/watch");
            request.Content = JsonContent.Create(new { create_request = new { key } });
            using var watch = await etcd.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
            using var events = new StreamReader(await watch.Content.ReadAsStreamAsync());
            Assert.Contains("created", await events.ReadLineAsync().WaitAsync(Poll.Limit));

            await PostAsync($"{url}/v3/kv/put", new { key, value });

            Assert.Contains(value, await PostAsync($"{url}/v3/kv/range", new { key }));
            Assert.Contains(value, await events.ReadLineAsync().WaitAsync(Poll.Limit));
        }
    }

    [LinuxFact]
    public async Task The_actor_API_writes_and_reads_at_each_node()
    {
        using var system = ActorSystem.Create(
            "application",
            ConfigurationFactory.ParseString("akka.loglevel = OFF").WithFallback(RecoverKvStore.RemoteConfig));
        foreach (var path in cluster.Urls("actors"))
        {
            var store = system.ActorSelection(path);

            await store.Ask<Written>(new Put("actor", path), Poll.Limit);

            Assert.Equal(path, (await store.Ask<ValueRead>(new Get("actor"), Poll.Limit)).Text);
        }

        await system.Terminate();
    }

    [LinuxFact]
    public async Task A_client_of_the_original_writes_and_reads()
    {
        using var original = new OriginalClient(cluster.GrpcPort);
        await _client.PutAsync("original", "old");
        // It is refused while one of the servers catches up.
        await Poll.UntilAsync(
            () => original.InitAsync("localhost:50051", "localhost:50052", "localhost:50053"), Answer.Ok(0).Equals);

        Assert.Equal(Answer.Ok(0, "old"), await original.SetAsync("original", "new"));
        Assert.Equal(Answer.Ok(0, "new"), await original.GetAsync("original"));
    }

    [LinuxFact]
    public async Task Each_node_serves_the_console_metrics_and_probes()
    {
        await _client.PutAsync("console/shown", "v");
        foreach (var (i, url) in cluster.Urls("http").Index())
        {
            using var http = new HttpPort(new Uri(url).Port);
            await http.UntilReadyAsync();

            Assert.Equal(System.Net.HttpStatusCode.OK, (await http.GetAsync("/livez")).Status);
            Assert.Equal(1, (await http.ScrapeAsync())["node_info", $"node{i + 1}"]);
            Assert.Contains("<title>", (await http.GetAsync("/")).Body);
            Assert.Contains("shown", await PostAsync($"{url}/console/api/keys", new { prefix = "console/" }));
        }
    }

    private static async Task<string> PostAsync(string url, object request)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var response = await http.PostAsJsonAsync(url, request);
        var body = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, $"{response.StatusCode}: {body}");
        return body;
    }
}
