using System.Diagnostics;
using System.IO.Enumeration;
using RecoverKV.Specs.Etcd;
using static System.FormattableString;

namespace RecoverKV.Specs.Soak;

/// <summary>Measures the nodes that stay up, and appends each sample to TestResults/soak.csv.</summary>
internal sealed class Sampler : IDisposable
{
    private const double MiB = 1 << 20;

    private static readonly Level[] Figures =
        [Level.Memory, Level.Threads, Level.Descriptors, Level.Disk, Level.Put, Level.Get];

    private readonly List<(int Node, TimeSpan At, double[] Values)> _samples = [];
    private readonly SoakCluster _cluster;
    private readonly Dictionary<int, EtcdClient> _probes;
    private readonly StreamWriter _file;

    public Sampler(SoakCluster cluster)
    {
        _cluster = cluster;
        // Unlike the native client, an etcd client stays at its node.
        _probes = SoakCluster.Steady.ToDictionary(node => node, node => cluster.Etcd(SoakCluster.DefaultSpace, node));
        var folder = Directory.CreateDirectory(Path.Combine(Repository.Root, "TestResults"));
        _file = new StreamWriter(Path.Combine(folder.FullName, "soak.csv")) { AutoFlush = true };
        _file.WriteLine($"seconds,node,{string.Join(',', Figures.Select(figure => figure.Name))}");
    }

    public async Task SampleAsync(TimeSpan at)
    {
        foreach (var (index, etcd) in _probes)
        {
            var node = _cluster.Nodes[index];
            var clock = Stopwatch.StartNew();
            var revision = await etcd.PutAsync("probe");
            var put = clock.Elapsed;
            var read = await etcd.RangeAsync(new() { Key = EtcdClient.B("probe") });
            var get = clock.Elapsed - put;
            Assert.Equal(revision, Assert.Single(read.Kvs).ModRevision);

            using var process = Process.GetProcessById(node.ProcessId);
            double[] values =
            [
                process.WorkingSet64 / MiB, process.Threads.Count, process.HandleCount, SizeOf(node.Data) / MiB,
                put.TotalMilliseconds, get.TotalMilliseconds,
            ];
            _samples.Add((index, at, values));
            var columns = string.Join(',', values.Select(value => Invariant($"{value:0.##}")));
            await _file.WriteLineAsync(Invariant($"{at.TotalSeconds:F0},{node.Name},{columns}"));
        }
    }

    /// <summary>A row of a table for each node and figure, with its quarters and its limit.</summary>
    public List<(string Text, bool IsLevel)> Rows(TimeSpan duration) =>
    [
        .. from node in SoakCluster.Steady
           from figure in Figures.Index()
           let level = figure.Item
           let samples = _samples.Where(sample => sample.Node == node)
           let quarters = level.Quarters(samples.Select(sample => (sample.At, sample.Values[figure.Index])), duration)
           let cells = quarters.Append(level.Limit(quarters)).Select(value => Invariant($"{value,9:F1}"))
           select ($"{_cluster.Nodes[node].Name} {level.Name,-12} p{level.Percentile}{string.Concat(cells)}",
               level.Holds(quarters)),
    ];

    public static string Heading => $"{"",19}{"Q1",9}{"Q2",9}{"Q3",9}{"Q4",9}{"limit",9}";

    public void Dispose()
    {
        _file.Dispose();
        foreach (var probe in _probes.Values) probe.Dispose();
    }

    // Unlike FileInfo, this tolerates files that are deleted meanwhile.
    private static long SizeOf(string directory) => new FileSystemEnumerable<long>(
        directory, (ref entry) => entry.IsDirectory ? 0 : entry.Length, new() { RecurseSubdirectories = true }).Sum();
}
