using System.Diagnostics;
using System.Runtime.InteropServices;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using Akka.Persistence;
using Akka.Persistence.Sql.Journal;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage.Journal;
using RecoverKV.Actors.Threading;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Storage;

/// <summary>Passes a node's journal file to its journal actor.</summary>
/// <param name="path">The SQLite file.</param>
/// <param name="durability">What a commit waits for.</param>
/// <param name="pragmas">Further PRAGMAs of the connection, for specs.</param>
/// <param name="walQuota">The size limit of the write-ahead log, in bytes.</param>
internal sealed class ReplicaJournalSetup(string path, Durability durability, string pragmas, long walQuota) : Setup
{
    /// <summary>Opens the journal for writing.</summary>
    /// <param name="hadIoError">Whether an earlier connection had an I/O error.</param>
    /// <param name="report">Receives the errors of copying the write-ahead log.</param>
    public JournalTable OpenTable(bool hadIoError, Action<SqliteException> report)
    {
        JournalFile.Delete(path + CheckpointFile.Anew);
        var connection = Connect();
        // A log from a run with a higher limit would keep its length.
        if (walQuota < WriteAheadLog.MaxBytes)
            JournalFile.Execute(connection, $"PRAGMA journal_size_limit = {walQuota}");
        var log = new WriteAheadLog(connection, Connect, walQuota, report);
        if (hadIoError) log.Distrust();
        return new JournalTable(connection, log, new JournalCount(JournalCount.PathOf(path)));
    }

    /// <summary>The SQLite file.</summary>
    public string Path => path;

    private SqliteConnection Connect() => JournalFile.ConnectForWriting(path, durability, pragmas);
}

/// <summary>
/// The journal plugin of Akka.Persistence.Sql with a fast path. The base plugin writes through a stream, a task and
/// three actors, and replays through a compiled query and another stream. This actor inserts a request's events with
/// one prepared statement in one transaction, replays row by row, and responds directly to the replica. Both use the
/// same table and can read each other's events.
/// </summary>
/// <remarks>
/// The actor blocks on the disk, so it needs its own dispatcher. Requests run in order, so a replay never misses a
/// write in flight. A replica has one write in flight and batches further events into the next, so a slower disk gets
/// fewer, larger transactions. A write that fails on a full disk or a lock is retried here, because stopping the
/// replica would not help.
/// </remarks>
internal sealed class ReplicaJournal(Config config) : SqlWriteJournal(config)
{
    // Limits on replayed events that the replica has not applied yet. The first bounds memory, because an event may be
    // as large as batch.bytes. The second bounds the requests in them, which the garbage collector has to move.
    private const int EventsAhead = 24, RequestsAhead = 2048;
    private readonly ReplicaJournalSetup _setup = Context.System.Settings.Setup.Get<ReplicaJournalSetup>().Value;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(300);
    private readonly Strand _strand = Strands.Of(Context.System);
    private readonly ActorRefWithCell _self = (ActorRefWithCell)Context.Self;
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly NodeMetrics _metrics = NodeMetrics.Of(Context.System);
    private readonly List<IPersistentRepresentation> _events = [];
    private JournalTable? _table;
    private Func<bool>? _hasMessages;
    private Action<JournalTable>? _append;
    private long _appendedBytes;
    private bool _pluginStarted;
    private bool _hadIoError;

    // The write that is being retried.
    private WriteMessages? _held;
    private bool _replayHeld;
    private ICancelable? _later;

    /// <summary>
    /// R10: truncate the facts below <c>Before</c>, because a durable checkpoint has all entries up to the uid
    /// <c>To</c>. About <c>Next</c> bytes will be written before the next checkpoint; 0 on a full disk.
    /// </summary>
    public sealed record Truncate(string PersistenceId, long Before, long To, long Next);

    /// <summary>Replace all contents with the events that a durable checkpoint needs, to repair or erase them. The
    /// checkpoint must keep no entries for peers.</summary>
    public sealed record Rewrite(string PersistenceId, LogBase From);

    /// <summary>The response to <see cref="Rewrite"/>.</summary>
    public sealed record Rewritten(Exception? Failure);

    /// <summary>Copy the write-ahead log into the file, and begin a new one. See <see cref="WriteAheadLog.Restart"/>.
    /// </summary>
    public sealed class RestartLog
    {
        public static readonly RestartLog Instance = new();
    }

    /// <summary>The response to <see cref="RestartLog"/>, with the number of the last event.</summary>
    public sealed record LogRestarted(long Durable, TimeSpan Took);

    // The number of the last event that was written or replayed.
    private long _last;

    // The pending truncation. It runs in steps, so that no write waits for long.
    private Truncate? _truncate;
    private bool _isTruncateRecorded;
    private bool _truncateFailed;
    private ICancelable? _nextStep;

    // Bytes written since the last step. Writes could outpace steps that are driven only by the timer.
    private long _outrun;
    private const double MinStepPause = 10, MaxStepPause = 1000;

    private sealed class TruncateStep
    {
        public static readonly TruncateStep Instance = new();
    }

    private sealed class Retry
    {
        public static readonly Retry Instance = new();
    }

    /// <inheritdoc/>
    protected override bool AroundReceive(Receive receive, object message)
    {
        switch (message)
        {
            case WriteMessages request:
                Write(request);
                return true;
            case Retry:
                if (_held is { } held) Write(held);
                return true;
            case Truncate truncation:
                var isRunning = _truncate is not null;
                (_truncate, _isTruncateRecorded) = (truncation, false);
                if (!isRunning) TruncateSome();
                return true;
            case TruncateStep:
                TruncateSome();
                return true;
            case RestartLog:
                var begun = Stopwatch.GetTimestamp();
                // The scan that follows finds damage, and the next write reports any other failure.
                if (_held is null) TryDamaged(table => table.RestartLog());
                Sender.Tell(new LogRestarted(_last, Stopwatch.GetElapsedTime(begun)));
                return true;
            case Rewrite rewrite:
                Sender.Tell(new Rewritten(RewriteFile(rewrite)));
                return true;
            case ReplayMessages request:
                ReplayTo(request);
                return true;
            case IJournalMessage when !_pluginStarted:
                _pluginStarted = true;
                base.PreStart();
                Self.Forward(message);
                return true;
            default:
                return base.AroundReceive(receive, message);
        }
    }

    /// <summary>
    /// Defers starting Akka.Streams and LinqToDB until a request needs the base plugin. They take longer to start than
    /// a short journal takes to replay.
    /// </summary>
    protected override void PreStart()
    {
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _later?.Cancel();
        _nextStep?.Cancel();
        Close();
        base.PostStop();
    }

    private void Write(WriteMessages request)
    {
        var begun = Stopwatch.GetTimestamp();
        CollectEvents(request);
        _appendedBytes = 0;
        var failure = Try(_append ??= table => _appendedBytes = table.Append(CollectionsMarshal.AsSpan(_events)));
        if (failure is null && _events is [.., var last]) _last = last.SequenceNr;
        _events.Clear();
        if (failure is null) _metrics.JournalSynced(begun);
        if (failure is not null && IsRetried(failure))
        {
            if (_held is null)
            {
                _logger.Write(
                    LogEvents.JournalWriteDelayed,
                    $"Cannot write to {_setup.Path}: {JournalFile.InWords(failure)}. Pending writes will be retried",
                    ("path", _setup.Path));
                request.PersistentActor.Tell(new JournalTrouble(JournalFile.InWords(failure)), Self);
            }

            _held = request;
            Later(Retry.Instance, Self);
            return;
        }

        if (_held is not null)
        {
            if (failure is null)
                _logger.Write(
                    LogEvents.JournalWriteResumed, $"{_setup.Path} is accepting writes again", ("path", _setup.Path));
            request.PersistentActor.Tell(new JournalTrouble(null), Self);
            _held = null;
        }

        // If the strand is idle, this thread runs the replica up to its next write, which saves a thread wake-up.
        _strand.ExecuteHere(new JournalResponse(request, failure), _hasMessages ??= () => _self.Underlying.HasMessages);
        // The response has already been dispatched, so copying the log does not delay it.
        _table?.MoveLog();
        if (_truncate is not null && (_outrun += _appendedBytes) >= JournalTable.TruncateStepBytes) TruncateSome();
    }

    private void ReplayTo(ReplayMessages request)
    {
        // The replica that requested the held write has stopped.
        _held = null;
        var (highest, sent) = (0L, 0L);
        var failure = Try(table => highest = Replay(table, request, ref sent));
        if (failure is not null && sent == 0 && IsRetried(failure))
        {
            if (!_replayHeld)
                _logger.Write(
                    LogEvents.JournalReadDelayed,
                    $"Cannot read {_setup.Path} (will retry): {JournalFile.InWords(failure)}", ("path", _setup.Path));
            _replayHeld = true;
            Later(request, Sender);
            return;
        }

        _replayHeld = false;
        if (failure is null) _last = highest;
        request.PersistentActor.Tell(
            failure is null ? new RecoverySuccess(highest) : new ReplayMessagesFailure(failure), ActorRefs.NoSender);
    }

    // Truncation frees space, so it is retried on a full disk, as after any transient failure. Other failures stop it
    // until the next checkpoint.
    private void TruncateSome()
    {
        if (_truncate is not { } truncation) return;
        _nextStep?.Cancel();
        // Delete twice as much as was written, so that truncation catches up.
        var bytes = Math.Max(JournalTable.TruncateStepBytes, 2 * _outrun);
        _outrun = 0;
        var begun = Stopwatch.GetTimestamp();
        var isMore = false;
        var failure = Try(table =>
        {
            // Record the truncation point once, before deleting any fact.
            if (!_isTruncateRecorded)
                table.RecordTruncation(truncation.PersistenceId, truncation.Before, truncation.To);
            _isTruncateRecorded = true;
            isMore = table.Truncate(truncation.PersistenceId, truncation.Before, truncation.Next, bytes);
        });
        if (failure is not null && !_truncateFailed)
            _logger.Write(
                LogEvents.JournalTruncationFailed,
                $"Cannot truncate {_setup.Path} at the moment: {JournalFile.InWords(failure)}", ("path", _setup.Path));
        _truncateFailed = failure is not null;
        if (failure is not null && JournalFile.IsPassing(failure))
        {
            // After a full copy, SQLite restarts the write-ahead log from its first frame, which needs no more space.
            _table?.MoveWholeLog();
            _nextStep = Context.System.Scheduler.ScheduleTellOnceCancelable(Pause, Self, TruncateStep.Instance, Self);
            return;
        }

        if (!isMore)
        {
            _truncate = null;
            _table?.MoveLog();
            return;
        }

        // Clients are waiting for the space.
        if (truncation.Next == 0)
        {
            _table?.MoveLog();
            Self.Tell(TruncateStep.Instance);
            return;
        }

        // Timed steps take at most a fifth of the time. The pause is capped, because a disk stall says nothing about
        // the next step.
        var pause = 4 * Stopwatch.GetElapsedTime(begun).TotalMilliseconds;
        _nextStep = Context.System.Scheduler.ScheduleTellOnceCancelable(
            TimeSpan.FromMilliseconds(Math.Clamp(pause, MinStepPause, MaxStepPause)), Self, TruncateStep.Instance,
            Self);
        _table?.MoveLog();
    }

    private Exception? RewriteFile(Rewrite rewrite)
    {
        var path = _setup.Path;
        var failure = TryDamaged(table => table.Rewrite(path, rewrite.PersistenceId, rewrite.From, _last));
        if (failure is not null)
            _logger.Write(
                LogEvents.JournalRewriteFailed, $"Cannot rewrite {path} (will retry): {failure.OneLine()}",
                ("path", path));
        else _logger.Write(LogEvents.JournalRewritten, $"{path} has been rewritten", ("path", path));
        return failure;
    }

    // Damage leaves the connection open, because its cache may have the only intact copy of a page.
    private Exception? TryDamaged(Action<JournalTable> action)
    {
        Exception? damage = null;
        return Try(table =>
        {
            try
            {
                action(table);
            }
            catch (Exception e) when (JournalFile.IsOfTheDisk(e))
            {
                damage = e;
            }
        }) ?? damage;
    }

    private void Later(object message, IActorRef sender) =>
        _later = Context.System.Scheduler.ScheduleTellOnceCancelable(Pause, Self, message, sender);

    private Exception? Try(Action<JournalTable> action)
    {
        try
        {
            _table ??= _setup.OpenTable(_hadIoError, ReportFailedCopy);
            _table.Recover();
            action(_table);
            return null;
        }
        catch (WalNotCopiedException e)
        {
            return e;
        }
        catch (SqliteException e) when (JournalFile.IsPassing(e))
        {
            // SQLite opens an unwritable file read-only and never retries, so a new connection is needed.
            if (JournalFile.IsReadOnly(e)) Close();
            return e;
        }
#pragma warning disable CA1031 // Every failed write or incomplete read must be reported to the replica.
        catch (Exception e)
#pragma warning restore CA1031
        {
            // The failed connection's cache may not match the file. A new connection reads it again.
            _hadIoError |= JournalFile.IsIoError(e);
            Close();
            return e;
        }
    }

    private static bool IsRetried(Exception failure) =>
        failure is WalNotCopiedException || JournalFile.IsPassing(failure);

    private void ReportFailedCopy(SqliteException failure) => _logger.Write(
        LogEvents.WalCopyFailed,
        $"Cannot copy the write-ahead log into {_setup.Path} (will retry): {failure.OneLine()}", ("path", _setup.Path));

    private void Close()
    {
        _table?.Dispose();
        _table = null;
    }

    private void CollectEvents(WriteMessages request)
    {
        foreach (var envelope in JournalResponse.EnvelopesOf(request))
        {
            if (envelope is not AtomicWrite write) continue;
            var events = JournalResponse.EventsOf(write);
            for (var i = 0; i < events.Count; i++) _events.Add(events[i]);
        }
    }

    private static long Replay(JournalTable table, ReplayMessages request, ref long sent)
    {
        var (replica, id) = (request.PersistentActor, request.PersistenceId);
        var highest = table.Highest(id);
        var last = Math.Min(request.ToSequenceNr, highest);
        var left = request.Max;
        // The first event after a checkpoint must exist. Without a checkpoint, the replica checks the count.
        var order = new EventOrder(request.FromSequenceNr - 1);
        foreach (var row in left == 0 ? [] : table.Read(id, request.FromSequenceNr, last))
        {
            order.Add(row);
            sent++;
            WaitForReplica(replica, row.Fact);
            replica.Tell(
                new ReplayedMessage(new Persistent(row.Fact, row.Number, id, "", false, null, row.Writer)),
                ActorRefs.NoSender);
            if (--left == 0) return highest;
        }

        if (left > 0) order.End(last);
        return highest;
    }

    private static void WaitForReplica(IActorRef replica, Fact next)
    {
        if (replica is not ActorRefWithCell local) return;
        var requests = (next as EntriesAppended)?.Batch.Requests.Count ?? 0;
        var ahead = Math.Clamp(RequestsAhead / (requests + 1), 1, EventsAhead);
        var wait = new SpinWait();
        while (local.Underlying.NumberOfMessages > ahead && !local.IsTerminated) wait.SpinOnce();
    }
}
