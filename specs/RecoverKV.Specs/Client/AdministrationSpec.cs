using System.Collections.Concurrent;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands;
using RecoverKV.Server;

namespace RecoverKV.Specs.Client;

public sealed class AdministrationSpec
{
    [Fact]
    public async Task Status_has_every_node_and_the_silent_ones_are_dead()
    {
        await using var cluster = new FakeCluster(2);
        await using var client = await cluster.ConnectAsync();
        cluster.Nodes[1].Stop();

        var status = await client.GetStatusAsync();

        Assert.Equal([("n1", NodeMode.Alive), ("n2", NodeMode.Dead)], status.Nodes.Select(n => (n.Node, n.Mode)));
        Assert.Equal(cluster.Nodes[1].Port, status.Nodes[1].Port);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_refusal_comes_with_the_nodes_words(bool clean)
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();

        var e = await Assert.ThrowsAsync<NotDoneException>(() => client.StopNodeAsync("n1", clean));

        Assert.Contains("recoverkv.chaos is off.", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_that_ends_at_once_is_not_waited_for()
    {
        await using var cluster = new FakeCluster(2);
        await using var client = await cluster.ConnectAsync();
        var stopped = false;
        cluster.Intercept = (node, message, _) =>
        {
            stopped |= message is StopNode { Clean: false };
            return stopped && node.Id == "n2";
        };

        await client.StopNodeAsync("n2", clean: false);

        Assert.Single(cluster.Log, l => l.Message is StopNode);
    }

    [Fact]
    public async Task A_node_that_runs_anew_has_ended()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        var stopped = false;
        cluster.Intercept = (node, message, reply) =>
        {
            if (message is StopNode) return stopped = true;
            if (!stopped || message is not NodeStatusRequest request) return false;
            reply(new NodeStatus(
                request.Id, node.Id, "127.0.0.1", node.Port, 2, NodeMode.Zombie, 1, false, null, 0, 0, 0, 0));
            return true;
        };

        await client.StopNodeAsync("n1", clean: false);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_checkpoint_that_takes_long_is_waited_for_and_asked_for_again_only_if_the_connection_broke(
        bool breaks)
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        var asked = new ConcurrentStack<Action>();
        cluster.Intercept = (_, message, reply) =>
        {
            if (message is CheckpointNode order) asked.Push(() => reply(new AdminReply(order.Id, true, "written")));
            return message is CheckpointNode;
        };

        var checkpoint = client.CheckpointAsync("n1");
        await Poll.UntilAsync(() => !asked.IsEmpty);
        if (breaks) cluster.Nodes[0].Disconnect();
        await Poll.UntilAsync(() => asked.Count >= (breaks ? 2 : 1));
        // Without such questions a connection that waits for an answer is taken for cut.
        await Poll.UntilAsync(() => cluster.Log.Count(l => l.Message is NodeStatusRequest) > 2);

        Assert.Equal(breaks ? 2 : 1, asked.Count);
        asked.First()();
        Assert.Equal("written", await checkpoint);
    }

    [Fact]
    public async Task A_checkpoint_that_a_stopping_replica_never_saw_is_asked_for_again()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        var asked = 0;
        cluster.Intercept = (node, message, reply) =>
        {
            if (message is CheckpointNode order && ++asked > 1) reply(new AdminReply(order.Id, true, "written"));
            if (message is not NodeStatusRequest request || asked == 0) return false;
            reply(StatusOf(node, request, epoch: 0));
            return true;
        };

        var checkpoint = client.CheckpointAsync("n1");

        await Poll.UntilAsync(() => checkpoint.IsCompleted, TimeSpan.FromSeconds(20));
        Assert.Equal("written", await checkpoint);
    }

    [Fact]
    public async Task A_state_is_read_although_nobody_leads_at_first_and_a_question_for_a_part_is_lost()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync(deadlineSeconds: 6);
        var (statuses, parts) = (0, 0);
        var chunk = StateCodec.Encode(new StateChunk(new StatePart(), null, new KeyValueState().Totals));
        cluster.Intercept = (node, message, reply) =>
        {
            if (message is CheckpointNode order) reply(new AdminReply(order.Id, true));
            if (message is MembershipRequest list) reply(Listing(list, cluster.View()));
            if (message is BackupRequest part && ++parts > 1) reply(new BackupPart(part.Id, 5, chunk));
            if (message is not NodeStatusRequest request || ++statuses > 1) return false;
            reply(StatusOf(node, request, epoch: 1));
            return true;
        };

        var read = new List<long>();
        await foreach (var (part, _) in StateParts.PartsAsync(client, null, ReadConsistency.Linearizable, default))
            read.Add(part.At);

        Assert.Equal((5, 2), (Assert.Single(read), parts));
    }

    [Fact]
    public async Task The_next_part_is_requested_while_the_caller_holds_one_and_a_slow_link_gets_small_parts()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        var asked = new ConcurrentQueue<int>();
        var next = new StateCursor(StateKind.Keys, "k"u8.ToArray());
        var chunk = StateCodec.Encode(new StateChunk(new StatePart(), next, new KeyValueState().Totals));
        cluster.Intercept = (_, message, reply) =>
        {
            if (message is CheckpointNode order) reply(new AdminReply(order.Id, true));
            if (message is MembershipRequest list) reply(Listing(list, cluster.View()));
            if (message is not BackupRequest part) return false;
            asked.Enqueue(part.MaxBytes);
            Task.Delay(200).ContinueWith(_ => reply(new BackupPart(part.Id, 5, chunk)), TaskScheduler.Default);
            return true;
        };

        await using var parts =
            StateParts.PartsAsync(client, null, ReadConsistency.Linearizable, default).GetAsyncEnumerator();
        for (var held = 1; held <= 3; held++)
        {
            Assert.True(await parts.MoveNextAsync());
            await Poll.UntilAsync(() => Task.FromResult(asked.Count), count => count > held);
        }

        Assert.All(asked, bytes => Assert.Equal(BackupRequest.SmallPart, bytes));
    }

    [Fact]
    public async Task No_state_is_taken_on_the_word_of_a_sequencer_that_has_been_replaced()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        cluster.Intercept = (_, message, reply) =>
        {
            if (message is MembershipRequest list) reply(Listing(list, cluster.View() with { Epoch = 99 }));
            return false;
        };

        var refusal = await Assert.ThrowsAsync<NotDoneException>(
            async () => await StateParts.ItemsAsync(client, default).ToListAsync());

        Assert.Contains("no sequencer", refusal.Message);
    }

    private static MembershipReply Listing(MembershipRequest request, ClusterView view) =>
        new(request.Id, MembershipStatus.Done, null, view);

    private static NodeStatus StatusOf(FakeNode node, NodeStatusRequest request, long epoch) =>
        new(request.Id, node.Id, "127.0.0.1", node.Port, 1, NodeMode.Zombie, epoch, false, null, 0, 0, 0, 0);

    [Fact]
    public async Task Partitions_are_set_and_lifted()
    {
        await using var cluster = new FakeCluster(2);
        await using var client = await cluster.ConnectAsync();
        await client.PartitionAsync("n1", ["n2"], healingOnly: true);
        await client.PartitionAsync("n1", []);
        await client.PartitionAsync("n1", null);

        var orders = cluster.Log.Select(l => l.Message).OfType<PartitionNode>().ToList();
        Assert.Equal(
            [(true, 1, true), (true, 0, false), (false, 0, false)],
            orders.Select(o => (o.Cut, o.Reachable.Count, o.HealingOnly)));
    }

    [Fact]
    public async Task A_node_of_another_version_that_does_not_know_a_request_says_so()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        cluster.Intercept = (_, message, reply) =>
        {
            if (message is not PartitionNode) return false;
            reply(new Unsupported("AP"));
            return true;
        };

        var e = await Assert.ThrowsAsync<NotDoneException>(() => client.PartitionAsync("n1", null));

        Assert.Contains("does not support this request", e.Message, StringComparison.Ordinal);
    }
}
