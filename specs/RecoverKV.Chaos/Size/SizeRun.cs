using System.Diagnostics;
using RecoverKV.Client;

namespace RecoverKV.Chaos.Size;

/// <summary>R10: measures what a store of many keys takes: memory and disk, restarts, scans, and what checkpoints and
/// transfers cost the puts beside them.</summary>
/// <param name="keys">How many keys.</param>
/// <param name="output">Gets each measure as it comes.</param>
/// <param name="cancellation">Ends the run.</param>
internal sealed class SizeRun(int keys, TextWriter output, CancellationToken cancellation)
{
    // Behind a checkpoint: too few for the next one to be due.
    private const int Undisturbed = 250_000;

    // Between two kills: enough for several checkpoints, as it takes that long to see whether they keep up.
    private const int Overwrites = 1_700_000;
    private const int Scans = 10_000, Rows = 100, Parts = 6, Callers = 256, FewCallers = 4;
    private const string Full = "under full load";
    private static readonly TimeSpan Steady = TimeSpan.FromSeconds(12);
    private readonly SizeTable _table = new(output);

    /// <summary>Measures most things so many times; the section's text.</summary>
    public async Task<string> SizeAsync(int runs)
    {
        await LargeStore.UseAsync(keys, async store =>
        {
            _table.Add("peak memory of a node after loading all keys, MB", store.Resident, "N0");
            await RestartAsync(store, "right after all keys were put");
            await store.CheckpointAllAsync();
            for (var i = 0; i < runs; i++) await RestartAsync(store, "after a checkpoint");
            for (var i = 0; i < runs; i++) await ScanAsync(store.Client);
            for (var i = 0; i < runs; i++) await DisturbAsync(store);
            for (var i = 0; i < runs; i++) await DisturbCallersAsync(store);
            for (var i = 0; i < runs; i++)
            {
                await WatchAsync(store, store.OverwriteAsync(Overwrites), Full, Full);
                await RestartAsync(store, "at the end of a full load of overwrites");
            }
        }, cancellation);
        return _table.Text($"Size, {keys:N0} keys", $"size --keys {keys} --runs {runs}");
    }

    /// <summary>Overwrites the keys so many times, to see whether anything grows; the section's text.</summary>
    public async Task<string> OverwritesAsync(int count)
    {
        await LargeStore.UseAsync(keys, async store =>
        {
            for (var part = 1; part <= Parts; part++)
                await WatchAsync(
                    store, store.OverwriteAsync(count / Parts), Full, $"up to {count / Parts * part:N0} overwrites");
            await RestartAsync(store, "at the end");
        }, cancellation);
        return _table.Text($"Overwrites, {keys:N0} keys", $"overwrites --keys {keys} --count {count}");
    }

    /// <summary>The same by few callers, for a time: then each write is a batch, and a fact, of its own.</summary>
    public async Task<string> SoakAsync(double minutes)
    {
        await LargeStore.UseAsync(keys, async store =>
        {
            for (var part = 1; part <= Parts; part++)
                await WatchAsync(
                    store, store.OverwriteAsync(FewCallers, TimeSpan.FromMinutes(minutes / Parts)),
                    $"by {FewCallers} callers", $"up to minute {minutes / Parts * part:0.#}");
            await RestartAsync(store, "at the end");
        }, cancellation);
        return _table.Text(
            $"Overwrites by {FewCallers} callers, {keys:N0} {(keys == 1 ? "key" : "keys")}",
            $"soak --keys {keys} --minutes {minutes}");
    }

    private async Task RestartAsync(LargeStore store, string when)
    {
        _table.Add($"one node killed {when}: s until ALIVE", await store.RestartAsync(await store.ReplicaAsync()));
        _table.Add($"then all three ({when}): s until ALIVE", await store.RestartAsync(store.Nodes));
    }

    // Folders and memory, under a load that has just begun.
    private async Task WatchAsync(LargeStore store, Task<long> load, string how, string when)
    {
        var (clock, folder, resident) = (Stopwatch.StartNew(), 0.0, 0.0);
        do (folder, resident) = (Math.Max(folder, store.Folder), Math.Max(resident, store.Resident));
        while (await Task.WhenAny(load, Task.Delay(250, CancellationToken.None)) != load);
        _table.Add($"overwrites per second {how}", await load / clock.Elapsed.TotalSeconds, "N0");
        _table.Add($"largest data directory {when}, MB", folder, "N0");
        _table.Add($"peak memory of a node {when}, MB", resident, "N0");
    }

    private async Task ScanAsync(RecoverKvClient client)
    {
        async Task ReadAsync(KeyRange range, int rows)
        {
            var found = 0;
            await foreach (var _ in client.ScanAsync(new() { Range = range }, cancellation)) found++;
            if (found != rows) throw new ChaosException($"a scan had {found} rows instead of {rows}");
        }

        var clock = Stopwatch.StartNew();
        await ReadAsync(default, keys);
        _table.Add("scan of all rows, s", clock.Elapsed.TotalSeconds);
        clock.Restart();
        for (var i = 0; i < Scans; i++)
            await ReadAsync(
                KeyRange.Prefix(LargeStore.KeyOf(Random.Shared.Next(keys / Rows) * Rows)[..^2]), Math.Min(Rows, keys));
        _table.Add("scan of 100 rows by prefix, one caller, mean ms", clock.Elapsed.TotalMilliseconds / Scans, "0.00");
    }

    private async Task DisturbCallersAsync(LargeStore store)
    {
        await store.CheckpointAllAsync();
        _table.Add($"p99 of puts by {Callers} callers, ms", await store.P99Async(Callers, done => done >= Undisturbed));
        var all = store.CheckpointAllAsync();
        _table.Add("the same while all three checkpoint", await store.P99Async(Callers, _ => all.IsCompleted));
        await all;
    }

    private async Task DisturbAsync(LargeStore store)
    {
        async Task CheckpointsAsync()
        {
            foreach (var node in store.Nodes) await store.CheckpointAsync(node);
        }

        // Nodes that have just started still compile their code.
        await store.P99Async(Task.Delay(Steady, cancellation));
        var during = await store.P99Async(CheckpointsAsync());
        // Behind them, when no node makes one by itself.
        _table.Add("p99 of steady puts, ms", await store.P99Async(Task.Delay(Steady, cancellation)));
        _table.Add("the same while the nodes checkpoint in turn", during);
        var wiped = await store.ReplicaAsync();
        await store.WipeAsync(wiped);
        var back = store.StartAsync(wiped);
        _table.Add("the same during a state transfer to a wiped node", await store.P99Async(back));
        _table.Add("time until the wiped node is ALIVE, s", await back);
    }
}
