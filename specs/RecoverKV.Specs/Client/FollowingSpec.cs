using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Client;

/// <summary>A client follows the changes of its cluster's members and limits.</summary>
public sealed class FollowingSpec
{
    private static ClusterView Without(string node, long epoch, string sequencer)
    {
        var view = PipelineHarness.View(epoch, sequencer);
        return view with { Nodes = [.. view.Nodes.Where(n => n.Node != node)] };
    }

    [Fact]
    public void A_read_and_a_watch_at_a_removed_node_go_elsewhere_at_once()
    {
        var h = new PipelineHarness();
        h.Map.Offer(PipelineHarness.View(2, "a", "c"), null);
        var read = h.Get("k");
        h.Watches.Open(KeyRange.All, new WatchOptions());
        Assert.Equal(["c", "c"], h.Sent.Select(s => s.To));
        h.Sent.Clear();

        h.Receive("a", Without("c", 3, "a"));

        Assert.Equal([typeof(ReadBatch), typeof(WatchRequest)], h.Sent.Select(s => s.Message.GetType()));
        Assert.DoesNotContain(h.Sent, s => s.To == "c");
        h.AnswerRead(h.SentReads[0].Read.Id, ReadStatus.Done);
        Assert.True(read.IsCompletedSuccessfully);
    }

    [Fact]
    public void The_contact_points_are_asked_only_while_no_known_node_names_a_sequencer()
    {
        var (h, asked) = (new PipelineHarness(), 0);
        h.Map.AskContacts = () => asked++;
        for (var i = 0; i < 20; i++)
        {
            h.Pass(200);
            h.Receive("b", PipelineHarness.View(1, "a"));
        }

        Assert.Equal(0, asked);
        h.Map.WantView();
        h.Pass(Timing.ContactFallback + Timing.Connect + 200);
        Assert.Equal(2, asked);
    }

    [Fact]
    public async Task Learners_are_in_the_status_and_get_no_calls()
    {
        await using var cluster = new FakeCluster(3) { Members = ["n1", "n2"], Learners = ["n3"] };
        await using var client = await RecoverKvClient.ConnectAsync([cluster.ContactPoints[2]]);

        await client.PutAsync("k", "v");
        for (var i = 0; i < 12; i++) await client.GetAsync("k", (ReadConsistency)(i % 3));
        var pinned = client.ScanAsync(new ScanOptions { Node = "n3", Consistency = ReadConsistency.Stale });

        await Assert.ThrowsAsync<InvalidRequestException>(() => pinned.GetAsyncEnumerator().MoveNextAsync().AsTask());
        Assert.Equal(["n1", "n2", "n3"], (await client.GetStatusAsync()).Nodes.Select(n => n.Node));
        Assert.All(
            cluster.Log.Where(l => l.Node == "n3"),
            l => Assert.True(l.Message is ClusterViewRequest or NodeStatusRequest));
    }

    [Fact]
    public async Task The_connection_to_a_removed_node_is_closed()
    {
        await using var cluster = new FakeCluster(2);
        await using var client = await cluster.ConnectAsync();
        await client.PutAsync("k", "v");

        (cluster.Members, cluster.Sequencer, cluster.Epoch) = (["n2"], "n2", 2);
        await client.PutAsync("k", "w");
        await Poll.UntilAsync(() => cluster.Nodes[0].OpenConnections == 0);

        Assert.Equal("n2", Assert.Single((await client.GetStatusAsync()).Nodes).Node);
        Assert.Equal(0, cluster.Nodes[0].OpenConnections);
    }

    [Fact]
    public async Task When_all_known_nodes_are_gone_a_contact_point_names_the_new_ones()
    {
        // n3 stands for a DNS name or a load balancer.
        await using var cluster = new FakeCluster(3) { Members = ["n1"] };
        await using var client = await RecoverKvClient.ConnectAsync([cluster.ContactPoints[2]]);
        await client.PutAsync("k", "v");

        cluster.Nodes[0].Stop();
        (cluster.Members, cluster.Sequencer, cluster.Epoch) = (["n2"], "n2", 2);

        Assert.True((await client.PutAsync("k", "w")).Applied);
    }

    [Fact]
    public async Task A_waiting_node_is_named_as_the_cause_and_does_not_hide_the_cluster()
    {
        await using var waiting = new FakeCluster { Epoch = 0, Sequencer = null };
        await using var cluster = new FakeCluster(2) { Store = Guid.NewGuid() };
        await using var alone = await waiting.ConnectAsync(deadlineSeconds: 0.3);
        await using var both = await RecoverKvClient.ConnectAsync([.. waiting.ContactPoints, cluster.ContactPoints[0]]);

        var failure = await Assert.ThrowsAsync<NotDoneException>(() => alone.PutAsync("k", "v"));

        Assert.EndsWith("Node n1 has not joined a cluster yet.", failure.Message);
        Assert.True((await both.PutAsync("k", "v")).Applied);
    }

    [Fact]
    public async Task Raised_limits_are_learned()
    {
        await using var cluster = new FakeCluster { MaxValueBytes = 10 };
        await using var client = await cluster.ConnectAsync();
        await Assert.ThrowsAsync<InvalidRequestException>(() => client.PutAsync("k", new byte[20]));

        (cluster.MaxValueBytes, cluster.Epoch) = (20, 2);
        await Poll.UntilAsync(() => client.MaxKeyAndValueBytes == 1024 + 20);

        Assert.True((await client.PutAsync("k", new byte[20])).Applied);
    }
}
