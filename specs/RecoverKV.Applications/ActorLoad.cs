using System.Diagnostics;
using System.Globalization;
using System.Threading.Channels;
using Akka.Actor;
using RecoverKV.Client.Akka;

namespace RecoverKV.Applications;

/// <summary>The loads of specs/etcd-bench/actors.go, through the cluster actor. It prints one number a line.</summary>
internal static class ActorLoad
{
    public static async Task RunAsync(string addresses, string[] arguments)
    {
        using var system = ActorSystem.Create("load", "akka { loglevel = OFF, stdout-loglevel = OFF }");
        var store = system.ActorOf(RecoverKvStore.RemoteProps(addresses.Split(',')));
        await (arguments switch
        {
            ["calls", var warmUp, var seconds, .. var loads] =>
                CallsAsync(store, Number(warmUp), Number(seconds), loads),
            ["kill", var process] => KillAsync(system, store, (int)Number(process)),
            _ => throw new ArgumentException("unknown load"),
        });
    }

    private static async Task CallsAsync(IActorRef store, double warmUp, double seconds, string[] loads)
    {
        await RateAsync(16, warmUp, async () =>
        {
            await store.Ask<Written>(new Put("warm", "up"));
            await store.Ask<ValueRead>(new Get("warm"));
        });
        Dictionary<int, long[]> written = [];
        foreach (var load in loads.Select(load => load.Split(':')))
        {
            var value = new byte[(int)Number(load[2])];
            var count = written[value.Length] = written.GetValueOrDefault(value.Length, [0]);
            string Key(long number) => $"{value.Length:D5}/{number:D10}";
            Func<Task> put = () => store.Ask<Written>(new Put(Key(Interlocked.Increment(ref count[0])), value));
            Func<Task> get = async () =>
            {
                var read = await store.Ask<ValueRead>(new Get(Key(1 + Random.Shared.NextInt64(count[0]))));
                if (read.Value?.Bytes.Length != value.Length) throw new InvalidDataException($"{read}");
            };
            Print(await RateAsync((int)Number(load[1]), seconds, load[0] == "puts" ? put : get));
        }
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

        await RateAsync(1, 5, StepAsync);
        (call, watch) = (0, 0);
        using var victim = Process.GetProcessById(process);
        using var killer = new Timer(_ => victim.Kill(), null, 500, Timeout.Infinite);
        await RateAsync(1, 3, StepAsync);
        Print(call);
        Print(watch);
    }

    private static async Task<double> RateAsync(int callers, double seconds, Func<Task> call)
    {
        var (clock, count) = (Stopwatch.StartNew(), 0L);
        await Task.WhenAll(Enumerable.Range(0, callers).Select(async _ =>
        {
            for (; clock.Elapsed.TotalSeconds < seconds; Interlocked.Increment(ref count)) await call();
        }));
        return count / clock.Elapsed.TotalSeconds;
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
