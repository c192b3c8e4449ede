using RecoverKV.Chaos.Coordination;
using RecoverKV.Chaos.History;
using RecoverKV.Chaos.Load;
using RecoverKV.Client;
using RecoverKV.Simulation.Linearizability;
using HistoryEntry = RecoverKV.Chaos.History.HistoryEntry;

namespace RecoverKV.Chaos.Spaces;

/// <summary>The reads, writes, leases and watch of one key space, and their checks.</summary>
internal sealed class SpaceLoad(ChaosPool pool, Findings findings, string name, string path) : IDisposable
{
    private const int Workers = 3;
    private static readonly TimeSpan Think = TimeSpan.FromMilliseconds(200);

    private readonly HistoryFile.Writer _history = new(path);
    private readonly WatchCheck _watch = new();
    private readonly int _firstKey = Words.KeyAt(MonotonicClock.Now, 0);

    /// <summary>Loads a new space through one client for as long as <paramref name="meanwhile"/> takes.</summary>
    public async Task RunAsync(int tenant, Random random, Func<Task> meanwhile)
    {
        await using var client = await pool.ConnectAsync(name);
        if ((await pool.RetryAsync("read", () => client.RangeAsync(Words.All))).Items.Count > 0)
            throw new ChaosException("a new space has the data of another");
        using CancellationTokenSource loading = new(), watching = new();
        var watch = findings.GuardAsync(
            $"{path}, watch", WatcherProcess.WatchAsync(client, _watch.Take, watching.Token), watching.Token);
        // All spaces use the same keys, but each tenant has its own values.
        Task[] parts =
        [
            .. Enumerable.Range(0, Workers).Select(i => new Worker(
                    tenant * Workers + i, readsOnly: i == 0, new NativeLoadClient(client), _history, Think, 400,
                    random.Next())
                .RunAsync(loading.Token)),
            new LeaseHolder(client, findings, TimeSpan.FromSeconds(2), renewals: 6).RunAsync(loading.Token),
            new LeaseHolder(client, findings, TimeSpan.FromSeconds(60), int.MaxValue).RunAsync(loading.Token),
        ];
        var load = Task.WhenAll(parts.Select(part => findings.GuardAsync(path, part, loading.Token)));
        Dictionary<int, long> values;
        try
        {
            await meanwhile();
            await Task.WhenAll(loading.CancelAsync(), load);
            var last = await pool.RetryAsync("write", () => client.PutAsync(Words.End, "1"));
            values = await ReadAllAsync();
            await pool.UntilAsync(() => Task.FromResult(
                _watch.Revision < last.Revision ? $"the watch is at {_watch.Revision} of {last.Revision}" : null));
        }
        finally
        {
            await Task.WhenAll(loading.CancelAsync(), watching.CancelAsync(), load, watch);
            _history.End();
        }

        Check(values);
    }

    /// <summary>Adds a read of every key by a new client to the history. That is not linearizable if a write was lost,
    /// or if the name now leads to another store.</summary>
    public async Task<Dictionary<int, long>> ReadAllAsync()
    {
        await using var client = await pool.ConnectAsync(name);
        Dictionary<int, long> values = [];
        var count = Words.KeyAt(MonotonicClock.Now, Words.KeysOfSlice) - _firstKey;
        foreach (var keys in Enumerable.Range(_firstKey, count).Chunk(Words.KeysOfSlice))
        {
            var call = MonotonicClock.Now;
            var read = await pool.RetryAsync("read", () => client.GetManyAsync([.. keys.Select(Words.Key)]));
            foreach (var (key, result) in keys.Zip(read))
                values[key] = result.Version is { } found ? Words.Number(found.Value.Span) : 0;
            _history.Add(new HistoryEntry(
                0, call, MonotonicClock.Now, Outcome.Applied, 0,
                [.. keys.Select(key => new KeyAction(ActionKind.Get, key, Observed: values[key]))],
                [.. read.Select(result => result.Version?.Uid ?? 0)]));
        }

        return values;
    }

    public void Dispose() => _history.Dispose();

    private void Check(Dictionary<int, long> values)
    {
        var history = HistoryFile.Read(path);
        var (wrong, _, decided) = HistoryChecks.Check(history);
        findings.Report(path, wrong);
        findings.Report($"{path}, watch", [.. _watch.Wrong, .. _watch.Missing(history), .. _watch.Differences(values)]);
        findings.Count("Operations checked", history.Count);
        findings.CountHistory(decided);
        findings.Count("Watch events checked", _watch.Times.Count);
        findings.Count("Watches resumed after a compaction", _watch.Compacted.Count);
    }
}
