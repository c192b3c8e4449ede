using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using RecoverKV.Chaos.Load;
using RecoverKV.Chaos.Network;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Chaos.Cluster;

/// <summary>The nodes of a run, and who watches them.</summary>
internal sealed class ChaosCluster : IAsyncDisposable
{
    private readonly Dictionary<long, (string Node, long Digest)> _digests = [];
    private readonly Lock _lock = new();
    private ReportingProcess? _watch;
    private volatile string? _foreign;
    private volatile Sample _last = new(0, []);
    private readonly ConcurrentQueue<Sample> _samples = new();
    private readonly string _settings;
    private volatile IReadOnlyList<ChaosNode> _nodes = [];
    private bool _servesEtcd;

    private ChaosCluster(
        IChaosNetwork network, Disks disks, Preloads preloads, ChaosTls? tls, List<ChaosNode> nodes, string settings) =>
        (Network, Disks, Preloads, Tls, All, _settings) = (network, disks, preloads, tls, nodes, settings);

    public IChaosNetwork Network { get; }

    public Disks Disks { get; }

    public Preloads Preloads { get; }

    /// <summary>Null: connections are not encrypted.</summary>
    public ChaosTls? Tls { get; }

    /// <summary>The members and spares, and during a change also the node that joins or leaves.</summary>
    public IReadOnlyList<ChaosNode> Nodes => _nodes;

    /// <summary>The nodes that have not been added yet, and the removed ones, which keep running.</summary>
    public IReadOnlyList<ChaosNode> Outside => [.. All.Except(Nodes)];

    public IReadOnlyList<ChaosNode> All { get; }

    /// <summary>The name of a node that has the data of another store, which is held against nobody's.</summary>
    public string? Foreign
    {
        get => _foreign;
        set => _foreign = value;
    }

    /// <summary>What the nodes said last.</summary>
    public Sample Last => _last;

    /// <summary>All that the nodes said.</summary>
    public IReadOnlyCollection<Sample> Samples => _samples;

    /// <summary>Two replicas at the same uid whose data differ.</summary>
    public List<string> Differences { get; } = [];

    /// <summary>How often two replicas were compared at the same uid.</summary>
    public long Compared { get; private set; }

    public string[] Contacts => [.. Nodes.Select(n => n.Address)];

    /// <summary>Where present and future nodes serve etcd's API, if they are started with it.</summary>
    public string[] EtcdEndpoints =>
        [.. All.Select(n => string.Create(
            CultureInfo.InvariantCulture, $"{Network.Host(n.Number)}:{Network.EtcdPort(n.Number)}"))];

    /// <summary>Starts the nodes.</summary>
    /// <param name="count">How many.</param>
    /// <param name="folder">Gets a folder for each.</param>
    /// <param name="network">Where they run.</param>
    /// <param name="preloads">What their processes are started with.</param>
    /// <param name="tls">Whether connections are encrypted.</param>
    /// <param name="settings">Further lines of each one's configuration.</param>
    /// <param name="etcd">Whether they serve etcd's API.</param>
    /// <param name="outside">How many more can be added later.</param>
    /// <param name="release">Their first <see cref="ChaosNode.Release"/>.</param>
    public static async Task<ChaosCluster> StartAsync(
        int count, string folder, IChaosNetwork network, Preloads preloads, bool tls, string settings = "",
        bool etcd = false, int outside = 0, string[]? release = null)
    {
        var folders = Enumerable.Range(1, count + outside).Select(n => Path.Combine(folder, $"node{n}")).ToList();
        var disks = await Disks.CreateAsync(folders);
        var certificates = tls ? new ChaosTls(folder, network, folders.Count) : null;
        var cluster = new ChaosCluster(
            network, disks, preloads, certificates,
            [.. folders.Select((f, i) => new ChaosNode(i + 1, f, network, preloads) { Release = release })], settings);
        (cluster._nodes, cluster._servesEtcd) = ([.. cluster.All.Take(count)], etcd);
        foreach (var node in cluster.Nodes)
        {
            cluster.Configure(node, $"members = {List(cluster.Nodes.Select(n => $"{n.Name}@{n.Address}"))}");
            node.Start();
        }

        cluster.Watch();
        return cluster;
    }

    /// <summary>Prepares a node from <see cref="Outside"/> to be added, and leaves it stopped.</summary>
    /// <param name="node">The node.</param>
    /// <param name="keepsData">Whether it keeps the data of its earlier membership.</param>
    /// <param name="joinsItself">Whether it asks to be added. Otherwise it waits as a spare.</param>
    public async Task AdmitAsync(ChaosNode node, bool keepsData, bool joinsItself)
    {
        await node.KillAsync();
        var data = Path.Combine(node.Folder, "data");
        if (!keepsData && Directory.Exists(data)) Directory.Delete(data, recursive: true);
        var others = List(All.Except([node]).Select(n => n.Address));
        Configure(node, $"address = \"{node.Address}\", join = {others}, spare = {(joinsItself ? "off" : "on")}");
        _nodes = [.. Nodes.Union([node])];
    }

    /// <summary>A node has been removed.</summary>
    public void Dismiss(ChaosNode node) => _nodes = [.. Nodes.Except([node])];

    /// <summary>Starts and watches a restored cluster. It uses uids again, so its digests start anew.</summary>
    public async Task WatchRestoredAsync(Func<Task> start)
    {
        await _watch!.DisposeAsync();
        _watch = null;
        lock (_lock) _digests.Clear();
        await start();
        Watch();
    }

    /// <summary>Waits for a state that a sample shows which was taken from now on.</summary>
    /// <returns>The sample; null if there was none within the time.</returns>
    public async Task<Sample?> WaitAsync(
        Func<Sample, bool> state, TimeSpan timeout, CancellationToken cancellation = default)
    {
        var from = MonotonicClock.Now;
        for (var clock = Stopwatch.StartNew();
            clock.Elapsed < timeout && !cancellation.IsCancellationRequested;
            await Task.Delay(20, CancellationToken.None))
        {
            if (_watch is { HasEnded: true })
                throw new ChaosException($"the process that watches has ended: {_watch.Error}");
            if (Last is { } sample && sample.At >= from && state(sample)) return sample;
            if (Nodes.Any(n => n.OwnExit is not null)) return null;
        }

        return null;
    }

    /// <summary>The cluster has exactly the expected nodes, and all run, and the members are ALIVE.</summary>
    public bool IsWell(Sample sample) => sample.Nodes.Length == Nodes.Count(n => !n.IsSpare)
        && Nodes.All(n => n.IsRunning
            && (n.IsSpare || sample.Nodes.Any(s => s.Node == n.Name && s.Mode == NodeMode.Alive)));

    /// <summary>The sequencer, as far as known.</summary>
    public ChaosNode? Sequencer => Nodes.FirstOrDefault(n => Last.Nodes.Any(s => s.Node == n.Name && s.IsSequencer));

    public async ValueTask DisposeAsync()
    {
        if (_watch is not null)
        {
            await _watch.EndAsync(TimeSpan.FromSeconds(10));
            await _watch.DisposeAsync();
        }

        foreach (var node in All)
        {
            await node.KillAsync();
            node.Dispose();
        }

        await Disks.DisposeAsync();
    }

    private static string List(IEnumerable<string> items) => $"[\"{string.Join("\", \"", items)}\"]";

    public void Configure(ChaosNode node, string membership) => File.WriteAllText(
        node.ConfigFile,
        $$"""
        recoverkv {
          node = {{node.Name}}
          {{membership}}
          data = "{{node.Folder}}/data"
          {{(Tls is null ? "secret = \"of the cluster under chaos\"" : "")}}
          {{TlsOf(node)}}
          chaos = on
          keep-deleted = 15s
          {{_settings}}
        }
        {{(_servesEtcd ? EtcdConfigOf(node) : "")}}
        """);

    private string EtcdConfigOf(ChaosNode node) => $$"""
        recoverkv.etcd {
          enabled = on
          host = "{{Network.Host(node.Number)}}"
          port = {{Network.EtcdPort(node.Number)}}
          tls = {{(Tls is null ? "off" : "on")}}
        }

        """;

    /// <summary>The settings of TLS.</summary>
    public string TlsOf(ChaosNode node) => Tls?.Hocon(node.Name) ?? "tls.mode = off";

    private void Watch() => _watch = ReportingProcess.Start<Sample>(
        Network.AtClients(Commands.Program("recoverkv-chaos", "watch", "--contact", string.Join(',', Contacts))),
        (_, sample) => Take(sample));

    private void Take(Sample sample)
    {
        foreach (var node in sample.Nodes.Where(n => n.Applied > 0 && n.Node != Foreign)) Compare(node);
        _samples.Enqueue(sample);
        _last = sample;
    }

    private void Compare(NodeSample node)
    {
        lock (_lock)
        {
            if (!_digests.TryGetValue(node.Applied, out var other)) _digests[node.Applied] = (node.Node, node.Digest);
            else if (other.Digest != node.Digest)
                Differences.Add($"{node.Node} and {other.Node} differ at uid {node.Applied}: "
                    + $"{node.Digest:x16}, {other.Digest:x16}");
            else if (other.Node != node.Node) Compared++;
        }
    }
}
