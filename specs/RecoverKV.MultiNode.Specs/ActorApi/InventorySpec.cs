using Akka.Actor;
using Akka.TestKit.Xunit2;
using RecoverKV.Client.Akka;
using RecoverKV.Server.Testing;

namespace RecoverKV.MultiNode.Specs.ActorApi;

/// <summary>An application's own spec, as docs/use/actors.md shows it.</summary>
public sealed class InventorySpec() : TestKit("akka.test.single-expect-default = 60s")
{
    [Fact]
    public async Task Stock_is_reserved_once_although_a_node_dies()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(nodes: 3);
        var store = Sys.ActorOf(RecoverKvStore.RemoteProps(cluster.ActorPaths));
        var inventory = Sys.ActorOf(Props.Create(() => new Inventory(store)));
        await store.Ask<Written>(new Put("stock/apple", "1"));

        await cluster.Nodes[0].KillAsync();
        inventory.Tell("apple");
        inventory.Tell("apple");

        await ExpectMsgAsync(true);
        await ExpectMsgAsync(false);
    }

    /// <summary>Answers the name of an item with whether one was reserved.</summary>
    private sealed class Inventory : ReceiveActor
    {
        public Inventory(IActorRef store) => ReceiveAsync<string>(async item =>
        {
            while (await store.Ask<ValueRead>(new Get($"stock/{item}")) is { Value: { Text: not "0" } stock } read)
            {
                var take = CompareAndSet.AtRevision(read.Key, $"{int.Parse(stock.Text, null) - 1}", stock.Revision);
                if (await store.Ask<WriteReply>(take) is ConditionFailed) continue;
                Sender.Tell(true);
                return;
            }

            Sender.Tell(false);
        });
    }
}
