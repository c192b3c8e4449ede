using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Server.ActorApi;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Specs.ActorApi;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Host.Original;

namespace RecoverKV.Specs.Monitoring;

/// <summary>A request counts once in the whole cluster, under its own front. Except for native clients, which find the
/// sequencer themselves, the specs call a follower, so that it passes the writes on.</summary>
[Collection(nameof(MonitoredCluster))]
public sealed class RequestMetricsSpec(MonitoredCluster cluster) : ActorApiKit
{
    private const string Secret = "a-secret-key";

    [Fact]
    public async Task Native_requests_count_once()
    {
        var (sequencer, _) = await cluster.RolesAsync();
        await using (var client = await cluster.ConnectAsync())
        {
            // The first write also opens the client's session.
            await client.PutAsync(Secret, "v");
            var before = await cluster.ScrapeAsync();

            await Task.WhenAll(Enumerable.Range(0, 100).Select(i => client.PutAsync($"{Secret}/{i}", "v")));
            await Task.WhenAll(Enumerable.Range(0, 50).Select(i => client.GetAsync($"{Secret}/{i}")));
            await client.PutIfAbsentAsync(Secret, "its condition is false");
            await foreach (var item in client.ScanAsync(KeyRange.Only(Secret))) Assert.Equal("v", item.Text);
            await client.CheckpointAsync("a");

            var after = await ExpectAsync(
                before, null, "native admin ok 1", "native read ok 50", "native scan ok 1", "native write ok 101");
            Assert.Equal(101, Increase("batch_requests_sum"));
            Assert.InRange(Increase("request_duration_seconds_count", "native", "write"), 2, 101);
            Assert.InRange(Increase("journal_sync_duration_seconds_count"), 2, double.MaxValue);
            Assert.Equal(1, after[sequencer]["connections", "native"]);

            double Increase(params string[] series) =>
                after[sequencer][series[0], series[1..]]!.Value - before[sequencer][series[0], series[1..]]!.Value;
        }

        await NoConnectionsAsync("native");
    }

    [Fact]
    public async Task Requests_of_etcds_API_count_once()
    {
        var (_, follower) = await cluster.RolesAsync();
        var before = await cluster.ScrapeAsync();
        using (var client = new EtcdClient(cluster.EtcdPorts[follower]))
        {
            var key = EtcdClient.B(Secret);
            await client.PutAsync(Secret);
            await client.TxnAsync(EtcdClient.PutOp(Secret, "v"));
            await client.RangeAsync(new RangeRequest { Key = key });
            await Assert.ThrowsAsync<RpcException>(
                () => client.RangeAsync(new RangeRequest { Key = key, Revision = long.MaxValue }));
            await client.StatusAsync();
            using var watch = client.Stream<WatchResponse>("etcdserverpb.Watch/Watch");
            await watch.AskAsync(new WatchRequest { CreateRequest = new() { Key = key } });

            var after = await ExpectAsync(
                before, follower,
                "etcd admin ok 1", "etcd read ok 1", "etcd read rejected 1", "etcd watch ok 1", "etcd write ok 2");
            Assert.Equal(1, after[follower]["connections", "etcd"]);
            await cluster.Http[follower].ScrapeUntilAsync(scrape => scrape["watches"] == 1);
        }

        await NoConnectionsAsync("etcd");
        await cluster.Http[follower].ScrapeUntilAsync(scrape => scrape["watches"] == 0);
    }

    [Fact]
    public async Task Requests_of_the_actor_API_count_once()
    {
        var (_, follower) = await cluster.RolesAsync();
        var before = await cluster.ScrapeAsync();
        var store = Sys.ActorSelection(ActorEndpoint.StorePathOf(false, "127.0.0.1", cluster.ActorPorts[follower]));

        await AskAsync<Written>(store, new Put(Secret, "v"));
        await AskAsync<ValueRead>(store, new Get(Secret));
        await AskAsync<RangePage>(store, new GetRange(KeyRange.Only(Secret)));
        await AskAsync<NotApplied>(store, new Put(new string('k', 100_000), "v"));

        var after = await ExpectAsync(
            before, follower, "actor read ok 1", "actor scan ok 1", "actor write ok 1", "actor write rejected 1");
        Assert.Equal(1, after[follower]["connections", "actor"]);
        await Sys.Terminate();
        await NoConnectionsAsync("actor");
    }

    [Fact]
    public async Task Requests_of_the_original_API_count_once()
    {
        var (_, follower) = await cluster.RolesAsync();
        var before = await cluster.ScrapeAsync();
        using (var client = new OriginalClient(cluster.GrpcPorts[follower]))
        {
            await client.GetAsync("before the client is known");
            Assert.Equal(Answer.Ok(0), await client.InitAsync(cluster.AddressOf(follower)));
            await client.SetAsync(Secret, "v");
            await client.GetAsync(Secret);

            var after = await ExpectAsync(
                before, follower,
                "original admin ok 1", "original read ok 1", "original read rejected 1", "original write ok 1");
            Assert.Equal(1, after[follower]["connections", "original"]);
        }

        await NoConnectionsAsync("original");
    }

    // Compares all counts that have risen, except for redirects, and checks that no metric shows the key.
    private async Task<Scrape[]> ExpectAsync(Scrape[] before, int? onlyNode, params string[] expected)
    {
        var after = await cluster.ScrapeAsync();
        var risen = (
            from node in Enumerable.Range(0, after.Length)
            from series in after[node].Series("requests_total")
            let increase = series.Value - before[node].Series("requests_total").GetValueOrDefault(series.Key)
            where increase != 0 && !series.Key.EndsWith("redirected", StringComparison.Ordinal)
            select (Node: node, series.Key, Increase: increase)).ToList();
        Assert.Equal(
            expected,
            risen.GroupBy(r => r.Key).Select(g => $"{g.Key} {g.Sum(r => r.Increase)}").Order(StringComparer.Ordinal));
        if (onlyNode is not null) Assert.All(risen, r => Assert.Equal(onlyNode, r.Node));
        Assert.All(after, scrape => Assert.DoesNotContain(Secret, scrape.Text, StringComparison.Ordinal));
        return after;
    }

    // The fronts' own connections to the sequencer stay open, and must not count as native ones.
    private Task<Scrape[]> NoConnectionsAsync(string front) => Task.WhenAll(cluster.Http.Select(http =>
        http.ScrapeUntilAsync(scrape => scrape["connections", front] == 0 && scrape["connections", "native"] == 0)));
}
