using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Event;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Actors.Storage.Scan;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// R10: writes a replica's checkpoints and incoming state transfers, on a dispatcher with its own thread. It requests
/// more after each part. After a failure, it ignores the parts that were still in flight.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "An actor ends in PostStop.")]
internal sealed class CheckpointWriter : ReceiveActor
{
    // A throttled checkpoint sleeps this many times as long as it works, so it takes a tenth of a core.
    private const int PauseFactor = 9;

    private static readonly TimeSpan HistoryPatience = TimeSpan.FromSeconds(5);

    private readonly string _path, _replica;
    private readonly CheckpointSetup? _setup;
    private CheckpointFile? _file;
    private IncomingCheckpoint? _incoming;

    // SQLite locks the checkpoint against other processes only while a connection is open. This one keeps it locked
    // when _file is closed or is a new file.
    private SqliteConnection? _lock;

    // Writing has found damage in the file, or a sync has failed. The next checkpoint goes to a new file.
    private bool _isDamaged;
    private bool _isAnew;

    /// <summary>
    /// Lock the file, copy what remains in its write-ahead log, and release the log's space. Not sent while a
    /// checkpoint is written. There is no response: after a failure, the next checkpoint tries again.
    /// </summary>
    public sealed class MoveLog
    {
        /// <summary>The single instance.</summary>
        public static readonly MoveLog Instance = new();
    }

    /// <summary>Begin a checkpoint.</summary>
    /// <param name="After">The uid of the existing checkpoint (0 if there is none), to which only the changes are
    /// written. Null for a full checkpoint.</param>
    /// <param name="IsAnew">Write to a new file, because the existing one is damaged.</param>
    /// <param name="Shrinks">Write to a new file, to release disk space.</param>
    /// <param name="Replaces">Roll back the checkpoint in progress first.</param>
    public sealed record Begin(Uid? After, bool IsAnew = false, bool Shrinks = false, bool Replaces = false);

    /// <summary>Write a part. If it is throttled, pause before requesting the next one.</summary>
    public sealed record Write(StatePart Part, bool IsThrottled = false);

    /// <summary>
    /// Commit the checkpoint. <c>Hurries</c> means that the next one follows soon: the syncs are not throttled, and the
    /// write-ahead log keeps its length until then or until <see cref="MoveLog"/>. The commit first waits a while for
    /// <c>History</c>, without which a restart would lose the history files.
    /// </summary>
    public sealed record Finish(CheckpointHead Head, bool Hurries = false, Task? History = null);

    /// <summary>Asks for the next part.</summary>
    public sealed class More
    {
        /// <summary>The single instance.</summary>
        public static readonly More Instance = new();
    }

    /// <summary>The checkpoint is durable.</summary>
    /// <param name="Head">Its metadata.</param>
    /// <param name="Bytes">The size of the file.</param>
    public sealed record Done(CheckpointHead Head, long Bytes);

    /// <summary>
    /// The checkpoint may not be durable, in which case the previous one still is. The next checkpoint must be a full
    /// one.
    /// </summary>
    public sealed record Failed(Exception Cause);

    /// <summary>
    /// Write a part of a peer's state to the incoming file. After the last part, verify the totals that the peer
    /// announced. Unless <c>Hurries</c> is set, it waits until the disk has taken the part. The state is also
    /// loaded, as long as it takes fewer bytes than <c>Memory</c>.
    /// </summary>
    public sealed record Take(Uid At, bool IsFirst, StateChunk Chunk, bool Hurries = false, long Memory = 0);

    /// <summary>Free the memory of the incoming state, and keep its file.</summary>
    public sealed record Unload;

    /// <summary>The part was written, and the incoming state now takes <c>Memory</c> bytes. On a failure, the incoming
    /// file is deleted.</summary>
    public sealed record Taken(Exception? Failure, long Memory);

    /// <summary>Delete the incoming file.</summary>
    public sealed class Drop
    {
        /// <summary>The single instance.</summary>
        public static readonly Drop Instance = new();
    }

    /// <summary>Replace the checkpoint with the incoming file.</summary>
    public sealed record Install(CheckpointHead Head);

    /// <summary>
    /// The checkpoint was replaced, or on a failure is unchanged. The writer ignores all further commands.
    /// </summary>
    public sealed record Installed(Exception? Failure);

    /// <summary>Run the next step of a pass, which thus never overlaps a commit or the replacement of the file. The
    /// replica gets any <see cref="DiskScan.Damage"/>. The response is <see cref="Scanned"/> or a failure.</summary>
    public sealed record Scan(DiskScan Pass);

    /// <summary>The step has run. <c>IsIntact</c> means that the pass is complete and has found nothing.</summary>
    public sealed record Scanned(bool HasMore, bool IsIntact, TimeSpan Took);

    /// <summary>Creates the writer of the named replica's checkpoint file. The setup, if any, gets a received state for
    /// the replica's next start.</summary>
    public CheckpointWriter(string path, string replica, CheckpointSetup? setup = null)
    {
        (_path, _replica, _setup) = (path, replica, setup);
        Receive<MoveLog>(_ => MoveLogAndLock());
        Receive<Scan>(scan => Sender.Tell(Step(scan.Pass)));
        Receive<Begin>(begin => Work(() =>
        {
            _isDamaged |= begin.IsAnew;
            if (begin.Replaces)
            {
                Abandon();
                Lock();
            }

            if (_isDamaged && begin.After is not null) throw new IOException($"{_path} must be rewritten");
            if (begin.After is { } last) CheckIs(last);
            else if (_isDamaged || begin.Shrinks) BeginAnew();
            _file ??= CheckpointFile.Open(_path);
            _file.Begin(all: begin.After is null);
        }));
        Receive<Write>(write => Work(() => _file?.Write(write.Part), write.IsThrottled));
        Receive<Finish>(finish =>
        {
            var bytes = 0L;
            var isDone = Tried(() =>
            {
                if (finish.History is { } history) Task.WaitAny([history], HistoryPatience);
                _file!.Finish(finish.Head, finish.Hurries);
                if (_isAnew)
                {
                    Replace(AnewPath);
                    Lock();
                }

                CheckIs(finish.Head.Base.Applied);
                bytes = new FileInfo(_path).Length;
            });
            if (isDone) Context.Parent.Tell(new Done(finish.Head, bytes));
        });
        Receive<Take>(take =>
            Context.Parent.Tell(new Taken(Attempt(() => Keep(take), DropIncoming), _incoming?.Bytes ?? 0)));
        Receive<Unload>(_ => _incoming?.Unload());
        Receive<Drop>(_ => Quietly(DropIncoming));
        Receive<Install>(install =>
        {
            Context.Parent.Tell(new Installed(Attempt(() => PutInPlace(install.Head), Close)));
            Become(() => ReceiveAny(_ => { }));
        });
    }

    private string IncomingPath => _path + CheckpointFile.Incoming;

    private string AnewPath => _path + CheckpointFile.Anew;

    private void MoveLogAndLock()
    {
        if (!_isDamaged && File.Exists(_path) && CheckpointWal.LengthOf(_path) > 0
            && Attempt(() => (_file ??= CheckpointFile.Open(_path)).Sync(), Abandon) is { } failure)
        {
            _isDamaged = NeedsNewFile(failure);
            Context.GetLogger().Write(
                LogEvents.WalCopyFailed, $"Cannot copy the write-ahead log into {_path}: {failure.OneLine()}",
                ("path", _path));
        }

        Lock();
    }

    private object Step(DiskScan pass)
    {
        var (begun, hasMore) = (Stopwatch.GetTimestamp(), false);
        // A pass cannot check the frames of a write-ahead log.
        if (!pass.HasBegun && _file is not { IsInTransaction: true }) MoveLogAndLock();
        if (!_isDamaged && Attempt(() => hasMore = pass.Step(), static () => { }) is { } failure)
            return new Status.Failure(failure);
        var damage = _isDamaged ? new DiskScan.Damage(_path, new IOException("a write to it has failed")) : pass.Found;
        if (damage is not null) Context.Parent.Tell(damage);
        return new Scanned(hasMore, IsIntact: !hasMore && damage is null, Stopwatch.GetElapsedTime(begun));
    }

    // The file may have been deleted or replaced. An incremental checkpoint would then be incomplete, and truncating
    // the journal would lose data.
    private void CheckIs(Uid uid)
    {
        var head = File.Exists(_path) ? CheckpointReader.Head(_path) : null;
        if (head is null ? uid > Uid.Zero : head.Replica != _replica || head.Base.Applied != uid)
            throw new FormatException($"{_path} was deleted or replaced while the node was running");
    }

    // The old file stays until the new one is complete and durable.
    private void BeginAnew()
    {
        CloseFile();
        Lock();
        CheckpointFile.Delete(AnewPath);
        (_file, _isAnew) = (CheckpointFile.Open(AnewPath), true);
    }

    private void Keep(Take take)
    {
        if (take.IsFirst) DropIncoming();
        _incoming ??= new IncomingCheckpoint(IncomingPath, take.IsFirst ? _setup?.NewState() : null);
        _incoming.Add(take);
    }

    private void PutInPlace(CheckpointHead head)
    {
        var incoming = _incoming ??= new IncomingCheckpoint(IncomingPath, null);
        incoming.Finish(head);
        Replace(IncomingPath);
        if (incoming.State is { } state) _setup?.Offer(head, state);
    }

    // After closing, neither file may have a write-ahead log. The log of a damaged or deleted file does not matter.
    private void Replace(string by)
    {
        Close();
        var isOfNoUse = _isDamaged || !File.Exists(_path);
        foreach (var file in isOfNoUse ? new[] { by } : [_path, by])
            if (CheckpointWal.LengthOf(file) > 0) throw new IOException($"{file}-wal is still in use");
        foreach (var file in JournalFile.Files(_path).Where(f => f != _path)) File.Delete(file);
        DurableFiles.Move(by, _path);
        _isDamaged = false;
    }

    private void Lock() => Quietly(() =>
    {
        if (_lock is not null || _file is not null && !_isAnew || !File.Exists(_path)) return;
        var connection = CheckpointReader.Connect(_path, SqliteOpenMode.ReadWrite);
        try
        {
            // The first read takes the lock.
            JournalFile.Scalar(connection, "SELECT COUNT(*) FROM sqlite_master");
            _lock = connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    });

    // Closes both connections, because closing any descriptor of a file releases all of the process's locks on it.
    private void CloseFile()
    {
        var (held, file) = (_lock, _file);
        (_lock, _file, _isAnew) = (null, null, false);
        held?.Dispose();
        file?.Dispose();
    }

    private void Close()
    {
        CloseFile();
        _incoming?.Dispose();
        _incoming = null;
    }

    private void DropIncoming()
    {
        _incoming?.Dispose();
        _incoming = null;
        CheckpointFile.Delete(IncomingPath);
    }

    // For best-effort steps, whose failure needs no report.
    private static void Quietly(Action action)
    {
        try
        {
            action();
        }
        catch (Exception e) when (e is SqliteException or IOException or UnauthorizedAccessException)
        {
            // A later command runs into the same fault and reports it.
        }
    }

    private static Exception? Attempt(Action action, Action whenFailed)
    {
        try
        {
            action();
            return null;
        }
#pragma warning disable CA1031 // Every failure must be reported to the replica.
        catch (Exception e)
#pragma warning restore CA1031
        {
            Quietly(whenFailed);
            return e;
        }
    }

    /// <inheritdoc/>
    protected override void PreStart() => Quietly(() =>
    {
        CheckpointFile.DeleteUnfinished(_path);
        CheckpointFile.Delete(AnewPath);
        CheckpointFile.DeleteUnfinished(IncomingPath);
        CheckpointFile.Delete(_path + CheckpointFile.Outgoing);
    });

    /// <inheritdoc/>
    protected override void PostStop() => Close();

    private void Work(Action action, bool isThrottled = false)
    {
        var begun = Stopwatch.GetTimestamp();
        // Parts that arrive after a failure are ignored.
        if (!Tried(action) || _file is null) return;
        if (isThrottled) PacedSync.Throttle(PauseFactor * Stopwatch.GetElapsedTime(begun));
        Context.Parent.Tell(More.Instance);
    }

    private bool Tried(Action action)
    {
        if (Attempt(action, Abandon) is not { } failure) return true;
        _isDamaged |= NeedsNewFile(failure);
        Context.Parent.Tell(new Failed(failure));
        // Another attempt to take a lock that another process holds would only wait again.
        if (failure is not SqliteException { SqliteErrorCode: SQLitePCL.raw.SQLITE_BUSY }) Lock();
        return false;
    }

    // After a failed sync, it is unknown which pages of the file are on the disk.
    private static bool NeedsNewFile(Exception failure) =>
        JournalFile.IsOfTheDisk(failure) || JournalFile.IsIoError(failure);

    // Closing rolls back the transaction, even if it fails.
    private void Abandon()
    {
        CloseFile();
        CheckpointFile.Delete(AnewPath);
    }
}
