// Writes, reads and watches a key through the remote actor API. Start a cluster with `recoverkv up` first.
// Usage: ActorClient [ADDRESS]
using Akka.Actor;
using RecoverKV.Client;
using RecoverKV.Client.Akka;

var address = args is [var given] ? given : "akka.tcp://recoverkv@127.0.0.1:14071/user/store";

using var system = ActorSystem.Create("app");
var store = system.ActorOf(RecoverKvStore.RemoteProps([address]));

// Every request is answered, with its result or with a StoreFailure.
var reply = await store.Ask(new Put("k", "v"));
if (reply is not Written written) return Fail($"The put failed: {reply}");
Console.WriteLine($"put k = v at uid {written.Uid}");

reply = await store.Ask(new Get("k"));
if (reply is not ValueRead read) return Fail($"The get failed: {reply}");
Console.WriteLine($"get k = {read.Text}");

// The sender of a Watch is its subscriber. This watch reports every change after the put.
var watcher = system.ActorOf(Props.Create(() => new Watcher()));
store.Tell(new Watch("k") { Options = new() { FromRevision = written.Revision + 1 } }, watcher);

foreach (var write in new StoreWrite[] { CompareAndSet.AtRevision("k", "w", written.Revision), new Delete("k") })
{
    reply = await store.Ask(write);
    if (reply is not Written) return Fail($"The write failed: {reply}");
}

await watcher.WatchAsync();
return 0;

static int Fail(string message)
{
    Console.Error.WriteLine(message);
    return 1;
}

/// <summary>Prints the changes of a key until it is deleted. The watch ends when this actor stops.</summary>
internal sealed class Watcher : ReceiveActor
{
    public Watcher()
    {
        Receive<WatchStarted>(started => Console.WriteLine($"watch started after revision {started.Revision}"));
        Receive<WatchEvents>(batch =>
        {
            foreach (var change in batch.Events)
                Console.WriteLine($"watch {change.Kind} {change.Item.Key} {change.Item.Text}".TrimEnd());

            // No further events arrive until these are acknowledged.
            if (batch.Events[^1].Kind == WatchEventKind.Delete) Context.Stop(Self);
            else Sender.Tell(WatchAck.Instance);
        });
        Receive<NotApplied>(failure =>
        {
            Console.Error.WriteLine($"The watch failed: {failure.Message}");
            Context.Stop(Self);
        });
    }
}
