using System.Diagnostics;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Actors.Storage.Disk;
using RecoverKV.Actors.Storage.Journal;

namespace RecoverKV.Actors.Storage.Scan;

/// <summary>
/// One pass over a replica's checkpoint and journal, with the checks of a restart but without building the state. It
/// runs in steps of a few milliseconds. Between two steps it holds no transaction, and the journal may be written or
/// truncated. The checkpoint stays open, and may be replaced only after <see cref="CloseCheckpoint"/>. Not thread-safe.
/// </summary>
/// <remarks>
/// On Linux, each file is first dropped from the page cache and read again. The checkpoint is read in the parts of a
/// state transfer. Its counts and digest reveal a missing part, but are compared only if it was not replaced
/// meanwhile. The journal's truncation point and end must fit the checkpoint, and its events must be intact and
/// consecutive.
/// </remarks>
/// <param name="directory">The data directory.</param>
/// <param name="replica">The replica's name in its journal.</param>
/// <param name="durable">The number of an event that the journal must have reached.</param>
/// <param name="stopped">Has the journal, if the node is stopped. Otherwise each step opens its own, so that
/// nothing comes from SQLite's cache.</param>
internal sealed class DiskScan(string directory, string replica, long durable, StoppedReplica? stopped = null)
{
    // The page cache drops only whole folios, which have up to 2 MiB.
    private const long RereadBytes = 2 * 1024 * 1024;
    private const long PartBytes = 512 * 1024;
    private const int SqliteError = 1, ReadFailed = 266, BadData = 8202, BadFileSystem = 8458;
    private static readonly TimeSpan StepTime = TimeSpan.FromMilliseconds(2);

    private readonly string _store = Path.Combine(directory, CheckpointFile.Name);
    private readonly string _journal = Path.Combine(directory, JournalFile.Name);
    private IEnumerator<bool>? _steps;
    private string _file = "";
    private CheckpointFile? _checkpoint;

    // Null once a new checkpoint has replaced the one with which the pass began.
    private PartTotals? _totals = new();
    private StateCursor? _cursor;
    private EventOrder _order = new(0);

    /// <summary>What a pass has found.</summary>
    /// <param name="File">The damaged file.</param>
    /// <param name="Cause">What is wrong with it.</param>
    public sealed record Damage(string File, Exception Cause)
    {
        public bool IsOfJournal => Path.GetFileName(File) == JournalFile.Name;
    }

    /// <summary>The damage that has ended the pass; null if there is none.</summary>
    public Damage? Found { get; private set; }

    /// <summary>The checkpoint that was read last; null if there is none.</summary>
    public CheckpointHead? Head { get; private set; }

    /// <summary>How many journal events were read.</summary>
    public long Events { get; private set; }

    /// <summary>Whether a step has run.</summary>
    public bool HasBegun => _steps is not null;

    /// <summary>Runs the next step, and returns whether there is another. It throws the failures that say nothing about
    /// the data, such as a lock or a lack of descriptors.</summary>
    public bool Step()
    {
        try
        {
            return (_steps ??= Steps().GetEnumerator()).MoveNext();
        }
        catch (Exception e) when (IsDamage(e))
        {
            CloseCheckpoint();
            Found = new Damage(_file, e is DamagedDataException known ? new FormatException(HowOf(known), e) : e);
            return false;
        }
    }

    /// <summary>The checkpoint is about to be replaced, or the pass is abandoned. A later step opens it again.
    /// </summary>
    public void CloseCheckpoint()
    {
        _checkpoint?.Dispose();
        _checkpoint = null;
    }

    private string HowOf(DamagedDataException damage) =>
        damage.Damage.Replace($"{_file} is damaged: ", "", StringComparison.Ordinal);

    // Damage to a row's header or to the schema shows as a wrong type, a NULL or a missing column.
    private static bool IsDamage(Exception failure) => JournalFile.IsOfTheDisk(failure)
        || DurableFiles.IsUnreadable(failure)
        || failure is FormatException or DamagedDataException or InvariantViolationException or InvalidCastException
            or InvalidOperationException
            or SqliteException { SqliteExtendedErrorCode: SqliteError or ReadFailed or BadData or BadFileSystem }
        // This is how SQLite's quick check reports an unreadable sector.
        || failure is NodeFailedException && failure.Message.Contains($"code={ReadFailed}", StringComparison.Ordinal);

    private IEnumerable<bool> Steps()
    {
        if (!DataFolder.IsDeleted(_file = _store))
        {
            while (CheckPart()) yield return true;
            CloseCheckpoint();
        }

        for (var at = 0L; ReadJournal(connection => Reread(connection, at)); at += RereadBytes) yield return true;
        var head = CheckpointFile.HeadOf(_file = _store);
        var end = ReadJournal(connection => CheckEnds(connection, head));
        do yield return true;
        while (ReadJournal(connection => CheckEvents(connection, end)));
    }

    private T ReadJournal<T>(Func<SqliteConnection, T> read)
    {
        // SQLite would delete the write-ahead log of an empty file.
        if (new FileInfo(_file = _journal).Length == 0) throw new FormatException("it is empty");
        using var own = stopped is null ? JournalFile.Connect(_journal, pooling: false) : null;
        // The writer's connections copy the log, because they know what to do after a failed sync.
        if (own is not null) ReadOnlyDatabase.SkipCopyOnClose(own);
        var connection = own ?? stopped!.Journal;
        using var transaction = connection.BeginTransaction(deferred: true);
        return read(connection);
    }

    private bool Reread(SqliteConnection connection, long offset)
    {
        if (RawFile.CanUncache) RawFile.Reread(connection, offset, RereadBytes);
        Span<byte> header = stackalloc byte[JournalFile.HeaderBytes];
        if (offset == 0 && RawFile.TryRead(connection, 0, header) && JournalFile.WrongHeader(header) is { } wrong)
            throw new FormatException(wrong);
        return RawFile.CanUncache && offset + RereadBytes < new FileInfo(_file).Length;
    }

    private bool CheckPart()
    {
        if (_checkpoint is null) RawFile.Uncache(_store);
        if ((_checkpoint ??= CheckpointFile.TryOpen(_store)) is not { Head: var head } file) return false;
        if (head.Replica != replica) throw new FormatException($"it belongs to {head.Replica}");
        if (Head is { } before && (before.Base.Applied, before.Totals) != (head.Base.Applied, head.Totals))
        {
            _totals = null;
            // The session may have fewer responses now.
            if (_cursor is { Kind: StateKind.Sessions, Number: var id })
                _cursor = new StateCursor(StateKind.Sessions, default, id);
        }

        Head = head;
        var chunk = file.Chunks(_cursor, PartBytes).First();
        _totals?.Add(chunk.Part);
        _cursor = chunk.Next;
        if (_cursor is null && _totals is not null && head.Totals.Differs(_totals.Sum) is { } wrong)
            throw new FormatException($"its contents do not match its header ({wrong})");
        return _cursor is not null;
    }

    // Returns the number of the last event.
    private long CheckEnds(SqliteConnection connection, CheckpointHead? head)
    {
        if (new FileInfo(_journal).Length <= JournalFile.FullCheckLimit) JournalFile.CheckWhole(_journal, connection);
        if (JournalFile.HasOtherReplica(connection, replica))
            throw new FormatException("it has events of another replica");
        var (before, to) = JournalTable.TruncationPoint(connection, replica);
        var from = head?.Base ?? LogBase.None;
        if (from.FirstFact < before || from.Applied.Value < to)
            throw new FormatException(
                $"it begins at event {before} and needs a checkpoint at uid {to}, but {CheckpointFile.Name} "
                + (head is null ? "has none" : $"is at uid {from.Applied} and needs event {from.FirstFact}"));
        var (end, had) = (JournalTable.Highest(connection, replica), Math.Max(durable, from.Fact));
        return end >= had ? end : throw new FormatException($"it ends at event {end}, but it had reached event {had}");
    }

    private bool CheckEvents(SqliteConnection connection, long end)
    {
        var (begun, before) = (Stopwatch.GetTimestamp(), JournalTable.TruncationPoint(connection, replica).Before);
        if (_order.Last < before - 1) _order = new EventOrder(before - 1);
        var (first, hasMore) = (_order.Last + 1, false);
        foreach (var row in JournalTable.Read(connection, replica, first, end))
        {
            if (_order.Last == 0 && row.Number != 1) throw new FormatException("its first event is missing");
            _order.Add(row);
            Events++;
            hasMore = Stopwatch.GetElapsedTime(begun) > StepTime;
            if (hasMore) break;
        }

        if (!hasMore) _order.End(end);
        JournalTable.CheckIndex(connection, replica, first, _order.Last);
        return hasMore;
    }
}
