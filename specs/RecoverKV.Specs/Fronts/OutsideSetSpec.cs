using System.Net;
using System.Text.Json.Nodes;
using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Server.ActorApi;
using RecoverKV.Specs.ActorApi;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Host.Original;
using RecoverKV.Specs.Monitoring;
using Api = RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Specs.Fronts;

/// <summary>The node "distant" is 400 ms away from the members a and b, as a member or as an observer. It serves from
/// outside the in-sync set.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class OutsideSetSpec : ActorApiKit, IAsyncLifetime
{
    private const string Distant = "distant";
    private static readonly string[] Names = ["a", "b", Distant];

    private readonly TemporaryFolder _folder = new();
    private readonly DistantLinks _links = new(Distant);
    private readonly List<MonitoredNode> _nodes = [];
    private readonly int[] _ports = Ports.Take(10);
    private readonly HttpPort _http;
    private RecoverKvClient? _writer;

    public OutsideSetSpec() => _http = new HttpPort(_ports[6]);

    private int EtcdPort => _ports[7];

    private int ActorPort => _ports[8];

    private int GrpcPort => _ports[9];

    /// <summary>A client without a zone.</summary>
    private RecoverKvClient Writer => _writer!;

    [Theory]
    [InlineData("slow", "member", @"(?s).*: serving outside the in-sync set, because it would delay writes")]
    [InlineData("observer", "learner", ".* observer")]
    public async Task It_serves_on_every_front_until_it_is_cut_off(string reason, string standing, string remark)
    {
        await StartAsync(reason);

        Assert.Equal(HttpStatusCode.OK, (await _http.GetAsync("/readyz")).Status);
        var (code, json, _) = await RunAsync($"status {Distant} --json");
        var node = JsonNode.Parse(json)!["nodes"]![0]!;
        Assert.Equal(
            $"0 ZOMBIE {standing} true {reason} ",
            $"{code} {node["mode"]} {node["standing"]} {node["isServing"]} {node["outsideReason"]} {node["reason"]}");
        Assert.Matches($"\n{Distant} .* SERVING {remark}\n", (await RunAsync("status")).Output);
        await AssertServesNativeClientsAsync();
        await AssertServesEtcdClientsAsync(isLearner: standing == "learner");
        await AssertServesActorsAsync();
        await AssertServesOriginalClientsAsync();

        await using var zoned = await ConnectAsync("far");
        using var etcd = new EtcdClient(EtcdPort);
        _links.IsCut = true;
        await _http.ScrapeUntilAsync(scrape => scrape["serving"] == 0);
        await Writer.PutAsync("cut", "v");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await _http.GetAsync("/readyz")).Status);
        Assert.Equal(1, (await RunAsync($"status {Distant}")).Code);
        await Assert.ThrowsAsync<RpcException>(() => etcd.RangeAsync(new() { Key = EtcdClient.B("cut") }));
        Assert.Equal("v", (await zoned.GetAsync("cut")).Text);

        _links.IsCut = false;
        await _http.UntilReadyAsync();
        await etcd.WaitUntilReadyAsync();
        Assert.Single((await etcd.RangeAsync(new() { Key = EtcdClient.B("cut") })).Kvs);
    }

    [Fact]
    public async Task An_observer_is_listed_as_one_until_it_is_promoted()
    {
        await StartAsync("observer");

        var again = await RunAsync($"member add {Distant} {Address(2)} --observer --wait");
        Assert.EndsWith($" --observer\n{Distant} is serving as an observer.\n", again.Output);
        Assert.Matches($@"\n{Distant} +\S+ +observer +no\n", (await RunAsync("member list")).Output);
        var scrape = await _http.ScrapeAsync();
        Assert.Equal((2, 1, 1), (scrape["members"], scrape["learners"], scrape["observers"]));

        Assert.Equal(0, (await RunAsync($"member promote {Distant} --wait")).Code);
        var members = (await Writer.ListMembersAsync()).Members;
        Assert.Equal(Names, members.Where(m => !m.IsLearner && !m.IsObserver).Select(m => m.Name));
        var refusal = await Assert.ThrowsAsync<MembershipException>(() => Writer.AddObserverAsync(Distant, Address(2)));
        Assert.Equal(MembershipError.InUse, refusal.Reason);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (_writer is not null) await _writer.DisposeAsync();
        foreach (var node in _nodes) await node.DisposeAsync();
        await _links.DisposeAsync();
        _http.Dispose();
        _folder.Dispose();
    }

    private string Address(int node) => $"127.0.0.1:{_ports[node]}";

    private async Task StartAsync(string reason)
    {
        var members = Names[..(reason == "observer" ? 2 : 3)].Select((name, i) => $"\"{name}@{Address(i)}\"").ToList();
        var fronts = $$"""
            zone = far
            http { enabled = on, port = {{_http.Number}} }
            etcd { enabled = on, port = {{EtcdPort}} }
            actors { enabled = on, port = {{ActorPort}} }
            grpc { enabled = on, port = {{GrpcPort}}, servers = ["{{Distant}}@server:1"] }
            """;
        foreach (var (i, name) in Names.Index())
        {
            var role = i < members.Count
                ? $"members = [{string.Join(", ", members)}]"
                : $"address = \"{Address(i)}\", join = [\"{Address(0)}\"], observer = on";
            // With these times, a busy machine causes no election and does not make a or b look slow.
            _nodes.Add(new MonitoredNode(_folder, name, $"""
                {role}
                bind.port = {_ports[3 + i]}
                lease = 3s, silence-limit = 3s, campaign-timeout = 5s, tolerated-delay = 150ms
                {(name == Distant ? fronts : "")}
                """));
            _links.Relay(_ports[i], _ports[3 + i]);
            _nodes[i].Start();
        }

        _writer = await ConnectAsync(zone: null);
        await Poll.UntilAsync(() => Writer.GetStatusAsync(), status => status.Nodes.Count(n => n.IsSettled) == 3);
        _links.DelayMilliseconds = 200;
        await Poll.UntilAsync(
            async () =>
            {
                await Writer.PutAsync("load", "v");
                return await _http.ScrapeAsync();
            },
            scrape => scrape["serving_outside", reason] == 1);
    }

    private Task<RecoverKvClient> ConnectAsync(string? zone) => RecoverKvClient.ConnectAsync(
        [Address(0), Address(1)], new() { Zone = zone, Deadline = Poll.Limit, ConnectTimeout = Poll.Limit });

    private Task<CommandRun> RunAsync(string command) =>
        CommandRun.OfAsync([.. command.Split(' '), "--contact", Address(0)]);

    private async Task<double> NativeReadsAsync() =>
        (await _http.ScrapeAsync())["requests_total", "native", "read", "ok"] ?? 0;

    // Each read follows a write that the distant node cannot have received yet.
    private async Task AssertServesNativeClientsAsync()
    {
        // The members learn the zone by gossip.
        await Poll.UntilAsync(
            () => Writer.ReadViewAsync(default, default), view => view.AllNodes.Any(node => node.Zone == "far"));
        var before = await NativeReadsAsync();
        await Writer.GetAsync("native");
        Assert.Equal(before, await NativeReadsAsync());

        await using var zoned = await ConnectAsync("far");
        await Poll.UntilAsync(
            async () =>
            {
                var uid = (await Writer.PutAsync("native", "v")).Uid;
                Assert.Equal(uid, (await zoned.GetAsync("native")).Uid);
                return await NativeReadsAsync();
            },
            reads => reads >= before + 3);

        var revision = (await zoned.PutAsync("native", "watched")).Revision;
        await using var events = zoned.WatchAsync(KeyRange.Only("native"), new() { FromRevision = revision })
            .GetAsyncEnumerator();
        Assert.True(await events.MoveNextAsync());
        Assert.Equal(("watched", 1), (events.Current.Text, (await _http.ScrapeAsync())["watches"]));
    }

    private async Task AssertServesEtcdClientsAsync(bool isLearner)
    {
        using var etcd = new EtcdClient(EtcdPort);
        var key = EtcdClient.B("etcd");
        var revision = (await Writer.PutAsync("etcd", "v")).Revision;
        Assert.Equal(revision, Assert.Single((await etcd.RangeAsync(new() { Key = key })).Kvs).ModRevision);

        using var watch = etcd.Stream<Api.WatchResponse>("etcdserverpb.Watch/Watch");
        Assert.True((await watch.AskAsync(new Api.WatchRequest { CreateRequest = new() { Key = key } })).Created);
        revision = await etcd.PutAsync("etcd");
        Assert.Equal(revision, Assert.Single((await watch.NextAsync()).Events).Kv.ModRevision);

        using var renewals = etcd.Stream<Api.LeaseKeepAliveResponse>("etcdserverpb.Lease/LeaseKeepAlive");
        var renewal = new Api.LeaseKeepAliveRequest { ID = await etcd.GrantAsync(60) };
        Assert.Equal(60, (await renewals.AskAsync(renewal)).TTL);

        var status = await etcd.StatusAsync();
        Assert.Equal((isLearner, 0), (status.IsLearner, status.Errors.Count));
        var list = await etcd.CallAsync<Api.MemberListResponse>(
            "etcdserverpb.Cluster/MemberList", new Api.MemberListRequest());
        Assert.Equal(isLearner, list.Members.Single(member => member.Name == Distant).IsLearner);
    }

    private async Task AssertServesActorsAsync()
    {
        var store = Sys.ActorSelection(ActorEndpoint.StorePathOf(false, "127.0.0.1", ActorPort));
        await Writer.PutAsync("actors", "v");
        Assert.Equal("v", (await AskAsync<ValueRead>(store, new Get("actors"))).Value?.Text);

        store.Tell(new Watch("actors"), TestActor);
        await ExpectMsgAsync<WatchStarted>();
        await AskAsync<Written>(store, new Put("actors", "watched"));
        Assert.Equal("watched", Assert.Single((await ExpectMsgAsync<WatchEvents>()).Events).Text);

        var lease = await AskAsync<LeaseGranted>(store, new LeaseGrant(TimeSpan.FromMinutes(1)));
        await AskAsync<LeaseRenewed>(store, new LeaseKeepAlive(lease.Lease));
    }

    private async Task AssertServesOriginalClientsAsync()
    {
        using var client = new OriginalClient(GrpcPort);
        Assert.Equal(Answer.Ok(0), await client.InitAsync("server:1"));
        Assert.Equal(Answer.Ok(1, "1"), await client.SetAsync("original", "1"));
        await Writer.PutAsync("original", "2");
        Assert.Equal(Answer.Ok(0, "2"), await client.GetAsync("original"));
    }
}
