using System.Diagnostics;
using System.Globalization;
using RecoverKV.Chaos.Cluster;
using RecoverKV.Client;
using RecoverKV.Host.Bench.Cluster;

namespace RecoverKV.Chaos.Size;

/// <summary>Three node processes with the default settings on the machine's own disk, keys of 16 bytes with values of
/// 100, and what is done to them.</summary>
internal sealed class LargeStore(OwnCluster cluster, RecoverKvClient client, int keys, CancellationToken cancellation)
{
    /// <summary>Callers of a full load.</summary>
    public const int FullLoad = 1024;

    /// <summary>Puts a second of a steady load.</summary>
    public const int Rate = 2000;

    private static readonly byte[] Value = new byte[100];
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    // Those that were acknowledged.
    private long _puts;

    public RecoverKvClient Client => client;

    public string[] Nodes { get; } = [.. cluster.Nodes.Select(n => n.Id)];

    /// <summary>The most memory that a node has now, in MB.</summary>
    public double Resident => Nodes.Max(n => Memory.ResidentOf(cluster.PidOf(n))) / 1e6;

    /// <summary>The largest data folder now, in MB.</summary>
    public double Folder => Nodes.Max(cluster.DataBytes) / 1e6;

    /// <summary>Starts a store, puts so many keys, uses it, checks it, and deletes it.</summary>
    /// <exception cref="ChaosException">A put was lost or done twice, or replicas differ.</exception>
    public static async Task UseAsync(int keys, Func<LargeStore, Task> use, CancellationToken cancellation)
    {
        await using var cluster = await OwnCluster.StartAsync(Path.GetTempPath(), [], withTls: false);
        await using var client = await RecoverKvClient.ConnectAsync(
            cluster.Contact, new RecoverKvClientOptions { ConnectTimeout = Timeout, Deadline = Timeout },
            cancellation);
        await cluster.ReadyAsync(client, cancellation);
        var store = new LargeStore(cluster, client, keys, cancellation);
        await store.LoadAsync(keys, static i => i);
        await use(store);
        await store.CheckAsync();
    }

    public static string KeyOf(int number) => string.Create(CultureInfo.InvariantCulture, $"size/{number:D11}");

    /// <summary>Full load: so many overwrites, of keys in any order.</summary>
    public async Task<long> OverwriteAsync(int count)
    {
        await LoadAsync(count, _ => Random.Shared.Next(keys));
        return count;
    }

    /// <summary>Overwrites by so many callers, each one behind the other, for a time; how many.</summary>
    public async Task<long> OverwriteAsync(int callers, TimeSpan time)
    {
        var (clock, before) = (Stopwatch.StartNew(), _puts);
        await Task.WhenAll(Enumerable.Range(0, callers).Select(async _ =>
        {
            while (clock.Elapsed < time) await PutAsync(Random.Shared.Next(keys));
        }));
        return _puts - before;
    }

    /// <summary>Steady overwrites until something ends; p99 in milliseconds, from when each was due.</summary>
    public async Task<double> P99Async(Task until)
    {
        var (clock, puts) = (Stopwatch.StartNew(), new List<Task<double>>());
        async Task<double> TimeAsync(double due)
        {
            await PutAsync(Random.Shared.Next(keys));
            return 1000 * (clock.Elapsed.TotalSeconds - due);
        }

        do
        {
            while (puts.Count <= clock.Elapsed.TotalSeconds * Rate) puts.Add(TimeAsync(puts.Count / (double)Rate));
            await Task.Delay(1, cancellation);
        }
        while (!until.IsCompleted);
        await until;
        return P99(await Task.WhenAll(puts));
    }

    /// <summary>Overwrites by so many callers, each one behind the other; p99 in milliseconds.</summary>
    /// <param name="callers">How many.</param>
    /// <param name="isEnough">Told how many are done.</param>
    public async Task<double> P99Async(int callers, Func<int, bool> isEnough)
    {
        var done = 0;
        var times = await Task.WhenAll(Enumerable.Range(0, callers).Select(async _ =>
        {
            var own = new List<double>();
            do
            {
                var begun = Stopwatch.GetTimestamp();
                await PutAsync(Random.Shared.Next(keys));
                own.Add(Stopwatch.GetElapsedTime(begun).TotalMilliseconds);
            }
            while (!isEnough(Interlocked.Increment(ref done)));
            return own;
        }));
        return P99([.. times.SelectMany(own => own)]);
    }

    private static double P99(double[] times) => times.Order().ElementAt((int)(times.Length * 0.99));

    public Task CheckpointAllAsync() => Task.WhenAll(Nodes.Select(CheckpointAsync));

    public Task CheckpointAsync(string node) => client.CheckpointAsync(node, cancellation);

    /// <summary>A node that does not lead.</summary>
    public async Task<string> ReplicaAsync() =>
        (await client.GetStatusAsync(cancellation)).Nodes.First(n => !n.IsSequencer).Node;

    /// <summary>kill -9, and a new start; the seconds from that until the last one is ALIVE.</summary>
    public async Task<double> RestartAsync(params string[] nodes)
    {
        await KillAsync(nodes);
        return await StartAsync(nodes);
    }

    /// <summary>Kills a node and deletes its folder; ends when the others go on without it.</summary>
    public async Task WipeAsync(string node)
    {
        await KillAsync(node);
        Directory.Delete(cluster.Nodes.Single(n => n.Id == node).Folder, recursive: true);
        await PutAsync(0);
    }

    /// <summary>Starts nodes that are down; the seconds until the last one is ALIVE.</summary>
    public async Task<double> StartAsync(params string[] nodes) =>
        (await new RecoveryWatch(client, cluster, nodes).RunAsync(cancellation)).Max(r => r.Alive);

    private async Task KillAsync(params string[] nodes)
    {
        foreach (var node in nodes) cluster.Kill(node, hold: true);
        foreach (var node in nodes) await cluster.GoneAsync(node, cancellation);
    }

    private Task LoadAsync(int count, Func<int, int> key)
    {
        var next = -1;
        return Task.WhenAll(Enumerable.Range(0, FullLoad).Select(async _ =>
        {
            while (Interlocked.Increment(ref next) is var i && i < count) await PutAsync(key(i));
        }));
    }

    private async Task PutAsync(int key)
    {
        await client.PutAsync(KeyOf(key), Value, returnPrevious: false, cancellation);
        Interlocked.Increment(ref _puts);
    }

    // Each put is one revision.
    private async Task CheckAsync()
    {
        for (var clock = Stopwatch.StartNew(); ; await Task.Delay(100, cancellation))
        {
            var have = (await client.GetStatusAsync(cancellation)).Nodes
                .Select(n => (n.Keys, n.Revision, n.Digest)).Distinct().ToList();
            if (have is [var all] && all.Keys == keys && all.Revision == 1 + _puts) return;
            if (clock.Elapsed > Timeout)
                throw new ChaosException(
                    $"after {_puts} puts of {keys} keys nodes have (keys, revision, digest) {string.Join(", ", have)}");
        }
    }
}
