using System.CommandLine;
using System.Diagnostics;
using RecoverKV.Differential.Etcd;
using RecoverKV.Differential.StateMachine;
using RecoverKV.Simulation;

namespace RecoverKV.Differential;

/// <summary>What the program is asked to do. Exit codes: 0 both mean the same, 1 they do not, 2 it was asked wrongly,
/// stopped, or there is no etcd.</summary>
internal sealed class CommandLine(TextWriter output, TextWriter error)
{
    // Each run has stores of its own, so that what was found is found again soon.
    private const int RequestsOfRun = 10_000;

    private readonly Option<int> _operations = new("--operations")
    {
        Description = $"How many requests are made, in runs of {RequestsOfRun}; 200000.",
        DefaultValueFactory = _ => 200_000,
    };

    private readonly Option<ulong> _seed = new("--seed")
    {
        Description = "Draws the requests of the first run; the next one has the next seed; 1.",
        DefaultValueFactory = _ => 1,
    };

    private readonly Option<Target> _target = new("--target")
    {
        Description = "What is compared with etcd: the state machine, a node's etcd port through gRPC or JSON, or "
            + "that of a follower with serializable reads, which may be starved of CPU time.",
        DefaultValueFactory = _ => Target.State,
    };

    public async Task<int> RunAsync(string[] arguments)
    {
        var root = new RootCommand("Makes random requests to RecoverKV and to etcd, and compares.")
        {
            _operations, _seed, _target,
        };
        root.SetAction(CompareAsync);
        var parsed = root.Parse(arguments);
        if (parsed.Errors.Count > 0) return Refuse(parsed.Errors[0].Message);
        if (parsed.GetResult(_operations) is not null && parsed.GetValue(_operations) < 1)
            return Refuse("--operations: a whole number from 1 on is needed");
        try
        {
            return await parsed.InvokeAsync(new InvocationConfiguration
            {
                Output = output,
                Error = error,
                EnableDefaultExceptionHandler = false,
            });
        }
        catch (Exception e) when (e is InvalidDataException or IOException or OperationCanceledException)
        {
            return Refuse(e.Message);
        }
    }

    private int Refuse(string text)
    {
        error.WriteLine(text.ReplaceLineEndings(" "));
        return 2;
    }

    private async Task<int> CompareAsync(ParseResult options, CancellationToken cancellation)
    {
        var (requests, seed) = (options.GetValue(_operations), options.GetValue(_seed));
        var target = options.GetValue(_target);
        if (EtcdProcess.Missing() is { } missing) return Refuse(missing);
        var (tally, time) = (new Tally(), Stopwatch.StartNew());
        var difference = await CompareAsync(target, seed, requests, tally, cancellation);
        output.WriteLine(difference ?? $"RecoverKV answers as etcd does: {Report.Rate(tally, time.Elapsed)}");
        output.WriteLine(Report.Page(target, seed, requests, difference, tally, time.Elapsed));
        return difference is null ? 0 : 1;
    }

    private static async Task<string?> CompareAsync(
        Target target, ulong seed, int requests, Tally tally, CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var threads = new ParallelOptions
        {
            MaxDegreeOfParallelism = Environment.ProcessorCount,
            CancellationToken = stop.Token,
        };
        string? difference = null;
        try
        {
            await Parallel.ForAsync(0, (requests + RequestsOfRun - 1) / RequestsOfRun, threads, async (run, stopped) =>
            {
                var length = Math.Min(RequestsOfRun, requests - run * RequestsOfRun);
                if (await RunAsync(target, seed + (ulong)run, length, tally, stopped) is not { } found) return;
                difference ??= found;
                await stop.CancelAsync();
            });
        }
        catch (OperationCanceledException) when (difference is not null)
        {
            // One is enough.
        }

        return difference;
    }

    private static async Task<string?> RunAsync(
        Target target, ulong seed, int requests, Tally tally, CancellationToken cancellation)
    {
        var (atPort, grpc) = (target != Target.State, target is Target.Grpc or Target.Follower or Target.Starved);
        await using var etcd = new EtcdStore(await EtcdProcess.StartAsync(), grpc);
        var atFollower = target is Target.Follower or Target.Starved;
        var cluster = atPort ? await LocalCluster.StartAsync(atFollower ? 3 : 1, target == Target.Starved) : null;
        await using IStore ours = cluster is null
            ? new StateStore(seed, tally)
            : new EtcdStore(cluster, grpc, serializable: atFollower);
        var run = new DifferentialRun(atPort ? new ErrorsInOrder(etcd) : etcd, ours, seed, tally, atPort);
        if (await run.RunAsync(requests, cancellation) is not { } difference) return null;
        var text = $"{difference}\nagain: {Report.Command(target)} --seed {seed} --operations {run.Asked}";
        // One that depends on timing may not come again.
        var directory = Directory.CreateDirectory("TestResults").FullName;
        var path = Path.Combine(directory, $"difference-{target}-{seed}-{DateTime.UtcNow:yyyyMMddHHmmss}.txt");
        await File.WriteAllTextAsync(path, $"{text}\n{cluster?.Log}", CancellationToken.None);
        return $"{text}\nsaved to {path}";
    }
}
