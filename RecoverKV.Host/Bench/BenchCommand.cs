using System.CommandLine;
using RecoverKV.Host.Commands;

namespace RecoverKV.Host.Bench;

/// <summary><c>bench simple|multi|mixed|counter|watch|recovery</c></summary>
internal static class BenchCommand
{
    public static Command Create(Terminal terminal) => new("bench",
        "Measure throughput, latency and recovery time")
    {
        Simple(terminal), Multi(terminal), Mixed(terminal), Counter(terminal), Watch(terminal), Recovery(terminal),
        WorkerCommand.Create(terminal),
    };

    private static Command Simple(Terminal terminal)
    {
        var command = new Command("simple", "Measure puts, then gets, from one caller");
        var count = BenchOptions.Count("--count", 2_000, "The number of puts, and of gets.", min: 4);
        var (kill, keySize, valueSize) = (new KillOptions(), BenchOptions.KeySize(), BenchOptions.ValueSize());
        command.With([count, .. kill.All, keySize, valueSize]);
        var options = new BenchOptions(command, terminal);
        command.SetAction((parsed, _) =>
        {
            var plan = kill.Read(parsed);
            var settings = options.Read(parsed, plan is null ? null : "--kill");
            return BenchSession.RunAsync("simple", terminal, settings, new PutGetBench
            {
                Callers = 1,
                Count = parsed.GetValue(count),
                KeySize = parsed.GetValue(keySize),
                ValueSize = parsed.GetValue(valueSize),
                Kill = plan,
            }.RunAsync);
        });
        return command;
    }

    private static Command Multi(Terminal terminal)
    {
        var command = new Command("multi", "Measure puts, then gets, from many concurrent callers");
        var callers = BenchOptions.Callers("The number of concurrent callers.");
        var count = BenchOptions.Count("--count", 100_000, "The number of puts, and of gets.", min: 4);
        var processes = Arguments.Number(
            "--processes", 1, 1, 256, "The number of client processes to spread the callers over.");
        var (kill, keySize, valueSize) = (new KillOptions(), BenchOptions.KeySize(), BenchOptions.ValueSize());
        command.With([callers, count, processes, .. kill.All, keySize, valueSize]);
        var options = new BenchOptions(command, terminal);
        command.SetAction((parsed, _) =>
        {
            var plan = kill.Read(parsed);
            if (parsed.GetValue(processes) > parsed.GetValue(callers))
                throw new UsageException("--processes must not exceed --callers");
            if (parsed.GetValue(processes) > parsed.GetValue(count))
                throw new UsageException("--processes must not exceed --count");
            if (plan is not null && parsed.GetValue(processes) > 1)
                throw new UsageException("--kill requires --processes 1");
            var settings = options.Read(parsed, plan is null ? null : "--kill");
            return BenchSession.RunAsync("multi", terminal, settings, new PutGetBench
            {
                Callers = parsed.GetValue(callers),
                Count = parsed.GetValue(count),
                Processes = parsed.GetValue(processes),
                KeySize = parsed.GetValue(keySize),
                ValueSize = parsed.GetValue(valueSize),
                Kill = plan,
            }.RunAsync);
        });
        return command;
    }

    private static Command Mixed(Terminal terminal)
    {
        var command = new Command("mixed", "Measure a mix of gets and puts for a fixed time");
        var callers = BenchOptions.Callers(
            "The number of concurrent callers. With --rate, the maximum number of requests in flight.");
        var reads = Arguments.Real("--reads", 0.95, 0, 1, "FRACTION",
            "The fraction of operations that are gets, from 0 to 1.");
        var keys = BenchOptions.Count("--keys", 100_000, "The number of keys. All are written before the measurement.");
        var distribution = new Option<string>("--distribution")
        {
            Description = "The key distribution: zipf (a few hot keys) or uniform.",
            HelpName = "zipf|uniform",
            DefaultValueFactory = _ => "zipf",
        };
        distribution.AcceptOnlyFromAmong("zipf", "uniform");
        var theta = Arguments.Real("--theta", 0.99, 0.01, 0.999, "SKEW", "The skew of the zipf distribution.");
        var duration = Arguments.Seconds("--duration", 10, "How long to measure.");
        var rate = Arguments.Rate(
            "Start this many operations per second, whether or not the cluster keeps up (open loop). Latency is "
            + "measured from the scheduled start. Default: closed loop, in which each caller waits for its response.");
        var (keySize, valueSize) = (BenchOptions.KeySize(), BenchOptions.ValueSize());
        command.With(callers, reads, keys, distribution, theta, duration, rate, keySize, valueSize);
        var options = new BenchOptions(command, terminal);
        command.SetAction((parsed, _) =>
        {
            var zipf = parsed.GetValue(distribution) == "zipf";
            if (!zipf && parsed.GetResult(theta) is { Implicit: false })
                throw new UsageException("--theta requires --distribution zipf");
            return BenchSession.RunAsync("mixed", terminal, options.Read(parsed), new MixedBench
            {
                Callers = parsed.GetValue(callers),
                Reads = parsed.GetValue(reads),
                Keys = parsed.GetValue(keys),
                Theta = zipf ? parsed.GetValue(theta) : null,
                KeySize = parsed.GetValue(keySize),
                ValueSize = parsed.GetValue(valueSize),
                Seconds = parsed.GetValue(duration),
                Rate = parsed.GetValue(rate) is > 0 and var given ? given : null,
            }.RunAsync);
        });
        return command;
    }

    private static Command Counter(Terminal terminal)
    {
        var command = new Command("counter", "Measure concurrent increments of a single key");
        var callers = BenchOptions.Callers("The number of concurrent callers.");
        var count = BenchOptions.Count("--count", 300_000, "The number of increments.");
        command.With(callers, count);
        var options = new BenchOptions(command, terminal);
        command.SetAction((parsed, _) =>
            BenchSession.RunAsync("counter", terminal, options.Read(parsed), new CounterBench
            {
                Callers = parsed.GetValue(callers),
                Count = parsed.GetValue(count),
            }.RunAsync));
        return command;
    }

    private static Command Watch(Terminal terminal)
    {
        var command = new Command(
            "watch", "Measure the delivery of events to many watches");
        var watches = Arguments.Number("--watches", 1_000, 1, 100_000,
            "The number of watches, each on its own prefix.");
        var idle = Arguments.Number("--idle", 0, 0, 1_000_000,
            "The number of additional watches on keys that are never written.");
        var callers = BenchOptions.Callers("The maximum number of puts in flight.");
        var rate = Arguments.Number("--rate", 20_000, 1, 1_000_000, "Puts per second (open loop).");
        var duration = Arguments.Seconds("--duration", 10, "How long to measure.");
        var valueSize = BenchOptions.ValueSize();
        command.With(watches, idle, callers, rate, duration, valueSize);
        var options = new BenchOptions(command, terminal);
        command.SetAction((parsed, _) => BenchSession.RunAsync("watch", terminal, options.Read(parsed), new WatchBench
        {
            Watches = parsed.GetValue(watches),
            Idle = parsed.GetValue(idle),
            Callers = parsed.GetValue(callers),
            Rate = parsed.GetValue(rate),
            Seconds = parsed.GetValue(duration),
            ValueSize = parsed.GetValue(valueSize),
        }.RunAsync));
        return command;
    }

    private static Command Recovery(Terminal terminal)
    {
        var command = new Command("recovery",
            "Measure how long a killed node takes to become ALIVE again");
        var callers = BenchOptions.Callers("The number of concurrent writers.");
        var count = BenchOptions.Count("--count", 100_000, "The number of writes before the kill.");
        var more = BenchOptions.Count("--more", 20_000, "The number of writes while the node is down.", min: 0);
        var all = new Option<bool>("--all") { Description = "Kill and restart all nodes instead of one." };
        var (keySize, valueSize) = (BenchOptions.KeySize(), BenchOptions.ValueSize());
        command.With(callers, count, more, all, keySize, valueSize);
        var options = new BenchOptions(command, terminal, warmsUp: false);
        command.SetAction((parsed, _) =>
        {
            if (parsed.GetValue(all) && parsed.GetResult(more) is { Implicit: false })
                throw new UsageException(
                    "--more cannot be used with --all: no writes are possible while all nodes are down");
            return BenchSession.RunAsync("recovery", terminal, options.Read(parsed, "recovery"), new RecoveryBench
            {
                Callers = parsed.GetValue(callers),
                Count = parsed.GetValue(count),
                More = parsed.GetValue(more),
                All = parsed.GetValue(all),
                KeySize = parsed.GetValue(keySize),
                ValueSize = parsed.GetValue(valueSize),
            }.RunAsync);
        });
        return command;
    }
}
