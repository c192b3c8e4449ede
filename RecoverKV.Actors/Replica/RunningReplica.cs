using Akka.Actor;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Sequencing;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Timers;
using static RecoverKV.Actors.Replica.ReplicaContext;

namespace RecoverKV.Actors.Replica;

/// <summary>A replica after recovery: its core and the parts around it. It starts, ticks and stops them.</summary>
internal sealed class RunningReplica
{
    private readonly ReplicaContext _context;
    private readonly NodeReport _report;
    private readonly InjectedPartition _partition;
    private readonly ReplicaTicks _ticks;
    private readonly RecoveryLog _recoveryLog;
    private readonly ClientLoad _load = new();
    private readonly ClockWatch _clocks = new(TimeProvider.System, ClockWatch.SinceBoot);
    private Epoch _servedIn;
    private bool _isRestartPlanned;

    public RunningReplica(ReplicaContext context, JournalReplay replay, IActorRef journal, ITimerScheduler timers)
    {
        var (actor, settings, runtime) = (context.Actor, context.Settings, context.Host.Runtime);
        (_context, Core) = (context, replay.Core);
        Peers = new PeerLinks((ExtendedActorSystem)actor.System, settings);
        Storage = new ReplicaStorage(context, replay, journal, _load, Peers);
        _report = new NodeReport(
            Core, context.Folder, settings, context.Network, NodeMetrics.Of(actor.System), context.Host,
            () => replay.History.Figures with { IsCopying = Storage.HistoryCopy.IsActive });
        Sequencer = new SequencerLink(actor, settings, Core.Options, context.Router, Peers, () => _report.View(Now, 0));
        _partition = new InjectedPartition(context, Core, Peers, Sequencer);
        Clients = new ClientRequests(context, Core, _report, Storage, _partition, _load);
        _ticks = new ReplicaTicks(Core, timers, runtime.Tick, Now);
        _recoveryLog = new RecoveryLog(Core, NodeLogger.Of(actor.System).For("recovery"), runtime.Recovery);
    }

    public ReplicaCore Core { get; }

    public ClientRequests Clients { get; }

    public ReplicaStorage Storage { get; }

    public PeerLinks Peers { get; }

    public SequencerLink Sequencer { get; }

    public bool IsIdle => _ticks.IsIdle;

    /// <summary>Joins the cluster with what the replay has recovered.</summary>
    public void Start(JournalReplay replay)
    {
        var folder = _context.Folder;
        if (folder.HasPeerState) Core.StateInstalled();
        else _recoveryLog.Replayed(folder.Journal, replay.Checkpoint, replay.Events);
        folder.HasPeerState = false;
        Core.Start(Now, replay.LostTail(), folder.SilentSince);
        _partition.Resume();
        _context.Owner.Progress.Started(Core, Clients.Inbox);
        Follow(Core.View);
        Storage.DiskSpace.Tick(Now, isIdle: false);
        _context.Router.Replica = _context.Actor.Self;
    }

    public void Stop()
    {
        _context.Router.ReplicaStopped(hasFailed: !_isRestartPlanned);
        Clients.Stop();
        Storage.Checkpoints.Stop();
    }

    /// <summary>R8: the core has left its cluster. The node ends after a last checkpoint.</summary>
    public void Left()
    {
        _context.Owner.Progress.Left();
        _context.Owner.Leaves();
        Storage.Checkpoints.BeginLast(_context.Owner.Left);
    }

    /// <summary>R5: gives up the read lease after a pause that the monotonic clock has missed. It runs before each
    /// message, because only a pause before the arrival of a read can make that read stale.</summary>
    public void CheckClock()
    {
        if (Core.Options.ReadsByMajority || _clocks.Check() is not { } missed) return;
        Core.ClockPaused(Now);
        if (!_context.Host.Runtime.LogsClockPauses || missed < Core.Options.HeartbeatInterval) return;
        _context.Log.Write(
            LogEvents.ClockPaused,
            $"The machine was paused for {(long)missed.TotalMilliseconds} ms, or its wall clock was set forward, so "
            + "this node gave up its read lease. If machines can be paused, remove recoverkv.read-mode = lease");
    }

    /// <summary>Whether a message requires a restart from disk: with a peer's checkpoint (R10), or with the limits of
    /// the cluster that this node joins (R12).</summary>
    public bool MustRestartFor(object message)
    {
        switch (message)
        {
            case PeerEnvelope envelope when Core.View.Epoch == Epoch.Zero && HasSmallLimits(envelope.Header):
                _context.Log.Write(
                    LogEvents.ClusterLimitsAdopted, "Using the key and value limits of the existing cluster");
                _context.Folder.KeepSmallLimits();
                break;
            case CheckpointWriter.Installed { Failure: { } why }:
                _context.Log.Write(
                    LogEvents.StateInstallFailed,
                    $"Cannot install the state received from a peer (will retry): {why.OneLine()}");
                return true;
            case CheckpointWriter.Installed:
                _context.Folder.HasPeerState = true;
                _recoveryLog.Installed(Now);
                break;
            default:
                return false;
        }

        _context.Router.Gateway.Tell(new GatewayActor.PlannedRestart(_context.Actor.Parent));
        return _isRestartPlanned = true;
    }

    /// <summary>Ticks the core and all parts if a tick should follow this message.</summary>
    public void TickIfDue(object message)
    {
        var now = Now;
        if (message is AccessGate.Deferred deferred) message = deferred.Request;
        var mayCampaign = _context.Host.Runtime.Campaigns?.Note(message, Core.IsForwarding, now) == true;
        if (!_ticks.IsDueAfter(message, now) && !mayCampaign) return;
        ReportMemory();
        // A full replica gets no writes, but needs its ticks to free space and to notice that it has.
        _ticks.Tick(now, Storage.Checkpoints.IsSettled && !Core.IsDiskFull && !Storage.HistoryCopy.IsActive);
        Peers.Connect(Core, now);
        Storage.Tick(now, IsIdle);
        Clients.Tick(now);
        _load.Tick(now, Core.Committed);
        _context.Owner.Progress.Tick(Core, now);
        _recoveryLog.Tick(now);
    }

    public void BeforeEffects(TimeSpan now)
    {
        Clients.Access.Advance(now);
        Storage.Advance(now);
    }

    /// <summary>The core has produced a journal event, which is not durable yet.</summary>
    public void OnEvent(Fact journalEvent)
    {
        _report.Count(journalEvent);
        if (journalEvent is ViewAccepted accepted) Follow(accepted.View);
    }

    public void AfterEffects(TimeSpan now)
    {
        _context.Owner.Progress.Advance(Core, now);
        _ticks.Schedule(now);
        Clients.SendResponses();
        if (_servedIn == Core.View.Epoch || !Core.Serves(Now) || Core.Applied < Core.View.FirstUid.Previous) return;
        // The calls that were refused during the view change continue now.
        _servedIn = Core.View.Epoch;
        _context.Network?.Membership.Resume(_report.View(Now, 0));
    }

    private void Follow(View view)
    {
        if (view.Roster is { } roster) Peers.Follow(roster);
        _context.Owner.ViewChanged(_report.View(Now, 0));
    }

    private void ReportMemory()
    {
        try
        {
            var use = Storage.AddTo(Core.MemoryUse);
            if (_context.Host.Space.Hold(use, _context.Owner.Progress.HasServed) is { } grant) Core.Grant(grant);
        }
        catch (MemoryShortageException e)
        {
            _context.Fail(e);
        }
    }

    // Whether a peer's settings differ from this node's only by the default limits of an older cluster.
    private bool HasSmallLimits(Header peer) =>
        peer.Settings != PeerIdentity.Fingerprint(Core.Options.Agreed)
        && peer.Settings == PeerIdentity.Fingerprint(
            _context.Settings.WithLimits(areSmall: true).ProtocolOptions(Guid.Empty, 1, 0).Agreed);
}
