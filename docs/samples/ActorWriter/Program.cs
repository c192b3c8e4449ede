// Counts through the nodes' remote actors until Ctrl-C, and turns to the next node when one does not reply.
// Start three nodes first, as in docs/three-nodes.md.
// Usage: ActorWriter [ADDRESS]...
using Akka.Actor;
using Akka.Configuration;
using RecoverKV.Client.Akka;

string[] addresses = args.Length > 0
    ? args
    : [.. Enumerable.Range(14071, 3).Select(port => $"akka.tcp://recoverkv@127.0.0.1:{port}/user/store")];
var timeout = TimeSpan.FromSeconds(2);
var current = 0;

// Akka would log each failed connection.
var quiet = ConfigurationFactory.ParseString("akka { loglevel = OFF, stdout-loglevel = OFF }");
using var system = ActorSystem.Create("writer", quiet.WithFallback(RecoverKvStore.RemoteConfig));

// A write with a session and a number takes effect at most once, so it is safe to send it to another node again.
if (await AskAsync(new OpenSession()) is not SessionOpened { Session: var session }) return 1;
for (var number = 1L; ; number++)
{
    var put = new Put("counter", $"{number}") { Session = session, Number = number };
    if (await AskAsync(put) is not Written written) return 1;
    Console.WriteLine($"counter = {number} at uid {written.Uid}, through {Node()}");
    await Task.Delay(200);
}

// Repeats a request until a node replies with a result, or with a failure that no other node can mend.
async Task<StoreReply> AskAsync(StoreRequest request)
{
    for (; ; current = (current + 1) % addresses.Length)
    {
        try
        {
            var reply = await system.ActorSelection(addresses[current]).Ask<StoreReply>(request, timeout);
            if (reply is not StoreFailure failure) return reply;
            Console.WriteLine($"{Node()} failed: {failure.Message}");
            if (failure.Reason is not (FailureReason.Unavailable or FailureReason.Busy)) return reply;
            await Task.Delay(200);
        }
        catch (AskTimeoutException)
        {
            Console.WriteLine($"{Node()} did not reply; trying the next node");
        }
    }
}

string Node() => new Uri(addresses[current]).Authority;
