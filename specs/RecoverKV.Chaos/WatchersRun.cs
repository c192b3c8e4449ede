using System.Globalization;
using RecoverKV.Chaos.Cluster;
using RecoverKV.Chaos.Coordination;
using RecoverKV.Chaos.Faults;
using RecoverKV.Chaos.History;
using RecoverKV.Chaos.Load;
using RecoverKV.Chaos.Network;
using RecoverKV.Simulation;

namespace RecoverKV.Chaos;

/// <summary>
/// Watchers under full load. One of them is stopped for a while. The memory of the nodes must not grow, and the watcher
/// must then resume without a gap or learn that its revision was compacted. Then the sequencer is killed several times:
/// every watch must resume in time, and no client lease may expire early.
/// </summary>
/// <param name="stop">How long the watcher stands still.</param>
/// <param name="output">Gets what happens.</param>
internal sealed class WatchersRun(TimeSpan stop, TextWriter output)
{
    private const int Nodes = 3, Kills = 5;

    /// <summary>So much more memory may a node have while a watcher stands still, in MiB: the load writes more in half
    /// a minute.</summary>
    private const long MaxGrowth = 64;

    /// <summary>So long a watch may be silent after the death of the sequencer, in seconds; and so much longer than no
    /// write is acknowledged, if that takes longer on a busy machine.</summary>
    private const double LongestSilence = 2, MaxDelay = 0.5;

    /// <summary>After so many revisions all is full that has a bound, and memory grows no more by itself.</summary>
    private const long WarmUp = 50_000;

    private const string Settings = """
        history.keep-bytes = 16MiB
          log-memory = 8MiB
        """;

    /// <summary>It takes the load longer than this to fill the nodes' history.</summary>
    private static readonly TimeSpan HistoryTime = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60), WarmUpTimeout = TimeSpan.FromMinutes(5);

    private static readonly ChaosOptions s_load = new()
    {
        Clients = 2,
        Workers = 32,
        Think = TimeSpan.FromMilliseconds(1),
        ValueBytes = 1900,
    };

    private readonly string _folder = Directory.CreateTempSubdirectory("recoverkv-watchers-").FullName;
    private readonly List<string> _violations = [];

    /// <summary>Runs it.</summary>
    /// <returns>The report and the violations.</returns>
    public async Task<(string Text, IReadOnlyList<string> Violations)> RunAsync(CancellationToken cancellation)
    {
        string text;
        await using (var network = new LoopbackNetwork(Nodes))
        await using (var cluster = await ChaosCluster.StartAsync(
            Nodes, _folder, network, new Preloads(null, null), tls: false, Settings))
        {
            if (await cluster.WaitAsync(cluster.IsWell, Timeout, cancellation) is null)
                throw new ChaosException($"the cluster did not start; see the logs in {_folder}");
            text = await WatchAsync(cluster);
        }

        if (_violations.Count == 0) Directory.Delete(_folder, recursive: true);
        else await output.WriteLineAsync($"histories and logs are in {_folder}");
        return (text, _violations);
    }

    private async Task<string> WatchAsync(ChaosCluster cluster)
    {
        await using var companions = new Companions(cluster, contenders: 0, new Random());
        companions.Start();
        var clients = await LoadClients.StartAsync(cluster, s_load, _folder, output);
        await companions.ToldAsync(WarmUp, WarmUpTimeout);
        await output.WriteLineAsync($"all watch for {stop.TotalSeconds:F0} s");
        var before = await MaxMemoryAsync(cluster);
        await output.WriteLineAsync($"one stands still for {stop.TotalSeconds:F0} s");
        var (from, during) = (MonotonicClock.Now, 0L);
        var caughtUp = await companions.StopWatcherAsync(async () => during = await MaxMemoryAsync(cluster));
        var faults = new List<FaultRecord>();
        while (faults.Count < Kills) faults.Add(await KillSequencerAsync(cluster));
        await companions.EndHoldersAsync();
        var history = await clients.EndAsync(_violations);
        await companions.EndWatchersAsync();
        var result = companions.Check(history, await Dump.TakeAsync(cluster), [], HistoryTime);
        _violations.AddRange(result.Violations);
        _violations.AddRange(cluster.Differences.Take(10));
        if (during - before > MaxGrowth)
            _violations.Add($"a node had {during} MiB while a watcher stood still, and {before} MiB before");
        var silences = faults.Select(companions.LongestSilence).ToList();
        var stops = ServiceStops.Of(faults, history).Select(s => s.Writes).ToList();
        foreach (var (silence, stopped) in silences.Zip(stops))
        {
            if (silence > Math.Max(LongestSilence, stopped + MaxDelay))
                _violations.Add(string.Create(CultureInfo.InvariantCulture,
                    $"a watch was silent for {silence:F1} s after a kill, and no write was done for {stopped:F1} s"));
        }

        var written = history.Count(
            h => h.Revision > 0 && h.Return >= from && h.Return < from + stop.TotalNanoseconds);
        return Text(
            $"{before} MiB, {during} MiB", caughtUp, result, silences, stops,
            written / stop.TotalSeconds);
    }

    /// <summary>The most memory that a node has within the time that a watcher stands still, in MiB.</summary>
    private async Task<long> MaxMemoryAsync(ChaosCluster cluster)
    {
        var most = 0L;
        for (var end = MonotonicClock.Now + stop.TotalNanoseconds; MonotonicClock.Now < end; await Task.Delay(200))
            most = Math.Max(most, cluster.Nodes.Max(n => Memory.ResidentOf(n.Pid)));
        return most >> 20;
    }

    private async Task<FaultRecord> KillSequencerAsync(ChaosCluster cluster)
    {
        var killed = cluster.Sequencer ?? throw new ChaosException("nobody leads");
        var injected = MonotonicClock.Now;
        await killed.KillAsync();
        await cluster.WaitAsync(s => s.Nodes.Any(n => n.IsSequencer && n.Node != killed.Name), Timeout);
        killed.Start();
        var healed = MonotonicClock.Now;
        if (await cluster.WaitAsync(cluster.IsWell, Timeout) is null)
            _violations.Add($"not all nodes were ALIVE {Timeout.TotalSeconds:F0} s after the kill of {killed.Name}");
        await output.WriteLineAsync($"{killed.Name} was killed as sequencer, and is back");
        return new FaultRecord([FaultKind.KillOne], killed.Name, injected, healed, MonotonicClock.Now);
    }

    private string Text(
        string memory, TimeSpan? caughtUp, CoordinationResult result, List<double> silences, List<double> stops,
        double written)
    {
        var wentOn = caughtUp is { } time
            ? $"{(result.Compacted == 0 ? "without a gap" : "revision compacted")}, {time.TotalSeconds:F1} s"
            : "never";
        return string.Create(CultureInfo.InvariantCulture, $"""
            ## Watchers

            ```sh
            dotnet run --project specs/RecoverKV.Chaos -c Release -- watchers --stop {stop.TotalSeconds:0}
            ```

            Three nodes under full load on one machine with {Environment.ProcessorCount} cores, and
            {Companions.Watchers} processes that watch every key. One watcher is stopped with SIGSTOP for
            {stop.TotalSeconds:0} s. Then the sequencer is killed {Kills} times with kill -9 while clients hold leases.

            | Item | Result |
            |---|---|
            | Date | {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC |
            | Build | {Reports.Build} |
            | Outcome | {(_violations.Count == 0 ? "**no violation**" : $"**{_violations.Count} violations**")} |
            | Writes per second while the watcher was stopped | {written:N0} |
            | Peak memory of a node: before the stop, during the stop | {memory} |
            | How the watcher resumed, time to catch up | {wentOn} |
            | Longest pause of any watch after each kill | {Seconds(silences)} |
            | Write outage after each kill | {Seconds(stops)} |
            | Events delivered | {result.Events:N0} |
            | Client leases, longest delay of an expiry | {result.Leases:N0}, {result.Latest / 1e9:F1} s |

            """);
    }

    private static string Seconds(IEnumerable<double> seconds) =>
        string.Join(", ", seconds.Select(s => s.ToString("F2", CultureInfo.InvariantCulture))) + " s";
}
