// Counts through the nodes' remote actors until Ctrl-C. Start three nodes first, as in docs/three-nodes.md.
// Usage: ActorWriter [ADDRESS]...
using Akka.Actor;
using RecoverKV.Client.Akka;

var addresses = args.Length > 0
    ? args
    : Enumerable.Range(14071, 3).Select(port => $"akka.tcp://recoverkv@127.0.0.1:{port}/user/store");

// This actor turns to another node when one fails, and each write takes effect at most once.
using var system = ActorSystem.Create("writer");
var store = system.ActorOf(RecoverKvStore.RemoteProps(addresses));

for (var number = 1; ; number++)
{
    var reply = await store.Ask(new Put("counter", $"{number}"));
    Console.WriteLine(reply is Written written ? $"counter = {number} at uid {written.Uid}" : $"{reply}");
    await Task.Delay(200);
}
