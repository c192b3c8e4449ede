using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Replica;

/// <summary>
/// R10: drives a replica's checkpoints. It starts one when <see cref="CheckpointPolicy"/> or a client asks for it, and
/// passes the state to the <see cref="CheckpointWriter"/> in small parts while writes continue. Only the replica's
/// actor uses it.
/// </summary>
/// <remarks>A checkpoint normally runs throttled, one part at a time. It catches up, with no pauses and several parts
/// in flight, when it is overdue or the disk is full, or when a client or a shutdown waits for it.</remarks>
/// <param name="core">The replica.</param>
/// <param name="folder">The replica's data directory.</param>
/// <param name="settings">The writes and bytes between two checkpoints.</param>
/// <param name="writer">The <see cref="CheckpointWriter"/>.</param>
/// <param name="gateway">The sender of responses to clients.</param>
/// <param name="log">The replica's log.</param>
/// <param name="last">The uid of the existing checkpoint.</param>
/// <param name="lastKeys">The number of keys in the existing checkpoint.</param>
internal sealed class Checkpointer(
    ReplicaCore core, DataFolder folder, CheckpointSettings settings, IActorRef writer, IActorRef gateway,
    ILoggingAdapter log, Uid last, long lastKeys)
{
    // A client needs a checkpoint that begins after its request. It is in _asking until one begins, and then in
    // _waiting until that one is durable.
    private const int MaxAsking = 64;
    private readonly List<(IActorRef Client, long Id)> _asking = [];
    private readonly List<(IActorRef Client, long Id)> _waiting = [];

    private const int PartRecords = 512;
    private const int PartBytes = 256 * 1024;

    // A checkpoint catches up once it is overdue by this share of `checkpoint.writes` or `checkpoint.bytes`.
    private const double CatchUpShare = 0.2;

    // Parts in flight while catching up. Under full load, the writer's request for a part queues behind batches of
    // writes, and takes about ten times as long as writing the part.
    internal const int PartsAhead = 16;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(10);

    // The minimum time between checkpoints that free little of a full disk.
    private static readonly TimeSpan FullDiskInterval = TimeSpan.FromSeconds(2);

    // The client that was just answered may be a backup. It gets this long to start reading the checkpoint before
    // another client's request replaces it.
    private static readonly TimeSpan BackupGrace = TimeSpan.FromSeconds(1);
    private TimeSpan _claimedUntil = TimeSpan.MinValue;
    private readonly CheckpointPolicy _policy = new(settings) { SavedKeys = lastKeys };
    private readonly ShrinkPolicy _shrink = new();
    private Checkpoint? _current;
    private Task? _historySynced;
    private Action? _stopAction;
    private bool _isBlocked;

    // The last checkpoint left its write-ahead log at full length, for the next one to reuse.
    private bool _hasKeptWal;

    // The last checkpoint may have left entries in the journal for peers. On a full disk the next one drops them.
    private bool _hasKeptEntries = last > Uid.Zero;

    // The existing checkpoint is damaged; the checkpoint in progress replaces a damaged one.
    private bool _isDamaged, _isAnew;

    // Until a checkpoint that began after the damage was found is durable.
    private bool _isJournalDamaged;
    private TimeSpan _notBefore = TimeSpan.MinValue;
    private Uid _lastUid = last;
    private long _lastBytes;
    private long _currentBytes;

    // The commands that the writer has not completed yet.
    private int _inFlight;
    private readonly PartsInFlight _parts = new();

    // R13: the first change in the key history of the last checkpoint.
    private long _lastChange = core.State.History.First;

    // The size of the checkpoint file.
    private long _fileBytes = new FileInfo(folder.Store) is { Exists: true } file ? file.Length : 0;

    // The time of the checkpoint that this process found, and the monotonic time of the last one that it wrote. The
    // wall clock may be set after the start.
    private readonly DateTime? _foundAt = last > Uid.Zero ? File.GetLastWriteTimeUtc(folder.Store) : null;
    private long? _savedAt;

    /// <summary>Why checkpoints cannot be written, in one line for the operator, or null.</summary>
    public string? Trouble { get; private set; }

    /// <summary>Whether the archiver is reading the checkpoint. That postpones routine checkpoints as a peer's transfer
    /// does, but not one that a client asks for.</summary>
    public bool IsHeldForArchive { get; set; }

    /// <summary>Replaces a damaged journal with the events that a new checkpoint needs.</summary>
    public Action<LogBase>? RewriteJournal { get; init; }

    /// <inheritdoc cref="DiskHistory.Sync"/>
    public Func<Task>? SyncHistory { get; init; }

    /// <summary>The memory of the parts that the writer has not completed yet.</summary>
    public long HeldBytes => _parts.HeldBytes(core.State.History);

    /// <summary>Whether no checkpoint is in progress or asked for.</summary>
    public bool IsSettled => _current is null && _stopAction is null && _asking.Count == 0;

    /// <summary>When the existing checkpoint was completed, by the wall clock; null if there is none.</summary>
    public DateTime? SavedAt => _savedAt is { } at ? DateTime.UtcNow - Stopwatch.GetElapsedTime(at) : _foundAt;

    /// <summary>Starts a checkpoint if one is due, or resumes one that had to wait.</summary>
    public void Tick(TimeSpan now)
    {
        _policy.Measure(now, core.Applied);
        core.RepairSource.Receivers.Sizes = (Bytes, _policy.JournalLimit(_fileBytes), _fileBytes);
        _shrink.IsEager = core.IsLimitedByShare && core.IsDiskFull && !_hasKeptEntries;
        if (_asking.Count > 0 && (_current is null || _isBlocked) && core.RepairSource.IsCheckpointBusy(now))
        {
            // A new checkpoint would abort the transfer.
            Answer(
                _asking, false,
                "a peer or a backup is reading its last checkpoint; try again later, or use another node");
        }

        if (core.TakesState)
            Answer(_asking, false, "this replica is still receiving its state from a peer; see "
                + $"`recoverkv status{core.Options.Remedies.SpaceArgument}`");
        if (_current is not null)
        {
            if (_isBlocked) Resume(now);
            ReportJournalFailure();
        }
        else if (_stopAction is { } then)
        {
            _stopAction = null;
            BeginLast(then);
        }
        else if (!core.TakesState && !core.IsPaused && now >= _claimedUntil
            && (_asking.Count > 0 || now >= _notBefore && (Trouble is not null || IsDue(now) || IsShrinkDue(now))))
        {
            Begin(shrinks: !core.RepairSource.IsCheckpointInUse(now) && _shrink.Begin(now, _fileBytes, core.State));
        }
        else if (_hasKeptWal && !_policy.HasWriteLoad)
        {
            _hasKeptWal = false;
            writer.Tell(CheckpointWriter.MoveLog.Instance);
        }
    }

    // The checkpoint cannot finish before the journal is writable again. Clients get an error instead of waiting.
    private void ReportJournalFailure()
    {
        if (core.JournalTrouble is not { } trouble || !_isBlocked || core.Checkpoints.MayFinish(_current!)) return;
        var why = $"the disk is not accepting writes: {trouble}";
        Answer(_waiting, false, why);
        Answer(_asking, false, why);
    }

    // Compacted changes count like writes, because a restart would read them from the checkpoint for nothing.
    private bool IsDue(TimeSpan now) => _policy.IsDue(
        Math.Max(Writes, core.State.History.First - _lastChange), Bytes, core.KeyCount,
        IsBeingRead(now) ? _fileBytes : null, core.IsDiskFull) && !core.RepairSource.Receivers.AnyAdvances(now)
        || core.IsDiskFull && _hasKeptEntries && !IsBeingRead(now);

    private bool IsBeingRead(TimeSpan now) => IsHeldForArchive || core.RepairSource.IsCheckpointInUse(now);

    // Under write load, the next regular checkpoint shrinks the file.
    private bool IsShrinkDue(TimeSpan now) =>
        !_policy.HasWriteLoad && !IsBeingRead(now) && _shrink.IsDue(now, _fileBytes, core.State);

    // The writes and bytes applied since the last checkpoint began.
    private long Writes => core.Applied - _lastUid;

    private long Bytes => core.State.AppliedBytes - _lastBytes;

    /// <summary>
    /// R8, R10: prepares a graceful stop. Writes a last checkpoint if that takes less time than the replay it saves,
    /// and then calls <paramref name="then"/>.
    /// </summary>
    public void BeginLast(Action then)
    {
        var isWorth = _isDamaged || _isAnew || _policy.IsWorthBeforeStop(Writes, core.KeyCount);
        if (isWorth && _current is null && !core.TakesState && !core.IsPaused) Begin();
        // During a pause, Tick calls this again.
        if (!isWorth || _current is null && !core.IsPaused)
        {
            then();
            return;
        }

        _stopAction = then;
    }

    /// <summary>Counts reads, so that a node that is busy with reads is not taken for idle.</summary>
    public void Read(int count) => _policy.Read(count);

    /// <summary>A client requests a checkpoint of the current state.</summary>
    public void Ask(CheckpointNode request, IActorRef client)
    {
        if (_asking.Count < MaxAsking) _asking.Add((client, request.Id));
        else client.Tell(new AdminReply(request.Id, false, "too many checkpoint requests; try again later"), gateway);
    }

    /// <summary>The replica stops. Waiting clients get an error, because their connections may stay open.</summary>
    public void Stop()
    {
        const string Why = "the replica stopped before the checkpoint was written";
        Answer(_waiting, false, Why);
        Answer(_asking, false, Why);
    }

    /// <summary>The writer has completed a command and requests more.</summary>
    public void Next(TimeSpan now)
    {
        _parts.KeepLast(--_inFlight);
        Resume(now);
    }

    private void Resume(TimeSpan now)
    {
        if (_current is not { } current) return;
        _isBlocked = false;
        var catchesUp = IsOverdue || core.IsDiskFull || _stopAction is not null || _waiting.Count + _asking.Count > 0;
        // At most two parts per call, so that the replica is never blocked for long.
        var wanted = catchesUp ? Math.Min(PartsAhead, _inFlight + 2) : 1;
        while (_inFlight < wanted && !_parts.IsFull && current.State.Next(PartRecords, PartBytes) is { } part)
        {
            _inFlight++;
            _parts.Add(part);
            writer.Tell(new CheckpointWriter.Write(part, IsThrottled: !catchesUp));
        }

        if (_inFlight > 0) return;
        // The checkpoint starts again if its file was found damaged in the meantime, or a large delete has overrun it.
        if ((_isDamaged || current.State.IsOverrun) && !core.IsPaused)
        {
            _isDamaged |= _isAnew;
            Begin();
        }
        else if (_isDamaged || !core.Checkpoints.MayFinish(current) || WouldAbortTransfer(now)) _isBlocked = true;
        else
        {
            _hasKeptWal = _stopAction is null && IsOverdue && _policy.HasWriteLoad;
            writer.Tell(new CheckpointWriter.Finish(
                new CheckpointHead(folder.PersistenceId, core.Cluster, current.State.Totals, current.Base),
                _hasKeptWal, _historySynced));
        }
    }

    // A peer is reading the existing checkpoint and would have to start over if it changed. The new one therefore
    // waits, unless it is urgent or the existing one is damaged.
    private bool WouldAbortTransfer(TimeSpan now) =>
        core.RepairSource.IsCheckpointInUse(now) && !IsDue(now) && !core.IsDiskFull && !_isAnew
        && _stopAction is null && _waiting.Count == 0
        && (_asking.Count == 0 || core.RepairSource.IsCheckpointBusy(now));

    // The rewrite of a damaged journal copies what is written during the checkpoint, while new writes wait.
    private bool IsOverdue => _isJournalDamaged || _policy.OverdueShare(Writes, Bytes) >= CatchUpShare;

    /// <summary>The existing checkpoint cannot be read. The next one is written from memory to a new file.</summary>
    public void IsDamaged(Exception cause)
    {
        if (_isDamaged || _isAnew) return;
        _isDamaged = true;
        Trouble = $"the checkpoint is damaged and is being rewritten: {cause.OneLine()}";
        log.Write(LogEvents.CheckpointDamaged, Trouble);
    }

    /// <summary>The journal cannot be replayed. A new checkpoint from memory makes its events unnecessary.</summary>
    public void JournalIsDamaged(Exception cause)
    {
        if (_isJournalDamaged) return;
        _isJournalDamaged = _isDamaged = true;
        Trouble = $"the journal is damaged and is being replaced by a checkpoint: {cause.OneLine()}";
        log.Write(LogEvents.JournalDamaged, Trouble);
    }

    /// <summary>The checkpoint is durable.</summary>
    public void Done(TimeSpan now, CheckpointWriter.Done done)
    {
        log.Write(
            LogEvents.CheckpointWritten,
            $"Checkpoint of {done.Head.Totals.Keys} keys at uid {done.Head.Base.Applied}, {ByteSize.Down(done.Bytes)}",
            ("keys", done.Head.Totals.Keys), ("uid", done.Head.Base.Applied.Value), ("bytes", done.Bytes));
        core.Checkpoints.Saved(_current!);
        if (_isJournalDamaged && !_isDamaged) RewriteJournal?.Invoke(done.Head.Base);
        _isJournalDamaged &= _isDamaged;
        _savedAt = Stopwatch.GetTimestamp();
        _shrink.Done(done.Bytes);
        (_current, _isAnew) = (null, false);
        if (!_isDamaged) Trouble = null;
        (_lastUid, _lastChange) = (done.Head.Base.Applied, done.Head.Totals.FirstChange);
        (_lastBytes, _fileBytes, _policy.SavedKeys) = (_currentBytes, done.Bytes, done.Head.Totals.Keys);
        if (core.IsDiskFull && !_hasKeptEntries && _policy.OverdueShare(Writes, Bytes) < 0)
            _notBefore = now + FullDiskInterval;
        if (_waiting.Count > 0 && _asking.Count > 0) _claimedUntil = now + BackupGrace;
        Answer(_waiting, true, $"{done.Head.Totals.Keys} keys at uid {done.Head.Base.Applied}, {done.Bytes} bytes");
        // This checkpoint may have begun long before the stop, in which case another one is worthwhile.
        if (_stopAction is not { } then) return;
        _stopAction = null;
        BeginLast(then);
    }

    /// <summary>The checkpoint failed. The previous one remains valid.</summary>
    public void Failed(TimeSpan now, Exception cause)
    {
        var wasFull = _current?.State.IsAll ?? true;
        _shrink.Failed();
        _parts.KeepLast(0);
        core.Checkpoints.Abandon();
        _current = null;
        // Try a full checkpoint. It does not depend on the existing file, which may be damaged or gone, and after large
        // deletions it may need less space.
        if (!wasFull)
        {
            if (!JournalFile.IsPassing(cause))
                log.Write(
                    LogEvents.IncrementalCheckpointFailed,
                    $"The incremental checkpoint failed; writing a full one: {cause.OneLine()}");
            if (core.IsPaused)
            {
                // Tick begins it when the request that is being applied is complete.
                _asking.AddRange(_waiting);
                _waiting.Clear();
                return;
            }

            Begin();
        }

        if (_current is not null) return;
        (_isDamaged, _isAnew) = (_isDamaged || _isAnew, false);
        var why = JournalFile.IsPassing(cause) ? JournalFile.InWords(cause, CheckpointFile.Name) : cause.OneLine();
        var trouble = $"cannot write a checkpoint (will retry): {why}";
        if (Trouble is null) log.Write(LogEvents.CheckpointFailed, trouble);
        Trouble = trouble;
        _notBefore = now + RetryInterval;
        Answer(_waiting, false, $"the checkpoint was not written: {why}");
        _stopAction?.Invoke();
        _stopAction = null;
    }

    private void Begin(bool shrinks = false)
    {
        if (_isDamaged || shrinks) core.Checkpoints.Abandon();
        // A replay reads the events of the entries that are in memory.
        if (_isJournalDamaged) core.Entries.Evict(core.Applied, 0);
        var replaces = _current is { State.IsOverrun: true };
        _current = core.Checkpoints.Begin();
        if (_current is null)
        {
            Answer(_asking, false, "this replica cannot trust the data on its disk; see "
                + $"`recoverkv status{core.Options.Remedies.SpaceArgument}`");
            return;
        }

        if (_isJournalDamaged) _current = _current with { Base = _current.Base.Cut(0) };
        _historySynced = SyncHistory?.Invoke();
        _waiting.AddRange(_asking);
        _asking.Clear();
        (_currentBytes, _inFlight, _hasKeptEntries) = (core.State.AppliedBytes, 1, !core.IsDiskFull);
        (_isAnew, _isDamaged) = (_isDamaged, false);
        writer.Tell(new CheckpointWriter.Begin(_current.State.IsAll ? null : _lastUid, _isAnew, shrinks, replaces));
    }

    private void Answer(List<(IActorRef Client, long Id)> clients, bool done, string text)
    {
        foreach (var (client, id) in clients) client.Tell(new AdminReply(id, done, text), gateway);
        clients.Clear();
    }
}
