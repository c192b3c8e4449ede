using Akka.Actor;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Simulation;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Spaces;

/// <summary>What clients see of restarts. The row <c>rolling</c> of specs/etcd-bench adds etcd's Go client.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class RestartSpec : IDisposable
{
    private const string Ok = "ok";

    private static readonly int Restarts =
        int.Parse(Environment.GetEnvironmentVariable("RECOVERKV_RESTARTS") ?? "3", provider: null);

    private readonly HttpClient _http = new();

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task A_rolling_restart_fails_no_call_and_loses_no_lease_or_event()
    {
        using var certificates = new TestCertificates("node1", "node2", "node3", "node4");
        await using var pool = await TestPool.StartAsync(
            3, 1, node => $"{certificates.Settings(node)}\netcd.tls = off", certificates.Own.ClientOptions("client"));
        using var system = ActorSystem.Create("application", "akka.loglevel = OFF");
        var space = await pool.CreateAsync("a");
        var store = system.ActorOf(RecoverKvStore.Props(space));
        await Poll.UntilAsync(() => PostAsync(pool["node4"].Server.EtcdUrl, "put"), outcome => outcome == Ok);

        var rolling = RollAsync(pool);
        await Task.WhenAll(
            rolling, UseAsync(pool.Admin, rolling), UseAsync(space, rolling),
            RepeatAsync(rolling, async () =>
                Assert.IsType<Written>(await store.Ask<StoreReply>(new Put("actor", "v")))),
            // The spare passes these on to the members.
            RepeatAsync(rolling, async () =>
            {
                var outcome = await PostAsync(pool["node4"].Server.EtcdUrl, "put");
                Assert.True(outcome == Ok, outcome);
            }));
    }

    [Fact]
    public async Task A_node_that_returns_alone_does_not_serve_a_state_older_than_it_has_answered()
    {
        await using var pool = await TestPool.StartAsync(2);
        var url = pool["node1"].Server.EtcdUrl;
        Assert.Equal(Ok, await PostAsync(url, "put"));
        await Task.WhenAll(pool.Nodes.Select(node => node.KillAsync()));

        await pool["node1"].StartAsync();
        Assert.Matches("no leader|timed out", await PostAsync(url, "range", ", \"serializable\": true"));

        await pool["node2"].StartAsync();
        await Poll.UntilAsync(
            () => PostAsync(url, "range", ", \"serializable\": true"), outcome => outcome == Ok);
    }

    [Fact]
    public async Task Placement_refuses_more_replicas_than_a_node_allows()
    {
        await using var pool = await TestPool.StartAsync(1, 0, "max-replicas = 1");
        await pool.CreateAsync("a");
        var refusal = await Assert.ThrowsAsync<SpaceException>(() => pool.CreateAsync("b"));
        Assert.Contains("recoverkv.max-replicas is reached on node1", refusal.Message, StringComparison.Ordinal);
    }

    private static async Task RollAsync(TestPool pool)
    {
        for (var i = 0; i < Restarts; i++)
        {
            var node = $"node{1 + i % 3}";
            await pool.RestartAsync(node);
            await Poll.UntilAsync(
                () => pool[node].Server.StatusAsync(default),
                status => status is not null && Server.Monitoring.Readiness.WhyNotReady(status) is null);
        }
    }

    private static async Task UseAsync(RecoverKvClient client, Task until)
    {
        await using var lease = await client.GrantLeaseAsync(TimeSpan.FromSeconds(10));
        var first = await client.PutAsync("leased", "v", new PutOptions { Lease = lease.Id });
        await using var changes = client
            .WatchAsync(KeyRange.Prefix("n"), new WatchOptions { FromRevision = first.Revision }).GetAsyncEnumerator();
        await RepeatAsync(until, async () =>
        {
            var written = await client.PutAsync("n", "v");
            Assert.True(await changes.MoveNextAsync().AsTask().WaitAsync(Poll.Limit));
            Assert.Equal(written.Revision, changes.Current.Revision);
            Assert.True((await client.GetAsync("leased")).Exists);
        });
        Assert.False(lease.Lost.IsCancellationRequested);
    }

    private static async Task RepeatAsync(Task until, Func<Task> call)
    {
        while (!until.IsCompleted) await call();
    }

    private async Task<string> PostAsync(string? url, string method, string more = "")
    {
        using var request = new StringContent($$"""{"key": "aw=="{{more}} }""");
        using var response = await _http.PostAsync(new Uri($"{url}/v3/kv/{method}"), request);
        return response.IsSuccessStatusCode ? Ok : await response.Content.ReadAsStringAsync();
    }
}
