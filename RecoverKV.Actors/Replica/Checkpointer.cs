using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Disk;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Replica;

/// <summary>
/// R10: drives a replica's checkpoints. It starts one when <see cref="CheckpointPolicy"/> or a client asks for it, and
/// passes the state to the <see cref="CheckpointWriter"/> in small parts while writes continue. Only the replica's
/// actor uses it.
/// </summary>
/// <remarks>A checkpoint normally runs throttled, one part at a time. It catches up, with no pauses and several parts
/// in flight, when it is overdue or the disk is full, when writes threaten to overrun its capture, or when a client or
/// a shutdown waits for it.</remarks>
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
    // _waiting until that one is durable, or for a backup until it can be read.
    private const int MaxAsking = 64;
    private readonly CheckpointRequests _asking = new(gateway), _waiting = new(gateway);

    private const int PartRecords = 512;
    private const int PartBytes = 256 * 1024;

    // A checkpoint catches up once it is overdue by this share of the writes or bytes between two.
    private const double CatchUpShare = 0.2;

    // Parts in flight while catching up. Under full load, the writer's request for a part queues behind batches of
    // writes, and takes about ten times as long as writing the part.
    internal const int PartsAhead = 16;

    // Enough for that many parts, unless their values are large.
    private const long MaxBytesAhead = 8 * 1024 * 1024;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(10);

    // The minimum pause between checkpoints that free little of a full disk, and as a multiple of their duration.
    private const int FullDiskFactor = 4;
    private static readonly TimeSpan FullDiskInterval = TimeSpan.FromSeconds(2);

    private readonly CheckpointPolicy _policy = new(settings)
    {
        Saved = (lastKeys, new FileInfo(folder.Store) is { Exists: true } file ? file.Length : 0),
    };

    // The sizes of the commands that the writer has not completed yet.
    private readonly Queue<long> _inFlight = new();
    private Attempt? _current;
    private Action? _stopAction;
    private bool _isBlocked;

    // The last checkpoint may have left entries in the journal for peers. On a full disk the next one drops them.
    private bool _hasKeptEntries = last > Uid.Zero;

    // Each until a checkpoint that began after the damage was found is durable.
    private int _damageFound, _damageRepaired;
    private bool _isJournalDamaged;
    private TimeSpan _notBefore = TimeSpan.MinValue;
    private Uid _lastUid = last;
    private long _lastBytes;

    // R13: the first change in the key history of the last checkpoint.
    private long _lastChange = core.State.History.First;

    // The time of the checkpoint that this process found, and the monotonic time of the last one that it wrote. The
    // wall clock may be set after the start.
    private readonly DateTime? _foundAt = last > Uid.Zero ? File.GetLastWriteTimeUtc(folder.Store) : null;
    private long? _savedAt;

    /// <summary>The checkpoint in progress, with the applied bytes and the damage found when it began.</summary>
    private sealed record Attempt(
        Checkpoint Checkpoint, long AppliedBytes, int Damage, bool RewritesJournal, Task? HistorySynced)
    {
        public long BegunAt { get; } = Stopwatch.GetTimestamp();

        /// <summary>Whether writes have pressed or overrun a capture of this checkpoint.</summary>
        public bool IsPressed { get; set; }
    }

    /// <summary>Why checkpoints cannot be written, in one line for the operator, or null.</summary>
    public string? Trouble { get; private set; }

    /// <inheritdoc cref="CheckpointPolicy.SpareBytes"/>
    public long SpareBytes
    {
        get => _policy.SpareBytes;
        set => _policy.SpareBytes = value;
    }

    /// <summary>Replaces the journal's contents with the events that a new checkpoint needs.</summary>
    public Func<LogBase, Task<ReplicaJournal.Rewritten>>? RewriteJournal { get; init; }

    /// <inheritdoc cref="DiskHistory.Sync"/>
    public Func<Task>? SyncHistory { get; init; }

    /// <summary>The memory of the parts that the writer has not completed yet.</summary>
    public long HeldBytes => _inFlight.Sum();

    /// <summary>Whether no checkpoint is in progress or asked for.</summary>
    public bool IsSettled => _current is null && _stopAction is null && _asking.Count == 0;

    /// <summary>When the existing checkpoint was completed, by the wall clock; null if there is none.</summary>
    public DateTime? SavedAt => _savedAt is { } at ? DateTime.UtcNow - Stopwatch.GetElapsedTime(at) : _foundAt;

    // The writes and bytes applied since the last checkpoint began.
    private long Writes => core.Applied - _lastUid;

    private long Bytes => core.State.AppliedBytes - _lastBytes;

    private bool IsDamaged => _damageFound > _damageRepaired;

    // Compacted changes count like writes, because a restart would read them from the checkpoint for nothing.
    private bool IsDue => core.IsDiskFull && _hasKeptEntries || !WouldEndTransfer && _policy.IsDue(
        Math.Max(Writes, core.State.History.First - _lastChange), Bytes, core.State.FileBytes, core.IsDiskFull);

    // A disk without space for a replaced checkpoint would make a peer start again after each routine one. The journal
    // may then take three quarters of the space that there is.
    private bool WouldEndTransfer => !core.IsDiskFull && SpareBytes + Bytes < _policy.Saved.Bytes
        && Bytes < 3 * SpareBytes && core.RepairSource.Receivers.AnyCopiesLatest;

    // The rewrite of the journal copies what is written during the checkpoint, while new writes wait.
    private bool IsOverdue => _isJournalDamaged || _policy.OverdueShare(Writes, Bytes) >= CatchUpShare;

    /// <summary>Starts a checkpoint if one is due, or resumes one that had to wait.</summary>
    public void Tick(TimeSpan now)
    {
        _policy.Measure(now, core.Applied);
        core.RepairSource.Receivers.Sizes = (_policy.BacklogLimit, _policy.Saved.Bytes, SpareBytes);
        if (core.TakesState)
            _asking.Answer(false, "this replica is still receiving its state from a peer; see "
                + $"`recoverkv status{core.Options.Remedies.SpaceArgument}`");
        if (_current is not null)
        {
            if (_isBlocked) Resume();
            ReportJournalFailure();
        }
        else if (_stopAction is { } then)
        {
            _stopAction = null;
            BeginLast(then);
        }
        else if (!core.TakesState && !core.IsPaused
            && (_asking.Count > 0 || now >= _notBefore && (Trouble is not null || IsDue)))
        {
            Begin();
        }
    }

    /// <summary>
    /// R8, R10: prepares a graceful stop. Writes a last checkpoint if that takes less time than the replay it saves,
    /// and then calls <paramref name="then"/>.
    /// </summary>
    public void BeginLast(Action then)
    {
        var isWorth = IsDamaged || _policy.IsWorthBeforeStop(Writes, core.KeyCount, core.State.FileBytes);
        if (isWorth && _current is null && !core.TakesState && !core.IsPaused) Begin();
        // During a pause, Tick calls this again.
        if (!isWorth || _current is null && !core.IsPaused) then();
        else _stopAction = then;
    }

    /// <summary>Counts reads, so that a node that is busy with reads is not taken for idle.</summary>
    public void Read(int count) => _policy.Read(count);

    /// <summary>A client requests a checkpoint of the current state.</summary>
    public void Ask(CheckpointNode request, IActorRef client)
    {
        // One that this process has written has the current format.
        if (request.Purpose == CheckpointPurpose.Backup && Writes == 0 && _savedAt is not null && !IsDamaged)
            client.Tell(new AdminReply(request.Id, true, ""), gateway);
        else if (_asking.Count < MaxAsking) _asking.Add(client, request);
        else client.Tell(new AdminReply(request.Id, false, "too many checkpoint requests; try again later"), gateway);
    }

    /// <summary>The replica stops. Waiting clients get an error, because their connections may stay open.</summary>
    public void Stop() => RefuseAll("the replica stopped before the checkpoint was written");

    /// <summary>The writer has completed a command and requests more.</summary>
    public void Next()
    {
        _inFlight.TryDequeue(out _);
        Resume();
    }

    /// <summary>The existing checkpoint cannot be read. The next one replaces it.</summary>
    public void CheckpointIsDamaged(Exception cause)
    {
        if (IsDamaged) return;
        _damageFound++;
        Trouble = $"the checkpoint is damaged and is being rewritten: {cause.OneLine()}";
        log.Write(LogEvents.CheckpointDamaged, Trouble);
    }

    /// <summary>The journal cannot be replayed. A new checkpoint from memory makes its events unnecessary.</summary>
    public void JournalIsDamaged(Exception cause)
    {
        if (_isJournalDamaged) return;
        (_isJournalDamaged, _damageFound) = (true, _damageFound + 1);
        Trouble = $"the journal is damaged and is being replaced by a checkpoint: {cause.OneLine()}";
        log.Write(LogEvents.JournalDamaged, Trouble);
    }

    /// <summary>The checkpoint can be read.</summary>
    public void Offered() => _waiting.Take(CheckpointPurpose.Backup).Answer(true, "");

    /// <summary>The checkpoint is durable.</summary>
    public void Done(TimeSpan now, CheckpointWriter.Done done)
    {
        var (attempt, keys, uid) = (_current!, done.Head.Totals.Keys, done.Head.Base.Applied);
        log.Write(
            LogEvents.CheckpointWritten, $"Checkpoint of {keys} keys at uid {uid}, {ByteSize.Down(done.Bytes)}",
            ("keys", keys), ("uid", uid.Value), ("bytes", done.Bytes));
        if (attempt.RewritesJournal) core.RepairSource.Receivers.Clear();
        core.Checkpoints.Saved(attempt.Checkpoint);
        var text = $"{keys} keys at uid {uid}, {done.Bytes} bytes";
        // A reader of a damaged file would otherwise report it again.
        if (attempt.Damage > _damageRepaired) _ = OwnThread.Run(() => folder.Checkpoints.GiveWay(0));
        if (attempt.RewritesJournal) _ = RewriteAsync(attempt, _waiting.Take(CheckpointPurpose.Erase), text);
        (_current, _savedAt, _damageRepaired) = (null, Stopwatch.GetTimestamp(), attempt.Damage);
        if (!IsDamaged) (Trouble, _isJournalDamaged) = (null, false);
        (_lastUid, _lastChange) = (uid, done.Head.Totals.FirstChange);
        (_lastBytes, _policy.Saved) = (attempt.AppliedBytes, (keys, done.Bytes));
        if (core.IsDiskFull && !_hasKeptEntries && _policy.OverdueShare(Writes, Bytes) < 0)
            _notBefore = now + Times.Max(FullDiskInterval, FullDiskFactor * Stopwatch.GetElapsedTime(attempt.BegunAt));
        _waiting.Answer(true, text);
        // This checkpoint may have begun long before the stop, in which case another one is worthwhile.
        if (_stopAction is not { } then) return;
        _stopAction = null;
        BeginLast(then);
    }

    /// <summary>The checkpoint failed. The previous one remains valid.</summary>
    public void Failed(TimeSpan now, Exception cause)
    {
        _inFlight.Clear();
        core.Checkpoints.Abandon();
        _current = null;
        var why = DurableFiles.IsFull(cause) ? JournalFile.InWords(cause) : cause.OneLine();
        var trouble = $"cannot write a checkpoint (will retry): {why}";
        if (Trouble != trouble) log.Write(LogEvents.CheckpointFailed, trouble);
        (Trouble, _notBefore) = (trouble, now + RetryInterval);
        _waiting.Answer(false, $"the checkpoint was not written: {why}");
        _stopAction?.Invoke();
        _stopAction = null;
    }

    private void Begin()
    {
        var erases = _asking.Has(CheckpointPurpose.Erase) || _waiting.Has(CheckpointPurpose.Erase);
        var rewrites = erases || _isJournalDamaged;
        if (erases) core.State.Sessions.DropPrevious();
        // A replay reads the events of the entries that are in memory.
        if (rewrites) core.Entries.Evict(core.Applied, 0);
        _asking.MoveTo(_waiting);
        if (core.Checkpoints.Begin(keepsEntries: !rewrites) is not { } checkpoint)
        {
            _current = null;
            RefuseAll("this replica cannot trust the data on its disk; see "
                + $"`recoverkv status{core.Options.Remedies.SpaceArgument}`");
            return;
        }

        _current = new Attempt(checkpoint, core.State.AppliedBytes, _damageFound, rewrites, SyncHistory?.Invoke())
        {
            IsPressed = _current is not null,
        };
        _hasKeptEntries = !core.IsDiskFull;
        _inFlight.Enqueue(0);
        writer.Tell(new CheckpointWriter.Begin());
    }

    private void Resume()
    {
        if (_current is not { Checkpoint: var checkpoint } current) return;
        _isBlocked = false;
        current.IsPressed |= checkpoint.State.IsPressed;
        var isForBackup = _waiting.Has(CheckpointPurpose.Backup);
        var isUrgent = IsOverdue || core.IsDiskFull || _stopAction is not null || _asking.Count > 0
            || _waiting.Has(CheckpointPurpose.Save) || _waiting.Has(CheckpointPurpose.Erase);
        var syncPace = isUrgent ? DiskPace.Steady : DiskPace.Throttled;
        var pace = current.IsPressed || isForBackup ? DiskPace.Deferred : syncPace;
        // At most two parts per call, so that the replica is never blocked for long.
        var wanted = pace == DiskPace.Throttled ? 1 : Math.Min(PartsAhead, _inFlight.Count + 2);
        while (_inFlight.Count < wanted && HeldBytes < MaxBytesAhead
            && checkpoint.State.Next(PartRecords, PartBytes) is { } part)
        {
            _inFlight.Enqueue(part.Bytes);
            writer.Tell(new CheckpointWriter.Write(part, pace));
        }

        if (_inFlight.Count > 0) return;
        if (checkpoint.State.IsOverrun && !core.IsPaused) Begin();
        else if (!core.Checkpoints.MayFinish(checkpoint)) _isBlocked = true;
        else
            writer.Tell(new CheckpointWriter.Finish(
                new CheckpointHead(folder.PersistenceId, core.Cluster, checkpoint.State.Totals, checkpoint.Base),
                syncPace, isForBackup, current.HistorySynced));
    }

    // The checkpoint cannot finish before the journal is writable again. Clients get an error instead of waiting.
    private void ReportJournalFailure()
    {
        if (core.JournalTrouble is { } trouble && _isBlocked && !core.Checkpoints.MayFinish(_current!.Checkpoint))
            RefuseAll($"the disk is not accepting writes: {trouble}");
    }

    // The clients belong to this task from now on.
    private async Task RewriteAsync(Attempt attempt, CheckpointRequests clients, string text)
    {
        try
        {
            var rewritten = await RewriteJournal!(attempt.Checkpoint.Base).ConfigureAwait(false);
            if (rewritten.Failure is { } failure) throw new IOException(failure.OneLine(), failure);
            await (attempt.HistorySynced ?? Task.CompletedTask).ConfigureAwait(false);
            await OwnThread.Run(() => folder.Checkpoints.GiveWay(0)).ConfigureAwait(false);
            clients.Answer(true, text + CheckpointNode.Erased);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            clients.Answer(false, $"the journal was not erased: {e.OneLine()}");
        }
    }

    private void RefuseAll(string why) => _asking.MoveTo(_waiting).Answer(false, why);
}
