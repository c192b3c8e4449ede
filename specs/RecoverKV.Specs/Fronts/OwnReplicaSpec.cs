using System.Net.Http.Json;
using Akka.Actor;
using RecoverKV.Actors.Replica;
using RecoverKV.Client.Akka;
using RecoverKV.Server.Testing;
using RecoverKV.Specs.ActorApi;

namespace RecoverKV.Specs.Fronts;

/// <summary>The actor API and the console while the replica of their node does not serve.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class OwnReplicaSpec : ActorApiKit
{
    private const string Fronts = "recoverkv { actors.enabled = on, http { enabled = on, console = read-only } }";

    [Fact]
    public async Task Watches_end_at_a_node_that_has_lost_its_cluster()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(3, Fronts);
        var sequencer = await cluster.WaitUntilReadyAsync();
        var node = cluster.Nodes.First(other => other != sequencer);
        Sys.ActorSelection(node.Server.ActorPath).Tell(new Watch("k"), TestActor);
        await ExpectMsgAsync<WatchStarted>(Poll.Limit);
        using var http = new HttpClient();
        using var request = new HttpRequestMessage(HttpMethod.Post, $"{node.Server.HttpUrl}/console/api/watch");
        request.Content = JsonContent.Create(new { prefix = "k" });
        using var page = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);

        await Task.WhenAll(cluster.Nodes.Where(other => other != node).Select(other => other.KillAsync()));

        const string reason = "lost contact with its cluster";
        Assert.Contains(reason, (await ExpectMsgAsync<NotApplied>(Poll.Limit)).Message, StringComparison.Ordinal);
        Assert.Contains(reason, await page.Content.ReadAsStringAsync().WaitAsync(Poll.Limit), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Writes_that_wait_for_a_restarting_replica_keep_their_order()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(1, Fronts);
        var server = cluster.Nodes[0].Server;
        var store = Sys.ActorSelection(server.ActorPath);
        await AskAsync<Written>(store, new Put("k", "v"));
        var replica = await server.Store.Current!.System.ActorSelection($"{ReplicaActor.Path}/replica")
            .ResolveOne(Poll.Limit);
        await replica.GracefulStop(Poll.Limit);

        for (var i = 0; i < 200; i++, await Task.Delay(3)) store.Tell(new Put("k", $"{i}"), TestActor);

        var uids = ReceiveN(200, Poll.Limit).Select(reply => Assert.IsType<Written>(reply).Uid).ToList();
        Assert.Equal(uids.Order(), uids);
    }
}
