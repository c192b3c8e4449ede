using RecoverKV.Actors;
using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.DataDirectory;
using RecoverKV.Actors.Storage.HistoryFiles;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Server.Archive.Uploading;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>A key space on this node, be it the default one or another: its replica, store and archiver.
/// Thread-safe.</summary>
internal sealed class HostedSpace : ISpaceHost, IAsyncDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly SpaceHost _host;
    private readonly Func<SpaceRecord> _record;
    private readonly NodeLogger _log;
    private readonly NodeDisk.Account _disk;
    private volatile bool _hasServed;
    private long _closedUntil, _sequencing;

    public HostedSpace(SpaceHost host, Func<SpaceRecord> record, NodeStore store, MemoryClaim claim, NodeLogger log)
    {
        (_host, _record, Store, _log, Stopping) = (host, record, store, log, _stopping.Token);
        (Id, Claim) = (Record.Id, claim);
        if (store.Settings.Archive is { } archive) Archiver = new Archiver(store, archive, log.For("archive"));
        _disk = host.Disk.Open(() => (Claim.Use.Data, _hasServed));
    }

    /// <summary>Its id in the catalogue; empty for the default space.</summary>
    public Guid Id { get; }

    /// <summary>What its fronts call.</summary>
    public NodeStore Store { get; }

    /// <summary>Null if the node has no archive.</summary>
    public Archiver? Archiver { get; }

    public MemoryClaim Claim { get; }

    /// <inheritdoc/>
    public MemoryFigures? Memory => Claim.IsDefault ? _host.Memory.Figures : null;

    public RecoverKvNode Node => Store.Current!;

    /// <summary>Cancelled when its streams should end.</summary>
    public CancellationToken Stopping { get; }

    public SpaceRecord Record => _record();

    /// <inheritdoc/>
    public bool IsOpen => Record.Phase == SpacePhase.Open && Environment.TickCount64 >= _closedUntil;

    /// <inheritdoc/>
    public RateLimits Limits => Record is var space ? new RateLimits(space.RateLimit, space.UserRateLimit) : default;

    /// <inheritdoc/>
    public ISharedVolume Volume => _disk;

    /// <inheritdoc/>
    public HistoryDisk HistoryDisk => _host.Disk.History;

    /// <inheritdoc/>
    public ArchiveFigures? Archive => Archiver?.Figures;

    /// <summary>Whether its view has it as a member.</summary>
    public bool IsMember => Store.View is { Epoch: > 0 } view && view.Nodes.Any(node => node.Node == _host.Self);

    public Service Service => IsMember && Store.IsRunning
        && Store.Progress is { HasServed: true, HasLeft: false, CutOff.IsCancellationRequested: false }
            ? Record.Nodes.Contains(_host.Self) && !_host.Default.IsDraining ? Service.Full : Service.Leaving
            : Service.None;

    /// <summary>Starts the replica, or starts it again after it has ended.</summary>
    /// <param name="hosting">Has this instance as its space.</param>
    /// <param name="notice">If given, the start waits for a full disk instead of failing.</param>
    /// <param name="stop">Ends that wait.</param>
    /// <exception cref="NodeFailedException">Its data directory cannot be used.</exception>
    public async Task StartAsync(NodeHost hosting, Action<string>? notice, CancellationToken stop)
    {
        // Creating an actor system blocks a thread until work on the pool is done, so it must not take a pool thread.
        Store.Attach(await await OwnThread.Run(
            () => RecoverKvNode.StartAsync(
                Store.Settings, NameResolver.System, notice, stop, _log, Store.Metrics, hosting,
                _host.Default.Credentials),
            CancellationToken.None));
    }

    /// <inheritdoc/>
    public void Loaded(MemoryUse use) => Claim.Loaded(use);

    /// <inheritdoc/>
    public MemoryGrant? Hold(MemoryUse use, bool hasServed)
    {
        var quota = Record.Quota is > 0 and var recorded ? recorded : Store.Settings.Quota.Memory;
        var grant = Claim.Hold(use with { Queues = use.Queues + Volatile.Read(ref _sequencing) }, quota, hasServed);
        _hasServed = hasServed;
        _host.WarnOfMemory();
        return grant;
    }

    /// <inheritdoc/>
    public void Sequencing(long bytes) => Volatile.Write(ref _sequencing, bytes);

    /// <summary>The current view if this replica is the sequencer and no change is in progress; otherwise
    /// null.</summary>
    public async Task<ClusterView?> ListAsync()
    {
        // A space that rests has to wake first.
        for (var attempt = 1; ; attempt++, await Task.Delay(50))
        {
            var request = new MembershipRequest(0, MembershipAction.List);
            var reply = await Node.Gateway.AskAsync(request, default);
            if (reply?.Status == MembershipStatus.Done) return reply.View;
            if (reply?.Status != MembershipStatus.Pending || attempt == 5) return null;
        }
    }

    /// <summary>Asks another in-sync member to lead, if this replica does.</summary>
    public async Task HandOverAsync()
    {
        if (Store.View?.Nodes.FirstOrDefault(node => node.InSync && node.Node != _host.Self) is not { } other) return;
        var request = new MembershipRequest(0, MembershipAction.MoveSequencer) { Node = other.Node };
        await Node.Gateway.AskAsync(request, default);
    }

    /// <summary>Its status; null if it does not respond within a second.</summary>
    public async Task<NodeStatus?> StatusAsync()
    {
        var asking = Store.Gateway.StatusAsync().AsTask();
        await ((Task)asking.WaitAsync(TimeSpan.FromSeconds(1))).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return asking.IsCompletedSuccessfully ? await asking : null;
    }

    public async Task<ReplicaReport> ReportAsync()
    {
        var (status, problem) = (await StatusAsync(), _host.PortProblems.GetValueOrDefault(Id));
        var report = ReplicaReport.Of(Id, status, Store.Latency, Node.Access.State.IsEnabled, problem);
        return report with { FileBytes = _disk.FileBytes, ClaimedBytes = _disk.Claimed };
    }

    /// <summary>Turns clients away, and uploads all their writes. It stays closed for a few seconds more, in which it
    /// is to be deleted.</summary>
    /// <returns>What the archive lacks; null if it is complete.</returns>
    public async Task<string?> CompleteArchiveAsync(TimeSpan limit)
    {
        if (Archiver is null) return $"its sequencer {_host.Self} has no recoverkv.archive.url";
        _closedUntil = Environment.TickCount64 + (long)limit.TotalMilliseconds + 1000;
        var missing = await Archiver.CompleteAsync(limit);
        _closedUntil = missing is null ? Environment.TickCount64 + 15_000 : 0;
        return missing;
    }

    public Task EndStreamsAsync() => Stopping.IsCancellationRequested ? Task.CompletedTask : _stopping.CancelAsync();

    /// <summary>Uploads the last writes, hands over if it is the sequencer, and writes a last checkpoint.</summary>
    public async Task LeaveAsync()
    {
        if (Store.IsRunning && Archiver is not null) await Archiver.FlushAsync();
        if (!Store.IsRunning) return;
        // The wait is bounded, because a replica without a quorum takes seconds to give up.
        var hasPlace = await _host.Departures.WaitAsync(TimeSpan.FromSeconds(10));
        var leaving = Node.LeaveAsync();
        await Task.WhenAny(leaving, Task.Delay(TimeSpan.FromSeconds(0.5)));
        if (hasPlace) _host.Departures.Release();
        await leaving;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        if (Archiver is not null) await Archiver.DisposeAsync();
        if (Store.Current is { } node) await node.DisposeAsync();
        Claim.Dispose();
        _host.WarnOfMemory();
        _disk.Close();
        await Store.DisposeAsync();
        _stopping.Dispose();
    }
}
