using System.Diagnostics;
using RecoverKV.Specs.Soak;
using static System.FormattableString;

namespace RecoverKV.Specs.Overload;

/// <summary>The CPU time of all nodes together, and the memory and median latencies of the worst one.</summary>
internal sealed record Reading(double Millicores, double MemoryMiB, double PutMs, double GetMs)
{
    private const int Calls = 21;

    /// <summary>The most that still counts as this level.</summary>
    public Reading Limit => new(2 * Millicores + 10, 1.25 * MemoryMiB, 2 * PutMs + 2, 2 * GetMs + 2);

    public bool IsWithin(Reading limit) =>
        Millicores <= limit.Millicores && MemoryMiB <= limit.MemoryMiB && PutMs <= limit.PutMs && GetMs <= limit.GetMs;

    public static async Task<Reading> TakeAsync(SoakCluster cluster)
    {
        var millicores = await MillicoresAsync(cluster, TimeSpan.FromSeconds(5));
        var (memory, put, get) = (Of(cluster, process => process.WorkingSet64 >> 20).Max(), 0.0, 0.0);
        foreach (var node in cluster.Nodes.Index())
        {
            using var etcd = cluster.Etcd(SoakCluster.DefaultSpace, node.Index);
            put = Math.Max(put, await MedianAsync(() => etcd.PutAsync("probe")));
            get = Math.Max(get, await MedianAsync(() => etcd.RangeAsync(new() { Key = Etcd.EtcdClient.B("probe") })));
        }

        return new Reading(millicores, memory, put, get);
    }

    public static async Task<double> MillicoresAsync(SoakCluster cluster, TimeSpan time)
    {
        var (before, clock) = (Used(), Stopwatch.StartNew());
        await Task.Delay(time);
        return (Used() - before) / clock.Elapsed.TotalSeconds;

        double Used() => Of(cluster, process => process.TotalProcessorTime.TotalMilliseconds).Sum();
    }

    public override string ToString() =>
        Invariant($"{Millicores:F0} millicores, {MemoryMiB:F0} MiB, put {PutMs:F1} ms, get {GetMs:F1} ms");

    private static IEnumerable<double> Of(SoakCluster cluster, Func<Process, double> figure)
    {
        foreach (var node in cluster.Nodes)
        {
            using var process = Process.GetProcessById(node.ProcessId);
            yield return figure(process);
        }
    }

    private static async Task<double> MedianAsync(Func<Task> call)
    {
        var times = new List<double>();
        while (times.Count < Calls)
        {
            var clock = Stopwatch.StartNew();
            await call();
            times.Add(clock.Elapsed.TotalMilliseconds);
        }

        return times.Order().ElementAt(Calls / 2);
    }
}
