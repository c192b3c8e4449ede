using System.Diagnostics;
using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Threading;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Spaces.Planning;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>
/// Keeps this node's replica of one space running, and makes the space's membership changes while it is the sequencer.
/// It deletes the replica only when the space is erased, or when the space's own sequencer says that this node is no
/// member. A failure affects no other space.
/// </summary>
internal sealed class ReplicaRunner(SpaceHost host, Guid id, NodeLogger logger)
{
    private static readonly TimeSpan Busy = TimeSpan.FromMilliseconds(250), Idle = TimeSpan.FromSeconds(10);

    // For how long a member stays after the last change, so that every node routes new calls to the others first.
    private static readonly TimeSpan Changeover = TimeSpan.FromSeconds(1.5);

    private static readonly TimeSpan MemoryPoll = TimeSpan.FromSeconds(3);

    private readonly Action<LoggedEvent> _log = logger.For("spaces");
    private readonly RepeatedProblem _refusals = new(LogEvents.CatalogueFailed, logger.For("spaces"));
    private readonly Stopwatch _sinceChange = Stopwatch.StartNew();
    private (long Wish, long View, int Members) _seen;
    private volatile HostedSpace? _replica;
    private MemoryWait? _wait;
    private bool _isWaitLogged;

    public required string Name { get; init; }

    public Wakeup Wakeup { get; } = new();

    /// <summary>Null while it is not running.</summary>
    public HostedSpace? Replica => _replica;

    /// <summary>Why it is not running.</summary>
    public string Problem { get; private set; } = "it is starting";

    /// <summary>Whether it has failed at least once.</summary>
    public bool HasFailed { get; private set; }

    public SpaceRecord Record => host.Catalogue.RecordOf(id);

    public bool IsLoading => !HasFailed && Record.Phase == SpacePhase.Open && _replica?.Node.View is null;

    private bool IsNodeBusy => SpaceQueue.Shared.IsLong || host.Campaigns.IsReached(Stopwatch.GetElapsedTime(0));

    private string Data => host.Catalogue.DirectoryOf(Record);

    /// <summary>Ends when the replica is deleted or orphaned, or the node stops.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        var failures = new RepeatedProblem(LogEvents.SpaceFailed, _log);
        while (!stop.IsCancellationRequested && host.Catalogue.Current.Decides(Record))
        {
            var pause = Idle;
            try
            {
                if (await TryRetireAsync(stop)) return;
                pause = await StepAsync(stop);
            }
            catch (Exception e)
            {
                (Problem, HasFailed) = (FailureText.Describe(e), true);
                if (!stop.IsCancellationRequested) failures.Report($"{Problem} (will retry)");
            }

            await Wakeup.PauseAsync(pause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (_replica is { } replica && host.StopsGracefully)
            await replica.LeaveAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        else if (!stop.IsCancellationRequested && _replica?.Archiver is { } archiver)
            await archiver.FlushAsync();
        await StopAsync();
    }

    private async Task<TimeSpan> StepAsync(CancellationToken stop)
    {
        if (_replica is { Claim: { IsStopped: true } stopped })
        {
            _wait = new MemoryWait(stopped.Use.Stored, stopped.Use.Stored);
            (Problem, HasFailed) = (MemoryAccount.Stopped, true);
            await StopAsync();
            // Data that only failed to open is tried again at the node's next start.
            if (stopped.IsOpened) _wait.Write(Data);
            return MemoryPoll;
        }

        if (_replica is null && _wait is null && (_wait = MemoryWait.Read(Data)) is not null)
        {
            (Problem, HasFailed) = (MemoryAccount.Stopped, true);
            return Busy;
        }

        if (_replica is { Node.Completion: { IsCompleted: true } ended })
        {
            await StopAsync();
            await ended;
        }

        var space = Record;
        if (space.IsRestoredOn(host.Self) && !Directory.Exists(Data))
        {
            Problem = "it is waiting for the backup";
            return Busy;
        }

        if (_replica is null && await ClaimMemoryAsync(stop) is { } claim) _replica = await StartAsync(claim, stop);
        if (_replica is not { } replica) return MemoryPoll;
        var catalogue = host.Catalogue.Current;
        // Clients prefer the replicas of their zone.
        replica.Node.Network.Pool =
        [
            .. space.Nodes.Select(name => catalogue.Nodes[name]).Where(node => node.Zone.Length > 0)
                .Select(node => new PoolMember(node.Name, node.Address, node.Zone, "", true, false)),
        ];
        if (replica.Node.View is not { Epoch: > 0 } view) return Busy;
        if (space.Phase == SpacePhase.Founding || Reconciler.NextChange(catalogue, space, view) is null)
            return space.Nodes.Contains(host.Self) ? Idle : Busy;
        await ChangeMembersAsync(replica, space, stop);
        return Busy;
    }

    private async Task<MemoryClaim?> ClaimMemoryAsync(CancellationToken stop)
    {
        if (_wait is null || !Directory.Exists(Data)) return host.Memory.Open(Wakeup.Signal);
        // What is left is known only when the others have their data.
        if (host.Default.View is null || host.Runners.Any(runner => runner.IsLoading)) return null;
        var needed = await _wait.NeededAsync(host, Record, stop);
        if (host.Memory.TryResume(needed, Wakeup.Signal) is { } claim) return claim;
        Problem = host.Memory.Describe(needed);
        if (!_isWaitLogged) _log(new LoggedEvent(LogEvents.ReplicaLacksMemory, $"The replica waits; {Problem}"));
        _isWaitLogged = true;
        return null;
    }

    private async Task<HostedSpace> StartAsync(MemoryClaim claim, CancellationToken stop)
    {
        await host.Starts.WaitAsync(stop);
        HostedSpace? replica = null;
        try
        {
            MemoryWait.Delete(Data);
            (_wait, _isWaitLogged) = (null, false);
            // The replicas that run already get their sequencers first.
            for (var i = 0; i < 20 && IsNodeBusy; i++) await Task.Delay(Busy / 4, stop);
            var space = Record;
            var founders = space.Founders();
            var settings = host.Settings.ForSpace(
                space.Name, id, Data, space.Quota, [.. founders.Select(node => host.Catalogue.Find(node)!)], EtcdUrls);
            replica = new HostedSpace(host, () => Record, new NodeStore(settings), claim, logger);
            var runtime = SpaceRuntime.OfAdditional(
                message => Send(message, settings.Memory.Cap(Use.PeerLink)), new(host.Campaigns, host.CalledCampaigns));
            runtime = runtime with
            {
                Liveness = host.Links.Liveness,
                Arrivals = host.Links.Arrivals,
                Recovery = host.Recoveries.For(space.Name),
            };
            await replica.StartAsync(
                new NodeHost { Space = replica, Runtime = runtime, ServesEtcd = settings.Etcd.Enabled }, null, stop);
            replica.Node.MembershipChanged += _ => Wakeup.Signal();
            _ = replica.Node.Completion.ContinueWith(_ => Wakeup.Signal(), TaskScheduler.Default);
            return replica;
        }
        catch
        {
            if (replica is not null) await replica.DisposeAsync();
            claim.Dispose();
            throw;
        }
        finally
        {
            host.Starts.Release();
        }
    }

    private void Send(PeerEnvelope message, long maxBytes)
    {
        // Not the view's address, which changes only with a quorum.
        if (host.Catalogue.Find(message.Header.To.Name) is { } peer) host.Links.Send(peer, id, message, maxBytes);
    }

    private IReadOnlyList<string> EtcdUrls()
    {
        var (etcd, space) = (host.Settings.Etcd, Record);
        var own = etcd.Advertised.FirstOrDefault(at => at.Node.Name == host.Self);
        var scheme = etcd.Tls ? "https" : "http";
        return space.EtcdPort > 0
            ? [$"{scheme}://{(own ?? host.Settings.Self).Host}:{space.EtcdPort + etcd.SpacePortOffset}"]
            : etcd.SpaceDomain.Length > 0 ? [$"{scheme}://{space.Name}.{etcd.SpaceDomain}:{own?.Port ?? etcd.Port}"]
            : [];
    }

    private async Task StopAsync()
    {
        if (Interlocked.Exchange(ref _replica, null) is not { } replica) return;
        var recovery = replica.Node.Runtime.Recovery;
        await replica.DisposeAsync();
        recovery?.Stopped();
    }

    private async Task ChangeMembersAsync(HostedSpace replica, SpaceRecord space, CancellationToken stop)
    {
        var led = await replica.ListAsync();
        var view = led ?? replica.Node.View!;
        if (_seen != (_seen = (space.Version, view.MembershipVersion, view.Nodes.Count))) _sinceChange.Restart();
        if (led is null || Reconciler.NextChange(host.Catalogue.Current, space, led) is not { } change) return;
        if (change.Action == MembershipAction.Remove
            && (_sinceChange.Elapsed < Changeover || await CopiesHistoryAsync(replica, space, stop)))
            return;
        if (await replica.Node.Gateway.SendAsync(change, stop)
            is { Status: MembershipStatus.Invalid or MembershipStatus.InUse } refusal)
            _refusals.Report($"Cannot change the members to those of the catalogue (will retry): {refusal.Reason}");
    }

    // The member that leaves may have the only history files. Followers copy them from the sequencer.
    private static async Task<bool> CopiesHistoryAsync(HostedSpace sequencer, SpaceRecord space, CancellationToken stop)
    {
        var own = (await sequencer.StatusAsync())?.Figures?.History;
        if (own is not { IsCopying: false, DiskBytes: > 0 }) return own is { IsCopying: true };
        await using var client = await sequencer.Store.ConnectAsync(Principal.Node, stop);
        return (await client.GetStatusAsync(stop)).Nodes
            .Any(node => space.Nodes.Contains(node.Node)
                && node is { IsServing: true, Figures.History.IsCopying: true });
    }

    private async Task<bool> TryRetireAsync(CancellationToken stop)
    {
        if (!await host.IsUnwantedAsync(Record, stop)) return false;
        await StopAsync();
        // While it ran, a sequencer with an old catalogue could have made it a member again.
        if (!await host.IsUnwantedAsync(Record, stop)) return false;
        await OwnThread.Run(() => SpaceFiles.Delete(Data));
        var reason = Record.Phase == SpacePhase.Deleted ? "the space is deleted" : "the replica has moved";
        _log(new LoggedEvent(LogEvents.SpaceDataDeleted, $"Deleted {Data}, because {reason}"));
        return true;
    }
}
