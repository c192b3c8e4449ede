using System.Diagnostics;
using System.Globalization;
using System.Threading.Channels;
using Akka.Actor;
using RecoverKV.Client.Akka;

namespace RecoverKV.Applications;

/// <summary>The load of specs/etcd-bench/actors.go, through the cluster actor. It prints one number a line.</summary>
internal static class ActorLoad
{
    public static async Task RunAsync(string addresses, string[] arguments)
    {
        using var system = ActorSystem.Create("load", "akka { loglevel = OFF, stdout-loglevel = OFF }");
        var store = system.ActorOf(RecoverKvStore.RemoteProps(addresses.Split(',')));
        await (arguments switch
        {
            ["kill", var process] => KillAsync(system, store, (int)Number(process)),
            _ => throw new ArgumentException("unknown load"),
        });
    }

    private static async Task KillAsync(ActorSystem system, IActorRef store, int process)
    {
        var events = Channel.CreateUnbounded<string?>();
        var watcher = system.ActorOf(Props.Create(() => new Watcher(events.Writer)));
        var from = (await store.Ask<Written>(new Put("kill", "0"))).Revision + 1;
        store.Tell(new Watch("kill") { Options = new() { FromRevision = from } }, watcher);
        var (number, call, watch) = (0, 0.0, 0.0);
        async Task StepAsync()
        {
            var clock = Stopwatch.StartNew();
            await store.Ask<Written>(new Put("kill", $"{++number}"));
            var put = clock.Elapsed.TotalMilliseconds;
            if (await events.Reader.ReadAsync() != $"{number}") throw new InvalidDataException("an event is wrong");
            var seen = clock.Elapsed.TotalMilliseconds;
            await store.Ask<ValueRead>(new Get("kill"));
            call = Math.Max(call, Math.Max(put, clock.Elapsed.TotalMilliseconds - seen));
            watch = Math.Max(watch, seen);
        }

        await CallLoad.RepeatAsync(1, 5, _ => StepAsync());
        (call, watch) = (0, 0);
        using var victim = Process.GetProcessById(process);
        using var killer = new Timer(_ => victim.Kill(), null, 500, Timeout.Infinite);
        await CallLoad.RepeatAsync(1, 3, _ => StepAsync());
        Print(call);
        Print(watch);
    }

    private static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    private static void Print(double number) => Console.WriteLine(number.ToString("F2", CultureInfo.InvariantCulture));

    private sealed class Watcher : ReceiveActor
    {
        public Watcher(ChannelWriter<string?> events)
        {
            Receive<WatchEvents>(batch =>
            {
                foreach (var change in batch.Events) events.TryWrite(change.Text);
                Sender.Tell(WatchAck.Instance);
            });
            Receive<NotApplied>(failure => events.Complete(new InvalidDataException(failure.Message)));
        }
    }
}
