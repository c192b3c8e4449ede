using Akka.Actor;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Scan;
using static RecoverKV.Actors.Replica.ReplicaContext;

namespace RecoverKV.Actors.Replica;

/// <summary>A replica's work on disk, other than appending to the journal: checkpoints, state transfers, disk space,
/// history files and the archive's feed. The work runs on other threads, and its results come back as
/// messages.</summary>
internal sealed class ReplicaStorage
{
    private static readonly TimeSpan ClusterIdRetry = TimeSpan.FromSeconds(10);

    private readonly ReplicaContext _context;
    private readonly ReplicaCore _core;
    private readonly IActorRef _journal, _writer;
    private readonly StateReceiver _incoming;
    private readonly HistorySource _historySource;
    private readonly ArchiveFeed? _archive;
    private readonly long _checkpointBytes;
    private (Epoch Epoch, long Round) _heartbeat;
    private TimeSpan _clusterIdRetryAt = TimeSpan.MinValue;

    public ReplicaStorage(
        ReplicaContext context, JournalReplay replay, IActorRef journal, ClientLoad load, PeerLinks peers)
    {
        var (actor, settings, folder, _, router, stopped) = context;
        (_context, _core, _journal, History) = (context, replay.Core, journal, replay.History);
        (_writer, var log) = (context.CheckpointWriter, context.Log);
        _checkpointBytes = Math.Min(settings.Checkpoint.Bytes, context.DiskShare);
        Checkpoints = new Checkpointer(
            _core, folder, settings.Checkpoint with { Bytes = _checkpointBytes }, _writer, router.Gateway, log,
            replay.Checkpoint?.Base.Applied ?? Uid.Zero, replay.Checkpoint?.Keys ?? 0)
        {
            RewriteJournal = from =>
                journal.Ask<ReplicaJournal.Rewritten>(new ReplicaJournal.Rewrite(folder.PersistenceId, from), stopped),
            SyncHistory = History.Sync,
        };
        var quota = new DiskQuota(folder.Path, settings.Quota.Disk, settings.Quota.Sharers)
        {
            Shared = context.Host.Space.Volume,
            History = History.Disk,
            Checkpoints = folder.Checkpoints,
        };
        DiskSpace = new DiskSpaceMonitor(_core, Checkpoints, folder, quota, context.Host.Runtime, actor.Self, log);
        Reads = new DiskReads(_core, folder, actor.Self, router.Gateway, load, log);
        _incoming = new StateReceiver(_core, _writer, load);
        HistoryCopy = new HistoryCopy(_core, History, actor.Self, Send, log);
        _historySource = new HistorySource(_core, History, HistoryCopy, actor.Self, Send);
        if (settings.Archive is not null) _archive = new ArchiveFeed(_core, folder);
        _ = new DiskScanner(folder, settings.ScanInterval, _writer, journal, NodeMetrics.Of(actor.System), log)
            .RunAsync(stopped);
        // R10: an earlier run may have copied a part of a peer's checkpoint.
        if (replay.Checkpoint?.Incoming is { } taken && taken.At > _core.Applied) _core.ResumeTransfer(taken);
        else _writer.Tell(CheckpointWriter.Drop.Instance);

        void Send(NodeId to, PeerMessage message) => peers.Send(new PeerEnvelope(_core.HeaderTo(to), message));
    }

    public Checkpointer Checkpoints { get; }

    public DiskSpaceMonitor DiskSpace { get; }

    public DiskReads Reads { get; }

    public DiskHistory History { get; }

    public HistoryCopy HistoryCopy { get; }

    /// <summary>Adds the memory of what waits for the disk.</summary>
    public MemoryUse AddTo(MemoryUse use) =>
        use.Receiving(_incoming.Bytes) with { Queues = use.Queues + Checkpoints.HeldBytes + History.HeldBytes };

    public void Tick(TimeSpan now, bool isIdle)
    {
        Checkpoints.Tick(now);
        DiskSpace.Tick(now, isIdle);
        History.Tick(DiskSpace.MaxHistoryBytes);
        HistoryCopy.Tick(now);
        _incoming.Tick();
    }

    /// <summary>The core has handled an input.</summary>
    public void Advance(TimeSpan now)
    {
        _archive?.Advance();
        if (_core.LastHeartbeat == _heartbeat) return;
        _heartbeat = _core.LastHeartbeat;
        if (_context.Folder.Cluster != _core.Cluster) SaveClusterId(now);
    }

    /// <summary>Returns false if the message is not about storage.</summary>
    public bool TryReceive(object message)
    {
        switch (message)
        {
            case CheckpointWriter.More: Checkpoints.Next(); break;
            case CheckpointWriter.Offered: Checkpoints.Offered(); break;
            case CheckpointWriter.Done done: Checkpoints.Done(Now, done); break;
            case CheckpointWriter.Failed failed: Checkpoints.Failed(Now, failed.Cause); break;
            case JournalTrouble trouble: _core.DiskTrouble(Now, trouble.What); break;
            case DiskSpaceMonitor.Seen seen: DiskSpace.End(Now, seen); break;
            case ArchiveFeed.Request request: _archive?.Handle(Now, request, _context.Actor.Sender); break;
            case DiskReads.Result result:
                if (Reads.Take(Now, result) is { } cause) Checkpoints.CheckpointIsDamaged(cause);
                break;
            case DiskScan.Damage damage:
                // A replica that has withdrawn writes no checkpoint, and has reported its loss.
                if (_core.HasLostData) break;
                if (damage.IsOfJournal) Checkpoints.JournalIsDamaged(damage.Cause);
                else Checkpoints.CheckpointIsDamaged(damage.Cause);
                break;
            case CheckpointWriter.Taken taken:
                if (taken.Failure is { } failure)
                    _context.Log.Write(
                        LogEvents.StateTransferFailed,
                        $"The state transfer from a peer failed (will retry): {failure.OneLine()}");
                _incoming.Taken(Now, taken);
                break;
            default:
                return false;
        }

        return true;
    }

    public void CarryOut(Effect effect)
    {
        switch (effect)
        {
            case Effect.ServeFromJournal serve: Reads.Serve(serve); break;
            case Effect.ServeState serve: Reads.Serve(serve); break;
            case Effect.TakeState take: _incoming.Take(take); break;
            case Effect.CopyHistory(var peer, FetchHistory request): _historySource.Serve(peer, request); break;
            case Effect.CopyHistory(var peer, HistoryPart part): HistoryCopy.Take(peer, part); break;
            case Effect.DropState: _writer.Tell(CheckpointWriter.Drop.Instance); break;
            case Effect.InstallState install:
                _writer.Tell(new CheckpointWriter.Install(
                    new CheckpointHead(_context.Folder.PersistenceId, _core.Cluster, install.Totals, install.Base)));
                break;
            case Effect.Forget(var before, var to):
                _journal.Tell(new ReplicaJournal.Truncate(
                    _context.Folder.PersistenceId, before, to.Value, _core.IsDiskFull ? 0 : _checkpointBytes));
                break;
        }
    }

    // R12: saved once the view that names the cluster is active. Nothing waits for it, because the view has the id too.
    private void SaveClusterId(TimeSpan now)
    {
        if (now < _clusterIdRetryAt || !_core.IsViewDurable || _core.KnownSequencer(now) is null) return;
        try
        {
            _context.Folder.Cluster = _core.Cluster;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _context.Log.Write(
                LogEvents.ClusterIdWriteFailed,
                $"Cannot write the cluster id to the data directory (will retry): {e.Message}");
            _clusterIdRetryAt = now + ClusterIdRetry;
        }
    }
}
