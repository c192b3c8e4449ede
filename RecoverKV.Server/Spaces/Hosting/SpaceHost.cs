using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Collection;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Client;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>The spaces of this node: the default one, and the replicas that the catalogue gives it.
/// Thread-safe.</summary>
internal sealed class SpaceHost : IPoolNode, IAsyncDisposable
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(3), Interval = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan CompactionInterval = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<Guid, (ReplicaRunner Runner, Task Run)> _runners = [];
    private readonly TaskCompletionSource _loaded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stop = new();
    private readonly CancellationTokenSource _hosting;
    private readonly Wakeup _wakeup = new();
    private readonly Lazy<SpaceLinks> _links;
    private readonly NodeCalls _calls;
    private readonly NodeLogger _log;
    private readonly UsageWarning _memoryWarning;
    private readonly Task _running;
    private volatile Rebuilds? _rebuilds;

    // A quota of 0 stands for the configured one.
    private volatile SpaceRecord _defaultRecord;

    public SpaceHost(NodeStore node, NodeLogger log)
    {
        (_log, Catalogue) = (log, new LocalCatalogue(node.Settings, log.For("spaces")));
        var stored = new Lazy<LocalCatalogue>(() => ReadStoredCatalogue(node.Settings));
        Kept = new KeptReplicas(() => Loaded.IsCompleted ? Catalogue : stored.Value, Runs, Time, log.For("spaces"));
        Memory = node.Settings.NewAccount(GarbageCollector.HeapLimit);
        (Shares, _memoryWarning) = (new MemoryShares(node.Settings, Memory), new("memory", log.For("spaces")));
        Disk = new NodeDisk(node.Settings, Kept, log.For("spaces"));
        Recoveries = new RecoverySummary(node.Settings.Self.Node.Name, log.For("recovery"));
        Sweeper = new KeptSweeper(this, log.For("spaces"));
        _defaultRecord =
            new SpaceRecord(Guid.Empty, SpaceName.Default, SpacePhase.Open, 0, [node.Settings.Self.Node.Name]);
        DefaultSpace = new HostedSpace(this, () => _defaultRecord, node, Memory.OpenDefault(), log);
        Root = new PoolRoot(node);
        (_calls, Exchange) = (new NodeCalls(this, _stop.Token), new CatalogueExchange(this));
        _links = new(() => new SpaceLinks(
            new ListenerContext(Settings, node.Credentials), (space, envelope) => Find(space)?.Node.Deliver(envelope),
            _calls.ServeAsync)
        {
            Disconnected = Disconnected,
            FellSilent = CheckPeers,
        });
        Catalogue.Changed += _wakeup.Signal;
        _hosting = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, node.Superseded);
        _running = Task.Run(() => Task.WhenAll(RunAsync(_hosting.Token), Sweeper.RunAsync(_hosting.Token)));
    }

    /// <summary>The space that has the node's port and the catalogue.</summary>
    public HostedSpace DefaultSpace { get; }

    /// <summary>Its store.</summary>
    public NodeStore Default => DefaultSpace.Store;

    /// <summary>The default space, and then the others whose replicas run.</summary>
    public IEnumerable<HostedSpace> All =>
        Runners.Select(runner => runner.Replica).OfType<HostedSpace>().Prepend(DefaultSpace);

    public NodeSettings Settings => Default.Settings;

    public string Self => Settings.Self.Node.Name;

    public LocalCatalogue Catalogue { get; }

    public CatalogueExchange Exchange { get; }

    public IPoolRoot Root { get; }

    public MemoryAccount Memory { get; }

    public MemoryShares Shares { get; }

    public NodeDisk Disk { get; }

    public KeptReplicas Kept { get; }

    public KeptSweeper Sweeper { get; }

    public RecoverySummary Recoveries { get; }

    /// <summary>The spaces that reserve a part of this node.</summary>
    public IEnumerable<SpaceRecord> Placed => Catalogue.Current.Spaces.Values.Where(s => s.Hosts.Contains(Self));

    public TimeProvider Time => TimeProvider.System;

    public bool HasReplicas => !_runners.IsEmpty;

    public Action<Member>? Announced { get; set; }

    public Task Loaded => _loaded.Task;

    public SpaceLinks Links => _links.Value;

    public IEnumerable<ReplicaRunner> Runners => _runners.Select(entry => entry.Value.Runner);

    /// <summary>Replicas start two at a time, so that those that run already keep their leases.</summary>
    public SemaphoreSlim Starts { get; } = new(2);

    /// <summary>Bounds the replicas that leave at once, since each causes a view change.</summary>
    public SemaphoreSlim Departures { get; } = new(2 * CampaignLimit.Places);

    public CampaignLimit Campaigns { get; } = new();

    /// <summary>The further places of the spaces that have calls.</summary>
    public CampaignLimit CalledCampaigns { get; } = new();

    /// <summary>Why the port of a space is closed on this node.</summary>
    public ConcurrentDictionary<Guid, string> PortProblems { get; } = [];

    /// <summary>When a node last asked whether it may pass calls to this one, in milliseconds.</summary>
    public long LocatedAt { get; set; }

    public bool StopsGracefully { get; private set; }

    /// <summary>Whether this node is a spare in a pool with key spaces, and so passes on the default space's
    /// clients.</summary>
    public bool ForwardsDefault =>
        Settings.Pool.IsSpare && Default.View is { Epoch: 0 } && Catalogue.Current.Version > 0;

    /// <summary>The space with this name, or null. The default space has a record only where it is
    /// <see cref="ForwardsDefault">forwarded</see>: with an empty id, and the nodes that may have a replica.</summary>
    public SpaceRecord? Resolve(string name)
    {
        var catalogue = Catalogue.Current;
        if (name != SpaceName.Default || !ForwardsDefault) return catalogue.Spaces.GetValueOrDefault(name);
        // The pool's gossip lacks a node for some seconds after its start, so only the known spares are left out.
        var spares = Default.Current!.Network.Pool.Where(node => node.IsSpare).Select(node => node.Node);
        string[] nodes = [.. catalogue.Nodes.Keys.Except(spares)];
        return new SpaceRecord(Guid.Empty, name, SpacePhase.Open, Settings.Quota.Memory, nodes);
    }

    /// <summary>The running replica of a space; null if there is none.</summary>
    public HostedSpace? Find(Guid space) => space == Guid.Empty ? DefaultSpace : RunnerOf(space)?.Replica;

    public ReplicaRunner? RunnerOf(Guid space) => _runners.TryGetValue(space, out var entry) ? entry.Runner : null;

    /// <summary>Whether the replica of a space is running, starting or stopping.</summary>
    public bool Runs(Guid space) => _runners.TryGetValue(space, out var entry) && !entry.Run.IsCompleted;

    /// <summary>How far this node's replicas are since its start.</summary>
    /// <param name="hasCatalogue">Whether its replica of the default space has a catalogue.</param>
    public RebuildState Rebuild(bool hasCatalogue) =>
        !Loaded.IsCompleted || Default.View is not { Epoch: > 0 } && !Settings.Pool.IsSpare ? RebuildState.NoCatalogue
        : Catalogue.Current.Version > 0 ? _rebuilds is { AreDone: true } ? RebuildState.Done : RebuildState.InProgress
        : hasCatalogue || !Exchange.IsSynced && (Catalogue.Former.Count > 0 || Default.View is { Epoch: 0 })
            ? RebuildState.NoCatalogue
        : RebuildState.Done;

    public void WarnOfMemory() => _memoryWarning.Update(Memory.HasReplicas ? Memory.SharedUsed : 0, Memory.SharedLimit);

    public Guid NewId() => Guid.NewGuid();

    public Task StartAsync(Func<Task> work) => Task.Run(work);

    public Task<T> StartAsync<T>(Func<Task<T>> work) => Task.Run(work);

    public Task<NodeIdentity?> ProbeAsync(ContactPoint at) => Links.ProbeAsync(at);

    public Task<NodeResponse> CallAsync(string node, NodeCall call, CancellationToken stop) =>
        CallAsync(Catalogue.Find(node), call, CallTimeout, stop);

    public async Task<NodeResponse> CallAsync(Member? node, NodeCall call, TimeSpan timeout, CancellationToken stop)
    {
        if (node is null) return new NodeResponse("the catalogue has no address of that node", SpaceError.Unavailable);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(timeout);
        try
        {
            if (node.Node.Name == Self) return await _calls.ServeAsync(call).WaitAsync(limit.Token);
            var bytes =
                await Links.CallAsync(node, NodeJson.Encode(call), limit.Token);
            return NodeJson.Decode<NodeResponse>(bytes.Span);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or JsonException)
        {
            var cause = e is OperationCanceledException ? "it did not respond in time" : e.Message;
            return new NodeResponse($"cannot reach {node}: {cause}", SpaceError.Unavailable);
        }
    }

    /// <summary>Stops all replicas. Gracefully, their sequencers hand over first.</summary>
    public async Task StopAsync(bool isGraceful)
    {
        StopsGracefully = isGraceful;
        // Many spaces take long to leave, and the process may be killed meanwhile.
        if (isGraceful && _runners.Count > Departures.CurrentCount) await DefaultSpace.HandOverAsync();
        await _stop.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(_runners.Values.Select(entry => entry.Run));
        if (isGraceful) await Catalogue.CompactAsync();
        // Last, because the others need the node's port to hand over.
        if (isGraceful) await DefaultSpace.LeaveAsync();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await StopAsync(isGraceful: false);
        await DefaultSpace.DisposeAsync();
        if (_links.IsValueCreated) Links.Dispose();
        _hosting.Dispose();
        _stop.Dispose();
    }

    private void Disconnected(string peer)
    {
        foreach (var runner in Runners) runner.Replica?.Node.Disconnected(peer);
    }

    private void CheckPeers()
    {
        foreach (var runner in Runners) runner.Replica?.Node.CheckPeers();
    }

    // Tells what is kept before the default space has started. It changes no file, and the real load logs any damage.
    private LocalCatalogue ReadStoredCatalogue(NodeSettings settings)
    {
        var files = new CatalogueFiles(Catalogue.Root, static _ => { });
        var stored = new LocalCatalogue(settings, static _ => { }, files);
        stored.Load(files.Read()?.Cluster ?? Guid.Empty);
        return stored;
    }

    private async Task RunAsync(CancellationToken stop)
    {
        // The default space locks the data directory first.
        await Default.Started.WaitAsync(stop);
        if (Default.Current!.IsSuperseded || await Default.Current.JoinsOtherClusterAsync(stop)) return;
        Catalogue.Load(Default.Current!.Cluster);
        _loaded.SetResult();
        var (seen, announcing) = (new LocalCatalogue.Copy(Planning.Catalogue.Empty, Guid.Empty), Task.CompletedTask);
        for (var compactedAt = Time.GetTimestamp(); ;)
        {
            await Exchange.FetchAsync(stop);
            var copy = Catalogue.Own;
            var since = (copy.Cluster, copy.Catalogue.Pool) == (seen.Cluster, seen.Catalogue.Pool)
                ? seen.Catalogue.Version
                : 0;
            Follow(copy.Catalogue, since, stop);
            if (since == 0) _rebuilds = copy.Catalogue.Version == 0 ? null : new Rebuilds(this, stop);
            seen = copy;
            Recoveries.Tick(Stopwatch.GetElapsedTime(0), () => !Runners.Any(runner => runner.IsLoading));
            // A cluster that has never had a key space opens no link.
            var isInPool = copy.Catalogue.Version > 0 || Settings.Pool.IsSpare || Catalogue.HasFiles;
            if (isInPool && announcing.IsCompleted) announcing = Exchange.AnnounceAsync(stop);
            if (Time.GetElapsedTime(compactedAt) >= CompactionInterval)
            {
                await Catalogue.CompactAsync();
                compactedAt = Time.GetTimestamp();
            }

            await _wakeup.PauseAsync(isInPool ? Interval : Timeout.InfiniteTimeSpan, stop);
        }
    }

    private void Follow(Catalogue catalogue, long seen, CancellationToken stop)
    {
        var ended = _runners.Where(entry => entry.Value.Run.IsCompleted).Select(entry => entry.Key).ToList();
        foreach (var id in ended) _runners.TryRemove(id, out _);
        if (ended.Count == 0 && seen == catalogue.Version && seen > 0) return;
        Sweeper.Wakeup.Signal();
        var names = catalogue.Nodes.Keys.Where(node =>
            node != Self && catalogue.Spaces.Values.Any(space => space.RunsOn(Self) && space.RunsOn(node)));
        Member[] peers = [.. names.Select(Catalogue.Find).OfType<Member>()];
        if (peers.Length > 0 || _links.IsValueCreated) Links.Keep(peers);
        var concernsAll = seen == 0 || catalogue.Nodes.Values.Any(node => node.Version > seen);
        // By name, because a replacement stops its namesake, and gives the name back if it fails.
        var changed = catalogue.After(seen).Records.OfType<SpaceRecord>().Select(space => space.Name).ToHashSet();
        foreach (var runner in Runners.Where(runner => concernsAll || changed.Contains(runner.Name)))
            runner.Wakeup.Signal();

        // All nodes queue their starts in one order, because a replica that waits for its peers takes CPU time.
        foreach (var space in catalogue.ById.Values.Where(s => !_runners.ContainsKey(s.Id) && catalogue.Decides(s))
            .OrderBy(s => s.Name, StringComparer.Ordinal))
        {
            var mayHaveFiles = space.Version > seen || ended.Contains(space.Id);
            if (space.RunsOn(Self) || mayHaveFiles && SpaceFiles.Exist(Catalogue.DirectoryOf(space)))
            {
                var runner = new ReplicaRunner(this, space.Id, _log.ForSpace(space.Name)) { Name = space.Name };
                var run = runner.RunAsync(stop);
                _runners[space.Id] = (runner, run);
                _ = run.ContinueWith(_ => _wakeup.Signal(), TaskScheduler.Default);
            }
        }

        if (!Settings.HasAutoQuota || catalogue.Version == 0) return;
        _defaultRecord = _defaultRecord with { Quota = Shares.DefaultQuotaBeside(Placed) };
    }
}
