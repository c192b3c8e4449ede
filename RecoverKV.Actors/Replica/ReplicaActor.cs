using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Sequencing;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.HistoryFiles;
using RecoverKV.Actors.Timers;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Replica;

/// <summary>
/// The host of a <see cref="ReplicaCore"/>: feeds it inputs, journals its facts through Akka.Persistence, carries out
/// its effects. Facts are persisted without waiting for them: one request to the journal is under way, what comes
/// meanwhile makes the next, and reads never wait for the disk. A failed or rejected write stops the actor; its
/// supervisor starts it anew from what the disk has. While the node leads, a <see cref="SequencerActor"/> is its child.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "An actor ends in PostStop.")]
internal sealed partial class ReplicaActor : UntypedPersistentActor, IWithTimers
{
    /// <summary>Where messages for it go on every node: to its supervisor, which passes them on. Akka.Remote remembers
    /// the actor that it once found at a path, so that one which is started anew would never hear of its peers again.
    /// </summary>
    public const string Path = "/user/node";

    private static readonly TimeSpan StoreRetry = TimeSpan.FromSeconds(10);

    private readonly NodeSettings _settings;
    private readonly INodeOwner _owner;
    private readonly IActorRef _gateway;
    private readonly DataFolder _folder;
    private readonly ProtocolOptions _options;
    private readonly IActorRef _storeWriter;

    // Another one, before the first fact, if there is a checkpoint.
    private ReplicaCore _core;
    private readonly CheckpointSettings _checkpoint;

    // Only during recovery, because it keeps the checkpoint's head in memory.
    private JournalReplay? _replay;

    // These exist from the end of the recovery, before which no command is handled.
    private Checkpointer _checkpoints = null!;
    private DiskSpaceMonitor _room = null!;
    private DiskReads _reads = null!;
    private StateReceiver _receiver = null!;
    private NodeReport _report = null!;
    private ReplicaTicks _ticks = null!;
    private AccessGate _gate = null!;
    private TransactionQueries _transactions = null!;
    private RecoveryLog _recovery = null!;
    private HistoryRequests _historyRequests = null!;
    private ArchiveFeed? _archive;

    private readonly NodeAccess _access = NodeAccess.Of(Context.System);
    private readonly NodeHost _host = NodeHost.Of(Context.System);
    private readonly ClockWatch _clocks = new(TimeProvider.System, ClockWatch.SinceBoot);
    private readonly CancellationTokenSource _stopped = new();
    private readonly ClientLoad _load = new();
    private readonly FrontInbox _inbox = new(Context.System, Context.Self);
    private readonly Dictionary<NodeId, PeerFront> _fronts = [];
    private readonly Callers _callers;
    private readonly PeerLinks _links;
    private readonly SequencerLink _sequencer;
    private readonly MemberId _self;
    private TimeSpan _storeRetryAt = TimeSpan.MinValue;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>R8: leave in good order; the owner is told when it is done.</summary>
    public sealed class Leave
    {
        /// <summary>The only one.</summary>
        public static readonly Leave Instance = new();
    }

    /// <summary>Told to the gateway when the replica takes messages.</summary>
    public sealed record Ready(IActorRef Replica);

    /// <summary>Asks for an <see cref="Inspection"/>; for specs, from within the process only.</summary>
    public sealed class Inspect
    {
        /// <summary>The only one.</summary>
        public static readonly Inspect Instance = new();
    }

    /// <summary>How many entries peers have sent to this replica since it started, to fill its gaps (R6), and
    /// whether its timer has slowed down or its view rests.</summary>
    public sealed record Inspection(long FetchedUids, bool IsIdle, bool IsResting);

    /// <summary>Made by <see cref="PropsFor"/>.</summary>
    public ReplicaActor(
        NodeSettings settings, DataFolder folder, INodeOwner owner, IActorRef gateway)
    {
        _settings = settings = settings.WithLimits(folder.HasSmallLimits);
        _owner = owner;
        _gateway = gateway;
        _folder = folder;
        _self = folder.Member;
        PersistenceId = Identity.PersistenceIdOf(_self);
        var run = Random.Shared.NextInt64(1, long.MaxValue);
        var options = settings.ProtocolOptions(_self.Incarnation, run, (ulong)Random.Shared.NextInt64());
        var share = DiskQuota.ShareOf(folder.Path, settings.Quota.Disk);
        _checkpoint = settings.Checkpoint with { Bytes = Math.Min(settings.Checkpoint.Bytes, share) };
        var storage = Context.System.Settings.Setup.Get<CheckpointSetup>().Value;
        _options = options with
        {
            LogBytesKept = Math.Min(options.LogBytesKept, share),
            HistoryBytes = Math.Min(options.HistoryBytes, share),
            LogBytesInMemory = Math.Min(options.LogBytesInMemory, share),
            WallClock = static () => uint.CreateSaturating(TimeProvider.System.GetUtcNow().ToUnixTimeSeconds()),
            StepsOnTick = false,
            EmbedsSequencer = false,
            Campaigns = _host.Runtime.Campaigns,
            Liveness = _host.Runtime.Liveness,
            IsDelivering = (_host.Runtime.Arrivals ?? ListenerContext.Of(Context.System)?.Arrivals) is { } arrivals
                ? arrivals.IsDelivering
                : null,
            SlowUplink = storage.SlowUplink,
            Cluster = folder.Cluster,
            NewCluster = Guid.NewGuid(),
            IsSuccessor = folder.IsSuccessor,
        };
        (_core, _replay) = (new ReplicaCore(_options), new JournalReplay(folder));
        _storeWriter = Context.ActorOf(
            Props.Create(() => new CheckpointWriter(folder.Store, PersistenceId, storage))
                .WithDispatcher(AkkaConfig.StoreDispatcher),
            "store");
        _callers = new Callers(_core.Options.AnswerBytes, _access.Audit);
        _links = new PeerLinks((ExtendedActorSystem)Context.System, settings);
        _sequencer = new SequencerLink(Context, settings, _options, gateway, _links, () => ViewFor(0));
    }

    /// <inheritdoc/>
    public override string PersistenceId { get; }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    // Its first use follows the checkpoint, and precedes the replay.
    private DiskHistory History => field ??= new DiskHistory(
        _core.State, _folder, _settings,
        _host.Space.HistoryDisk ?? new HistoryDisk(_folder.Path, _settings.Quota.Sharers), TimeProvider.System, _log,
        _stopped.Token);

    // Monotonic, of the machine, so that it goes on while the process is stopped.
    private static TimeSpan Now => Stopwatch.GetElapsedTime(0);

    /// <summary>The replica under its supervisor, which starts it anew after a pause when its journal fails
    /// it.</summary>
    public static Props PropsFor(
        NodeSettings settings, DataFolder folder, INodeOwner owner, IActorRef gateway) =>
        Akka.Pattern.BackoffSupervisor.Props(
            Akka.Pattern.Backoff.OnStop(
                    Props.Create(() => new ReplicaActor(settings, folder, owner, gateway)),
                    "replica", TimeSpan.FromMilliseconds(500), TimeSpan.FromSeconds(10), 0.2, -1)
                // An exception means that the state can no longer be trusted: from the disk again, after the pause.
                .WithSupervisorStrategy(new OneForOneStrategy(_ => Directive.Stop))
                .WithAutoReset(TimeSpan.FromSeconds(30)));

    /// <inheritdoc/>
    protected override SupervisorStrategy SupervisorStrategy() => SequencerLink.Supervision;

    /// <inheritdoc/>
    protected override void OnRecover(object message)
    {
        switch (message)
        {
            case SnapshotOffer { Snapshot: RestoredReplica restored }:
                _core = new ReplicaCore(_options, restored.Base, restored.State);
                _replay!.Loaded(restored);
                break;
            case Fact fact:
                _replay!.Replayed(LastSequenceNr);
                var history = History;
                _core.Replay(fact);
                history.Drain();
                ReportMemory();
                break;
            case RecoveryCompleted when _replay!.Complete(LastSequenceNr, _core.FactCount) is { } damage:
                OnRecoveryFailure(damage);
                break;
            case RecoveryCompleted:
                Start(_replay.Restored, _replay.Events, _replay.LostTail());
                _replay = null;
                break;
        }
    }

    private void Start(RestoredReplica? restored, long events, string? lostTail)
    {
        _report = new NodeReport(
            _core, _folder, _settings, ListenerContext.Of(Context.System), NodeMetrics.Of(Context.System), _host,
            History);
        _checkpoints = new Checkpointer(
            _core, _folder, _checkpoint, _storeWriter, _gateway, _log, restored?.Base.Applied ?? Uid.Zero,
            restored?.Keys ?? 0)
        {
            RewriteJournal = from => Journal.Tell(new ReplicaJournal.Rewrite(PersistenceId, from)),
            SyncHistory = History.Sync,
        };
        var metrics = NodeMetrics.Of(Context.System);
        _ = new DiskScanner(_folder, _settings.ScanInterval, _storeWriter, Journal, metrics, _log)
            .RunAsync(_stopped.Token);
        var quota = _settings.Quota;
        var disk = new DiskQuota(_folder.Path, quota.Disk, quota.Sharers)
        {
            Shared = _host.Space.Volume,
            History = History.Disk,
        };
        _historyRequests = new HistoryRequests(_core, History, Self, Answer, _stopped.Token);
        _room = new DiskSpaceMonitor(_core, _checkpoints, _folder, disk, _host.Runtime, Self, _log);
        _reads = new DiskReads(_core, _folder, Self, _gateway, _load, _log);
        _receiver = new StateReceiver(_core, _storeWriter, _load);
        _ticks = new ReplicaTicks(_core, Timers, _host.Runtime.Tick, Now);
        _gate = new AccessGate(_core, _access.Audit, Context, () => ViewFor(0));
        _transactions = new TransactionQueries(_core.State, _access.Audit, Context);
        if (_settings.Archive is not null) _archive = new ArchiveFeed(_core, _folder, _checkpoints, _room);
        _access.State = _core.State.Access;
        _storeWriter.Tell(CheckpointWriter.MoveLog.Instance);
        // R10: an earlier run may have copied a part of a peer's state.
        if (restored?.Incoming is { } taken && taken.At > _core.Applied) _core.ResumeTransfer(taken);
        else _storeWriter.Tell(CheckpointWriter.Drop.Instance);
        _recovery = new RecoveryLog(_core, NodeLogger.Of(Context.System).For("recovery"), _host.Runtime.Recovery);
        if (_folder.HasPeerState) _core.StateInstalled();
        else _recovery.Replayed(_folder.Journal, restored, events);
        _folder.HasPeerState = false;
        _core.Start(Now, lostTail, _folder.SilentSince);
        if (_folder.HealFrom is { } peers)
        {
            _log.Write(
                LogEvents.PartitionInEffect,
                "An earlier partition command is still in effect: this node fills its gaps only from "
                + (peers.Length == 0 ? "(no peers)" : string.Join(", ", peers)));
            _core.HealFrom(Now, peers);
        }

        _owner.Progress.Started(_core, _inbox);
        Follow(_core.View);
        CarryOut();
        _room.Tick(Now, isIdle: false);
        _gateway.Tell(new Ready(Self));
    }

    /// <inheritdoc/>
    protected override void OnRecoveryFailure(Exception reason, object? message = null)
    {
        var journal = System.IO.Path.Combine(_settings.Data, JournalFile.Name);
        _owner.Failed(JournalFile.NotReplayed(journal, reason));
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _folder.SilentSince = Now;
        _stopped.Cancel();
        _owner.Progress.Stopped();
        _inbox.Close(_core);
        _callers.EndWatches(_gateway);
        if (_replay is null) _checkpoints.Stop();
        base.PostStop();
    }

    /// <inheritdoc/>
    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) =>
        _log.Write(
            LogEvents.JournalWriteFailed, cause,
            $"Cannot write journal event {sequenceNr}; this replica is temporarily out of service",
            ("sequenceNumber", sequenceNr));

    /// <inheritdoc/>
    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        _log.Write(
            LogEvents.JournalWriteRejected, cause,
            $"The journal rejected event {sequenceNr}; this replica is temporarily out of service",
            ("sequenceNumber", sequenceNr));
        throw new InvariantViolationException(
            $"journal event {sequenceNr} was rejected, so no later event may be written");
    }

    private void Tick(TimeSpan now)
    {
        ReportMemory();
        // A full replica gets no writes, but needs its ticks to free space and to notice that it has.
        _ticks.Tick(now, _checkpoints.IsSettled && !_core.IsDiskFull);
        _links.Connect(_core, now);
        _archive?.Tick(now);
        _checkpoints.Tick(now);
        _room.Tick(now, _ticks.IsIdle);
        History.Tick(_room.MaxHistoryBytes);
        _receiver.Tick();
        _callers.Tick(now);
        _load.Tick(now, _core.Committed);
        _owner.Progress.Tick(_core, now);
        _recovery.Tick(now);
    }

    private void ReportMemory()
    {
        try
        {
            var use = _core.MemoryUse;
            use = use with { Queues = use.Queues + (_checkpoints?.HeldBytes ?? 0) + History.HeldBytes };
            if (_replay is not null) _host.Space.Loaded(use);
            else if (_host.Space.Hold(use with { Incoming = _receiver.Bytes }, _owner.Progress.HasServed) is { } grant)
                _core.Grant(grant);
        }
        catch (MemoryShortageException e)
        {
            _owner.Failed(e);
            Context.Stop(Self);
        }
    }

    private ICaller Caller => _callers.Of(Sender, Now);

    // R12: whether a peer's settings differ from this node's only by the default limits of an older cluster.
    private bool HasSmallLimits(Header peer) =>
        peer.Settings != PeerIdentity.Fingerprint(_options.Agreed)
        && peer.Settings
            == PeerIdentity.Fingerprint(_settings.WithLimits(areSmall: true).ProtocolOptions(Guid.Empty, 1, 0).Agreed);

    // R12: once the view that names it is active. Nothing waits for it: until then the view itself tells.
    private void RememberStore()
    {
        var now = Now;
        if (now < _storeRetryAt || !_core.IsViewDurable || _core.KnownSequencer(now) is null) return;
        try
        {
            _folder.Cluster = _core.Cluster;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _log.Write(
                LogEvents.ClusterIdWriteFailed,
                $"Cannot write the cluster id to the data directory (will retry): {e.Message}");
            _storeRetryAt = now + StoreRetry;
        }
    }

    private void SetPartition(PartitionNode partition)
    {
        NodeId[]? reachable = partition.Cut ? [.. partition.Reachable.Select(n => new NodeId(n)).Distinct()] : null;
        var unknown = reachable?.FirstOrDefault(n => !_core.View.Lists(n) && !_options.Nodes.Contains(n));
        if (unknown is { Name: not null } node)
        {
            Sender.Tell(new AdminReply(partition.Id, false, $"{node} is not a node of this cluster"), _gateway);
            return;
        }

        if (!partition.Cut || !partition.HealingOnly)
        {
            _links.Restrict(new PeerLinks.Restriction(reachable));
            _sequencer.LinksChanged();
        }

        if (!partition.Cut || partition.HealingOnly)
        {
            _folder.HealFrom = reachable;
            _core.HealFrom(Now, reachable);
        }

        Sender.Tell(new AdminReply(partition.Id, true), _gateway);
    }

    private ClusterView ViewFor(long id) => _report.View(Now, id);
}
