using System.Globalization;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Grpc.Core;
using RecoverKV.Actors.Network;
using RecoverKV.Client;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Host.Original;
using static RecoverKV.Specs.Etcd.EtcdClient;

namespace RecoverKV.Specs.Etcd;

/// <summary>etcd's Cluster service, on nodes in this process.</summary>
public sealed class EtcdMembersSpec
{
    // On an overloaded machine, the default tolerated delay would move the sequencer.
    private const string Shared = "secret = \"by which these nodes know each other\", tolerated-delay = 1s";
    private const string Cluster = "etcdserverpb.Cluster";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private static Task<EtcdNode> JoinAsync(string name, int port, EtcdNode contact) => EtcdNode.StartAsync(
        $$"""
        {{Shared}}, node = {{name}}, members = [], address = "127.0.0.1:{{port}}", join = ["{{contact.Address}}"]
        grpc { enabled = on, port = {{port + 2}} }
        """,
        port: port);

    private static async Task<string> ErrorAsync(EtcdNode node, string method, IMessage request) =>
        (await Assert.ThrowsAsync<RpcException>(
            () => node.Client.CallAsync<MemberListResponse>($"{Cluster}/{method}", request))).Status.Detail;

    private static async Task AwaitRemovalAsync(EtcdNode node)
    {
        var removed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var registration = node.Own.Removed.Register(removed.SetResult);
        await removed.Task.WaitAsync(Timeout);
    }

    [Fact]
    public async Task Refusals_have_the_texts_of_etcd()
    {
        await using var node = await EtcdNode.StartAsync(Shared);
        var add = new MemberAddRequest { PeerURLs = { $"http://127.0.0.1:{RunningUp.FreePorts()}" } };
        var added = await node.Client.CallAsync<MemberAddResponse>($"{Cluster}/MemberAdd", add);
        using var list = await node.Client.Http.PostAsync(
            new Uri("/v3/cluster/member/list", UriKind.Relative), new StringContent("""{"linearizable":true}"""));

        Assert.Equal(("", true, 2), (added.Member.Name, added.Member.IsLearner, added.Members.Count));
        Assert.Contains($"\"ID\":\"{added.Member.ID}\"", (await list.Content.ReadAsStringAsync()).Replace(" ", ""));
        Assert.Equal("etcdserver: Peer URLs already exists", await ErrorAsync(node, "MemberAdd", add));
        Assert.Equal(
            "etcdserver: given member URLs are invalid",
            await ErrorAsync(node, "MemberAdd", new MemberAddRequest { PeerURLs = { "nonsense" } }));
        Assert.Equal(
            "etcdserver: can only promote a learner member which is in sync with leader",
            await ErrorAsync(node, "MemberPromote", new MemberPromoteRequest { ID = added.Member.ID }));
        Assert.Equal(
            "etcdserver: member not found", await ErrorAsync(node, "MemberRemove", new MemberRemoveRequest { ID = 1 }));
        Assert.Equal(
            "etcdserver: re-configuration failed due to not enough started members",
            await ErrorAsync(node, "MemberRemove", new MemberRemoveRequest { ID = Backend.MemberId("a") }));
    }

    [Fact]
    public async Task A_joined_node_has_the_raised_limits_and_outlives_the_first_one()
    {
        await using var first = await EtcdNode.StartAsync($"{Shared}, limits.value = 1KiB");
        await using var admin = await RecoverKvClient.ConnectAsync(
            first.Address, new() { Deadline = Timeout, ConnectTimeout = Timeout });
        var large = new string('v', 1900 * 1024);
        await Assert.ThrowsAsync<RpcException>(() => first.Client.PutAsync("k", large));
        await admin.RaiseLimitsAsync(maxValueBytes: large.Length);
        var port = RunningUp.FreePorts();
        await using var second = await JoinAsync("b", port, first);
        await first.Client.PutAsync("k", large);
        using var watch = first.Client.Stream<WatchResponse>("etcdserverpb.Watch/Watch");
        await watch.AskAsync(new WatchRequest { CreateRequest = new() { Key = B("other") } });

        await admin.RemoveMemberAsync("a");

        // The node also closes the connection with HTTP/2's NO_ERROR, which .NET's client may report instead.
        var end = (await Assert.ThrowsAsync<RpcException>(watch.NextAsync)).Status;
        Assert.True(
            end.StatusCode == StatusCode.Unavailable || end.DebugException is HttpProtocolException { ErrorCode: 0 },
            $"{end}");
        await Assert.ThrowsAsync<RpcException>(() => first.Client.RangeAsync(new() { Key = B("k") }));
        await second.Client.PutAsync("k", large);
        Assert.Equal(2, (await second.Client.RangeAsync(new() { Key = B("k"), KeysOnly = true })).Kvs[0].Version);
        using var original = new OriginalClient(port + 2);
        Assert.Equal(Answer.Ok(0), await original.InitAsync(second.Address));
        Assert.Equal(Answer.Ok(1, large), await original.SetAsync("new", large));
    }

    [Fact]
    public async Task A_learner_serves_only_its_status_serializable_reads_and_snapshots()
    {
        await using var node = await EtcdNode.StartAsync();
        await node.Client.PutAsync("k");
        // A real learner would be promoted at once, so the port is only told that its node is one.
        var feed = ListenerContext.Of(node.Run.System)!.Membership;
        feed.Publish(feed.View! with { Nodes = [], Learners = feed.View.Nodes });

        Assert.True((await node.Client.StatusAsync()).IsLearner);
        Assert.Single((await node.Client.RangeAsync(new() { Key = B("k"), Serializable = true })).Kvs);
        foreach (var call in new Task[] { node.Client.PutAsync("k"), node.Client.RangeAsync(new() { Key = B("k") }) })
        {
            var refusal = await Assert.ThrowsAsync<RpcException>(() => call);
            Assert.Equal("etcdserver: rpc not supported for learner", refusal.Status.Detail);
        }

        (string, StatusCode)[] codes = [("3.5", StatusCode.Unavailable), ("3.6", StatusCode.FailedPrecondition)];
        foreach (var (version, code) in codes)
        {
            var client = node.Client.With(version, "client-api-version");
            Assert.Equal(code, (await Assert.ThrowsAsync<RpcException>(() => client.PutAsync("k"))).StatusCode);
        }

        using var snapshot =
            await node.Client.Http.PostAsync(new Uri("/v3/maintenance/snapshot", UriKind.Relative), null);
        Assert.Contains("\"blob\"", await snapshot.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [ProgramFact("etcdctl", "apt-get install etcd-client")]
    [Trait(Tier.Name, Tier.Slow)]
    public async Task Etcdctl_adds_promotes_updates_and_removes_members()
    {
        await using var a = await EtcdNode.StartAsync(Shared);
        var port = RunningUp.FreePorts();
        var mistyped = port + 3;
        Task<string> RunAsync(string command) => EtcdctlSpec.RunAsync(a.Url, command);
        static string IdIn(string output) => Regex.Match(output, "Member +([0-9a-f]+) added").Groups[1].Value;

        var id = IdIn(await RunAsync($"etcdctl member add b --learner --peer-urls http://127.0.0.1:{mistyped}"));
        Assert.Contains("in sync with leader", await RunAsync($"! etcdctl member promote {id}"));
        await RunAsync($"etcdctl member update {id} --peer-urls http://127.0.0.1:{port}");
        Assert.Contains($"{id}, unstarted, , http://127.0.0.1:{port}, , true\n", await RunAsync("etcdctl member list"));

        await using var b = await JoinAsync("b", port, a);
        Assert.Contains("promoted", await RunAsync($"etcdctl member promote {id}"));
        Assert.Contains(
            $"{id}, started, b, http://{b.Address}, {b.Url}, false\n", await RunAsync("etcdctl member list"));
        Assert.Equal(id, (await b.Client.StatusAsync()).Header.MemberId.ToString("x", CultureInfo.InvariantCulture));

        var never = IdIn(await RunAsync($"etcdctl member add c --peer-urls http://127.0.0.1:{mistyped}"));
        await RunAsync($"etcdctl member remove {never}");
        await RunAsync($"etcdctl move-leader {id}");
        Assert.Matches($"^{a.Url}, .*, false, false, .*\n{b.Url}, {id}, .*, true, false, ",
            await RunAsync("etcdctl endpoint status --cluster"));

        Assert.Contains("removed", await RunAsync($"etcdctl member remove {Backend.MemberId("a"):x}"));
        // The new sequencer confirms the removal. Until the old one has heard of it, it accepts calls and fails them.
        await AwaitRemovalAsync(a);
        await EtcdctlSpec.RunAsync($"{a.Url},{b.Url}", "for i in 1 2 3 4; do etcdctl put k $i; done");
    }
}
