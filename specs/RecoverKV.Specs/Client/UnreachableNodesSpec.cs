using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Storage;

namespace RecoverKV.Specs.Client;

/// <summary>A client that reaches a contact point, but not the nodes at their configured addresses.</summary>
public sealed class UnreachableNodesSpec
{
    [Fact]
    public async Task The_node_that_responded_is_not_dead_although_its_name_does_not_resolve()
    {
        await using var cluster = Advertising(n => (n.Id + ".invalid", n.Port));
        await using var client = await ConnectAsync(cluster);

        var nodes = (await client.GetStatusAsync()).Nodes;

        Assert.Equal([NodeMode.Alive, NodeMode.Dead], nodes.Select(n => n.Mode));
        Assert.StartsWith(
            $"responds at {cluster.ContactPoints[0]}, but its configured address is unreachable from this client: "
            + "cannot resolve n1.invalid (", nodes[0].Reason, StringComparison.Ordinal);
        Assert.StartsWith(
            "unreachable from this client: cannot resolve n2.invalid (", nodes[1].Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Every_kind_of_call_names_the_address_that_fails(bool resolves)
    {
        var closed = Ports.Next();
        var host = resolves ? "127.0.0.1" : "n.invalid";
        await using var cluster = Advertising(_ => (host, closed));
        await using var client = await ConnectAsync(cluster, deadline: 0.5);

        Task[] calls =
        [
            client.PutAsync("a", "1"), client.GetAsync("a"), ScanAsync(client),
            client.ListLeasesAsync(), client.StopNodeAsync("n1", clean: true),
        ];

        foreach (var call in calls)
        {
            var failure = await Assert.ThrowsAnyAsync<RecoverKvException>(() => call);
            Assert.Contains(
                $"This client cannot reach n1 at {host}:{closed}: {(resolves ? "" : "cannot resolve n.invalid (")}",
                failure.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_watch_on_the_command_line_warns_although_it_has_no_deadline()
    {
        await using var cluster = Advertising(n => (n.Id + ".invalid", n.Port));
        await using var client = await ConnectAsync(cluster);
        using var terminal = new TestTerminal();
        using var end = new CancellationTokenSource();

        var watch = UnreachableWarning.Around(terminal.Terminal, async (watcher, cancellation) =>
        {
            await foreach (var change in watcher.WatchAsync(KeyRange.All, new WatchOptions(), cancellation))
                Assert.Fail($"No node can have sent {change}.");
            return 0;
        })(client, end.Token);

        await Poll.UntilAsync(() => terminal.Error.Contains("cannot resolve n2.invalid", StringComparison.Ordinal));
        await end.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => watch);
    }

    private static async Task ScanAsync(RecoverKvClient client)
    {
        await foreach (var item in client.ScanAsync()) Assert.Fail($"No node can have sent {item}.");
    }

    private static Task<RecoverKvClient> ConnectAsync(FakeCluster cluster, double deadline = 10) =>
        RecoverKvClient.ConnectAsync(
            cluster.ContactPoints[..1], new RecoverKvClientOptions { Deadline = TimeSpan.FromSeconds(deadline) });

    private static FakeCluster Advertising(Func<FakeNode, (string Host, int Port)> address)
    {
        var cluster = new FakeCluster(2);
        NodeAddress[] members = [.. cluster.Nodes.Select(
            n => new NodeAddress(n.Id, address(n).Host, address(n).Port, InSync: true))];
        cluster.Intercept = (node, message, reply) =>
        {
            if (message is ClusterViewRequest view) reply(cluster.View(view.Id) with { Nodes = members });
            if (message is NodeStatusRequest status)
                reply(new NodeStatus(
                    status.Id, node.Id, address(node).Host, address(node).Port, 1, NodeMode.Alive, 1, true, "n1", 5, 5,
                    0, 1));
            return true;
        };
        return cluster;
    }
}
