using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Event;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// R10: writes a replica's checkpoints, part by part as it is given them, on a thread of its own. It asks for more
/// when it has written one, and rested as long as it was told to; after a failure not for those that were on their way.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "An actor ends in PostStop.")]
internal sealed class CheckpointWriter : ReceiveActor
{
    private readonly string _path, _replica;
    private readonly GentleThread _thread = new("checkpoints");
    private CheckpointFile? _file, _incoming;

    // SQLite locks the checkpoint against other processes only while a connection is open. This one keeps it locked
    // when _file is closed or is a new file.
    private SqliteConnection? _lock;

    // Writing has found damage in the file, or a sync has failed. The next checkpoint goes to a new file.
    private bool _isDamaged;
    private bool _isAnew;

    /// <summary>Lock the file, move what an earlier run has left in its log, and release the log's space. Not sent
    /// while a checkpoint is written. There is no response: if it fails, the next checkpoint tries again.</summary>
    public sealed class MoveLog
    {
        /// <summary>The only one.</summary>
        public static readonly MoveLog Instance = new();
    }

    /// <summary>Begin a checkpoint: of what changed since the one that there is, which must be of this uid (0: there is
    /// none); or of all keys, without a uid; or of all keys in a new file, as this one is damaged, or to shrink it.
    /// </summary>
    public sealed record Begin(Uid? After, bool IsAnew = false, bool Shrinks = false);

    /// <summary>Write a part, and rest so many times as long as that took.</summary>
    public sealed record Write(StatePart Part, int Rest = 0);

    /// <summary>All is written. One that hurries leaves the room of its log to the next one, or to
    /// <see cref="MoveLog"/>.</summary>
    public sealed record Finish(CheckpointHead Head, bool Hurries = false);

    /// <summary>Asks for the next part.</summary>
    public sealed class More
    {
        /// <summary>The only one.</summary>
        public static readonly More Instance = new();
    }

    /// <summary>The checkpoint is on the disk.</summary>
    /// <param name="Head">What it says of itself.</param>
    /// <param name="Bytes">How large the file is.</param>
    public sealed record Done(CheckpointHead Head, long Bytes);

    /// <summary>The checkpoint may not be on the disk; then the one before still is. The next one must have
    /// all.</summary>
    public sealed record Failed(Exception Cause);

    /// <summary>Write a part of a peer's state beside the checkpoint; of the last one see that all of them are what was
    /// promised.
    /// </summary>
    public sealed record Take(Uid At, bool IsFirst, StateChunk Chunk);

    /// <summary>The part is written; or not, and then nothing of that state is kept.</summary>
    public sealed record Taken(Exception? Failure);

    /// <summary>What there is of a peer's state is of no use.</summary>
    public sealed class Drop
    {
        /// <summary>The only one.</summary>
        public static readonly Drop Instance = new();
    }

    /// <summary>The peer's state is to be the checkpoint.</summary>
    public sealed record Install(CheckpointHead Head);

    /// <summary>It is; or the one before still is. Nothing more is written for this run of the replica.</summary>
    public sealed record Installed(Exception? Failure);

    /// <summary>Writes this file, of the replica of this name.</summary>
    public CheckpointWriter(string path, string replica)
    {
        (_path, _replica) = (path, replica);
        Receive<MoveLog>(_ =>
        {
            if (!_isDamaged && File.Exists(_path) && CheckpointWal.LengthOf(_path) > 0
                && Attempt(() => (_file ??= CheckpointFile.Open(_path)).Sync(), Abandon) is { } failure)
            {
                _isDamaged = NeedsNewFile(failure);
                Context.GetLogger().Warning("Cannot copy the write-ahead log into {0}: {1}", _path, failure.OneLine());
            }

            Lock();
        });
        Receive<Begin>(begin => Work(() =>
        {
            _isDamaged |= begin.IsAnew;
            if (_isDamaged && begin.After is not null) throw new IOException($"{_path} must be rewritten");
            if (begin.After is { } last) CheckIs(last);
            else if (_isDamaged || begin.Shrinks) BeginAnew();
            _file ??= CheckpointFile.Open(_path);
            _file.Begin(all: begin.After is null);
        }));
        Receive<Write>(write => Work(() => _file?.Write(write.Part), write.Rest));
        Receive<Finish>(finish =>
        {
            var bytes = 0L;
            var isDone = Tried(() =>
            {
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
        {
            var begun = Stopwatch.GetTimestamp();
            var taken = new Taken(Attempt(() => Keep(take), DropIncoming));
            // Where nodes share a machine, the others' writes should not have to wait for it. Only as long as the work,
            // as this node is not in service before all of it is written; not behind the last part.
            if (take.Chunk.Next is not null) PacedSync.Rest(Stopwatch.GetElapsedTime(begun));
            Context.Parent.Tell(taken);
        });
        Receive<Drop>(_ => Quietly(DropIncoming));
        Receive<Install>(install =>
        {
            Context.Parent.Tell(new Installed(Attempt(() => PutInPlace(install.Head), Close)));
            Become(() => ReceiveAny(_ => { }));
        });
    }

    private string IncomingPath => _path + CheckpointFile.Incoming;

    private string AnewPath => _path + CheckpointFile.Anew;

    // Somebody may have deleted the file, or put another one in its place, while it was open or before that. Changes
    // alone would be of no use then, and the journal would forget the rest.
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
        _incoming ??= CheckpointFile.Open(IncomingPath);
        _incoming.Take(take.At, take.Chunk.Part);
        if (take.Chunk.Next is not null) return;
        if (take.Chunk.Totals.Differs(_incoming.Sum()) is { } wrong)
            throw new FormatException($"the received state does not match what the peer announced ({wrong})");
        // Now, while the replica still answers: little is left to do when it is put in place.
        _incoming.Sync();
    }

    private void PutInPlace(CheckpointHead head)
    {
        _incoming ??= CheckpointFile.Open(IncomingPath);
        _incoming.FinishIncoming(head);
        Replace(IncomingPath);
    }

    // Closed, both are whole files without a log beside them; if not, neither may be touched. (What a damaged one has
    // in its log, or one that is gone has left, is of no use.)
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

    // Both connections, because closing any descriptor of a file releases the locks of the whole process on it.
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

    // What it was to do was not done, and that is known.
    private static void Quietly(Action action)
    {
        try
        {
            action();
        }
        catch (Exception e) when (e is SqliteException or IOException or UnauthorizedAccessException)
        {
            // The disk fails in this, too.
        }
    }

    private Exception? Attempt(Action action, Action whenFailed)
    {
        try
        {
            _thread.Run(action);
            return null;
        }
#pragma warning disable CA1031 // Whatever it was: the replica must hear of it.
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
    });

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _thread.Dispose();
        Close();
    }

    private void Work(Action action, int rest = 0)
    {
        var begun = Stopwatch.GetTimestamp();
        // Parts that come after a failure go nowhere.
        if (!Tried(action) || _file is null) return;
        PacedSync.Rest(rest * Stopwatch.GetElapsedTime(begun));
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

    // After a failed sync, nobody knows which pages of the file are on the disk.
    private static bool NeedsNewFile(Exception failure) =>
        JournalFile.IsOfTheDisk(failure) || JournalFile.IsIoError(failure);

    // Closing rolls back the transaction, even if it fails.
    private void Abandon()
    {
        CloseFile();
        CheckpointFile.Delete(AnewPath);
    }
}
