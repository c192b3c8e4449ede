using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// R10: reads a <see cref="CheckpointFile"/>. Thread-safe: each call has its own connection and sees the file at one
/// uid.
/// </summary>
internal static class CheckpointReader
{
    // The maximum encoding overhead of a record in a message.
    private const int RecordOverhead = 80;

    /// <summary>Reads the whole file into an empty state; null if it has no checkpoint yet.</summary>
    /// <param name="path">The file.</param>
    /// <param name="state">The empty state to load into.</param>
    /// <param name="leavesLog">Whether to sync the write-ahead log, and leave the copying of a long one to
    /// <see cref="CheckpointWriter.MoveLog"/>.</param>
    /// <param name="loaded">Is told the size of the state after each MiB, and may throw.</param>
    /// <exception cref="FormatException">The data is damaged or has an unknown format.</exception>
    /// <exception cref="SqliteException">The data is damaged, or cannot be read.</exception>
    public static CheckpointHead? Load(
        string path, KeyValueState state, bool leavesLog = false, Action<MemoryUse>? loaded = null)
    {
        using var connection = OpenForReading(path);
        var head = Load(connection, state, loaded);
        if (leavesLog && head is not null) CheckpointWal.Leave(connection, path);
        return head;
    }

    /// <summary>The same on an open connection to a file of a known format.</summary>
    public static CheckpointHead? Load(SqliteConnection connection, KeyValueState state, Action<MemoryUse>? loaded)
    {
        if (CheckpointHead.Read(connection) is not { } head) return null;
        Load(connection, head, CheckpointRows.History(connection), state, loaded);
        return head;
    }

    /// <summary>
    /// R11: reads the file into an empty state, as if all key history had been compacted; null if the file has no
    /// checkpoint yet. Only for a rescue, because a replica would diverge from its peers.
    /// </summary>
    /// <exception cref="FormatException">The data is damaged or has an unknown format.</exception>
    /// <exception cref="SqliteException">The data is damaged, or cannot be read.</exception>
    public static CheckpointHead? LoadWithoutHistory(string path, KeyValueState state, Action<MemoryUse>? loaded = null)
    {
        using var connection = Connect(path, SqliteOpenMode.ReadWrite);
        return LoadWithoutHistory(connection, state, loaded);
    }

    /// <summary>The same on an open connection.</summary>
    public static CheckpointHead? LoadWithoutHistory(
        SqliteConnection connection, KeyValueState state, Action<MemoryUse>? loaded)
    {
        CheckFormat(connection);
        if (CheckpointHead.Read(connection) is not { Totals: var totals } head) return null;
        // A negative value means that the log has yet to decide where key history begins.
        var compacted = totals.Compacted < 0 ? -totals.Revision : totals.Revision;
        var left = totals with { Compacted = compacted, FirstChange = totals.LastChange + 1 };
        Load(connection, head with { Totals = left }, [], state, loaded);
        return head;
    }

    private static void Load(
        SqliteConnection connection, CheckpointHead head, IEnumerable<HistoryRow> history, KeyValueState state,
        Action<MemoryUse>? loaded)
    {
        var reported = 0L;
        foreach (var lease in CheckpointRows.Leases(connection)) state.Restore(lease);
        CheckpointRows.ForEachKey(connection, (key, value, fields, digest) =>
        {
            state.Restore(key, value, fields, digest);
            Report();
        });
        foreach (var row in history)
        {
            state.Restore(row);
            Report();
        }

        state.Restore([], head.Totals);
        foreach (var session in CheckpointRows.Sessions(connection)) state.Sessions.Restore(session);
        state.Restore(CheckpointRows.Access(connection));
        state.Restored(head.Base.Applied, head.Totals);

        void Report()
        {
            var bytes = state.Bytes + state.History.Bytes;
            if (bytes - reported < 1024 * 1024) return;
            reported = bytes;
            loaded?.Invoke(MemoryUse.Of(state));
        }
    }

    /// <summary>Reads the metadata; null if the file has no checkpoint yet.</summary>
    /// <exception cref="FormatException">The data is damaged or has an unknown format.</exception>
    /// <exception cref="SqliteException">The data is damaged, or cannot be read.</exception>
    public static CheckpointHead? Head(string path)
    {
        using var connection = OpenForReading(path);
        return CheckpointHead.Read(connection);
    }

    /// <summary>
    /// Reads the part of a checkpoint after a cursor, for a peer or a backup, and returns it with the checkpoint's uid.
    /// Returns null if there is no checkpoint, or if it is not at the required uid.
    /// </summary>
    /// <param name="path">The file.</param>
    /// <param name="at">The required uid; null for any.</param>
    /// <param name="after">Where the previous part ended; null for the first.</param>
    /// <param name="maxBytes">The approximate size limit, which a single record may exceed.</param>
    /// <param name="inRows">Whether the keys may be in <see cref="StatePart.Rows"/>.</param>
    /// <exception cref="FormatException">The data is damaged.</exception>
    /// <exception cref="SqliteException">The data is damaged, or cannot be read.</exception>
    public static (Uid At, StateChunk Chunk)? Part(
        string path, Uid? at, StateCursor? after, long maxBytes, bool inRows = false) =>
        Parts(path, at, after, maxBytes, inRows).FirstOrDefault() is { Chunk: not null } part ? part : null;

    /// <summary>As <see cref="Part"/>, with the parts that follow. The file is open during the enumeration.</summary>
    public static IEnumerable<(Uid At, StateChunk Chunk)> Parts(
        string path, Uid? at, StateCursor? after, long maxBytes, bool inRows)
    {
        using var connection = OpenForReading(path);
        using var transaction = connection.BeginTransaction(deferred: true);
        if (CheckpointHead.Read(connection) is not { } head || at is not null && head.Base.Applied != at) yield break;
        foreach (var chunk in Parts(connection, head, after, maxBytes, inRows)) yield return (head.Base.Applied, chunk);
    }

    /// <summary>The same within a transaction that has read the head.</summary>
    public static IEnumerable<StateChunk> Parts(
        SqliteConnection connection, CheckpointHead head, StateCursor? after, long maxBytes, bool inRows)
    {
        inRows &= maxBytes >= 2 * CheckpointFile.PageBytes
            && CheckpointFile.FormatOf(connection) >= CheckpointFile.FirstWithBlocks;
        do
        {
            var (part, cursor) = (new StatePart(), after ?? new StateCursor(StateKind.Keys, default));
            after = Fill(connection, head, part, after is not null, inRows, ref cursor, maxBytes) ? null : cursor;
            yield return new StateChunk(part, after, head.Totals);
        }
        while (after is not null);
    }

    // Adds records, one kind after another, until the part is full. Returns whether all of them fit. An oversized
    // record gets a part to itself.
    private static bool Fill(
        SqliteConnection connection, CheckpointHead head, StatePart part, bool goesOn, bool inRows,
        ref StateCursor cursor, long left)
    {
        bool IsFull(long bytes)
        {
            left -= bytes + RecordOverhead;
            return left < 0 && part.Keys.Count + part.Leases.Count + part.History.Count + part.Sessions.Count
                + part.Access.Count + part.Rows.Count > 0;
        }

        if (cursor.Kind == StateKind.Keys && inRows)
        {
            foreach (var row in CheckpointRows.KeyRows(connection, cursor.Key))
            {
                if (IsFull(row.Records.Length + row.Last.Length)) return false;
                part.Rows.Add(row);
                cursor = new StateCursor(StateKind.Keys, row.Last);
            }
        }
        else if (cursor.Kind == StateKind.Keys)
        {
            foreach (var record in CheckpointRows.Keys(connection, goesOn ? cursor.Key : null))
            {
                // Each key counts twice, because the last one is sent again as the cursor.
                if (IsFull(2 * record.Key.Length + record.Value.Length)) return false;
                part.Keys.Add(record);
                cursor = new StateCursor(StateKind.Keys, record.Key);
            }
        }

        if (cursor.Kind <= StateKind.Leases)
        {
            foreach (var lease in CheckpointRows.Leases(
                connection, cursor.Kind == StateKind.Leases ? cursor.Number : null))
            {
                if (IsFull(0)) return false;
                part.Leases.Add(lease);
                cursor = new StateCursor(StateKind.Leases, default, lease.Id);
            }
        }

        if (cursor.Kind <= StateKind.History)
        {
            // The first row may begin with compacted changes.
            var from = cursor.Kind == StateKind.History ? cursor.Number + 1 : head.Totals.FirstChange;
            foreach (var whole in CheckpointRows.History(connection, from))
            {
                for (var next = Math.Max(from, whole.First); next <= whole.Last;)
                {
                    var row = whole.Cut(next, left - RecordOverhead);
                    if (IsFull(row.Size)) return false;
                    part.History.Add(row);
                    cursor = new StateCursor(StateKind.History, default, row.Last);
                    next = row.Last + 1;
                }
            }
        }

        if (cursor.Kind <= StateKind.Sessions && !FillSessions(connection, part, ref cursor, ref left)) return false;
        foreach (var record in CheckpointRows.Access(connection, cursor.Kind == StateKind.Access ? cursor.Number : 0))
        {
            if (IsFull(record.Bytes.Length)) return false;
            part.Access.Add(record);
            cursor = new StateCursor(StateKind.Access, default, record.Id);
        }

        return true;
    }

    private static bool FillSessions(SqliteConnection connection, StatePart part, ref StateCursor cursor, ref long left)
    {
        var (begun, answered) = cursor.Kind == StateKind.Sessions ? (cursor.Number, cursor.Answers) : (0, 0);
        foreach (var session in CheckpointRows.Sessions(connection, begun))
        {
            var (answers, from) = (session.Answers, session.Id == begun ? answered : 0);
            if (session.Id == begun && from == answers.Length) continue;
            if (left < 0 && part.Bytes > 0) return false;
            var to = from;
            left -= RecordOverhead;
            while (to < answers.Length && (left > 0 || to == from)) left -= SessionTable.Size(answers[to++]);
            part.Sessions.Add(session with { Answers = answers[from..to] });
            cursor = new StateCursor(StateKind.Sessions, default, session.Id, to);
            if (to < answers.Length) return false;
        }

        return true;
    }

    /// <summary>The progress of an incomplete state transfer; null if there is none.</summary>
    public static TakenState? Progress(string path)
    {
        if (!File.Exists(path)) return null;
        using var connection = OpenForReading(path);
        // A transfer in an obsolete format is restarted.
        if (CheckpointFile.FormatOf(connection) < CheckpointSchema.FirstWithLeaseAges) return null;
        if (IncomingOf(connection) is not { } at) return null;
        if (JournalFile.Scalar(connection, "SELECT keys FROM incoming") is not long keys) throw Torn();
        var bytes = JournalFile.Files(path).Sum(f => new FileInfo(f).Length);
        return CursorOf(connection) is { } cursor ? new TakenState(at, cursor, keys, bytes) : null;
    }

    private static FormatException Torn() => new("its tables are inconsistent");

    private static StateCursor? CursorOf(SqliteConnection connection)
    {
        if (CheckpointFile.HasAccess(connection)
            && JournalFile.Scalar(connection, "SELECT MAX(id) FROM access") is long record)
            return new StateCursor(StateKind.Access, default, record);
        if (JournalFile.Scalar(connection, "SELECT MAX(id) FROM sessions") is long session)
            return new StateCursor(
                StateKind.Sessions, default, session,
                (CheckpointRows.Session(connection, session) ?? throw Torn()).Answers.Length);
        if (JournalFile.Scalar(connection, "SELECT MAX(last) FROM history") is long change)
            return new StateCursor(StateKind.History, default, change);
        if (JournalFile.Scalar(connection, "SELECT MAX(id) FROM leases") is long lease)
            return new StateCursor(StateKind.Leases, default, lease);
        return CheckpointRows.LastKey(connection) is { } key ? new StateCursor(StateKind.Keys, key) : null;
    }

    /// <summary>The uid of the state being transferred into the file; null if there is none.</summary>
    internal static Uid? IncomingOf(SqliteConnection connection) =>
        JournalFile.Scalar(connection, "SELECT COUNT(*) FROM sqlite_master WHERE name = 'incoming'") is 1L
        && JournalFile.Scalar(connection, "SELECT uid FROM incoming") is long uid ? new Uid(uid) : null;

    /// <summary>Computes the totals of all records. The revisions and the lease clock are left at 0.</summary>
    /// <exception cref="FormatException">A record is damaged, or the key history lacks changes.</exception>
    internal static StateTotals Sum(SqliteConnection connection, CheckpointRows.KeyAction? eachKey = null)
    {
        var (keys, digest, sessions, bytes, leases) = (0L, 0UL, 0L, 0L, 0L);
        CheckpointRows.ForEachKey(connection, (key, value, fields, ofKey) =>
        {
            eachKey?.Invoke(key, value, fields, ofKey);
            keys++;
            digest += ofKey;
        });
        foreach (var lease in CheckpointRows.Leases(connection))
        {
            leases++;
            digest += LeaseTable.DigestOf(lease);
        }

        var (first, last) = (1L, 0L);
        foreach (var row in CheckpointRows.History(connection))
        {
            if (last == 0) first = row.First;
            else if (row.First != last + 1) throw new FormatException(
                $"the key history is missing changes after change {last}");
            last = row.Last;
        }

        foreach (var session in CheckpointRows.Sessions(connection))
        {
            sessions++;
            bytes += session.Bytes;
        }

        var access = 0L;
        foreach (var record in CheckpointRows.Access(connection))
        {
            access++;
            digest += record.Digest;
        }

        return new StateTotals(0, keys, digest, sessions, bytes, 0, leases, first, last, Access: access);
    }

    internal static SqliteConnection Connect(string path, SqliteOpenMode mode) =>
        JournalFile.Connect(path, mode, pooling: false);

    /// <exception cref="FormatException">The file is empty, or has an unknown format.</exception>
    internal static void CheckFormat(SqliteConnection connection)
    {
        if (JournalFile.Scalar(connection, "SELECT COUNT(*) FROM sqlite_master") is 0L)
            throw new FormatException("it is empty");
        if (CheckpointFile.FormatOf(connection) is var format
            and (< CheckpointFile.OldestFormat or > CheckpointFile.Format))
            throw new UnknownFormatException(
                $"it has format version {format}, but this version of RecoverKV reads "
                + $"{CheckpointFile.OldestFormat} to {CheckpointFile.Format}");
    }

    internal static SqliteConnection OpenForReading(string path, SqliteOpenMode mode = SqliteOpenMode.ReadWrite)
    {
        var connection = Connect(path, mode);
        try
        {
            CheckFormat(connection);
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }
}
