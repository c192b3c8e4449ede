using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage.Disk;
using static RecoverKV.Actors.Storage.Checkpoints.Sqlite.CheckpointRows;

namespace RecoverKV.Actors.Storage.Checkpoints.Sqlite;

/// <summary>R10: reads the formats 1 to 6, which are SQLite databases. Not thread-safe.</summary>
internal sealed class SqliteCheckpoint(string path, SqliteConnection connection, CheckpointHead head) : CheckpointFile
{
    public override CheckpointHead Head => head;

    /// <summary>Opens a file; null if it has no checkpoint yet.</summary>
    public static SqliteCheckpoint? OpenIfWritten(string path)
    {
        if (JournalFile.WrongHeader(path) is { } wrong) throw new FormatException(wrong);
        var (connection, opened) = (ReadOnlyDatabase.Connect(path), (SqliteCheckpoint?)null);
        try
        {
            if (JournalFile.Scalar(connection, "SELECT COUNT(*) FROM sqlite_master") is 0L)
                throw new FormatException("it is empty");
            var format = FormatOf(connection);
            if (format is < 1 or > Format)
                throw new UnknownFormatException(
                    $"it has format version {format}, but this version of RecoverKV reads 1 to {Format}");
            if (format == Format) throw new FormatException("its header is damaged");
            return opened = ReadHead(connection) is { } head ? new SqliteCheckpoint(path, connection, head) : null;
        }
        finally
        {
            if (opened is null) connection.Dispose();
        }
    }

    /// <summary>Frees the space of a node's write-ahead log if the first checkpoint may not fit beside it. This is the
    /// only change that such a file gets, and nobody may be reading it.</summary>
    public static void MakeRoom(string path, long freeBytes)
    {
        if (freeBytes > new FileInfo(path).Length + ReadOnlyDatabase.LogLength(path)) return;
        using (var current = PartFile.OpenIfCurrent(path))
            if (current is not null || JournalFile.WrongHeader(path) is not null) return;
        try
        {
            using var connection = JournalFile.Connect(path, pooling: false);
            JournalFile.Execute(connection, "PRAGMA synchronous = FULL; PRAGMA wal_checkpoint(TRUNCATE)");
        }
        catch (SqliteException e) when (JournalFile.IsPassing(e))
        {
            // The log stays, and has every page.
        }
    }

    public override IEnumerable<LeaseRecord> Leases(long? after = null) => CheckpointRows.Leases(connection, after);

    public override IEnumerable<HistoryRow> History(long from = 0) => CheckpointRows.History(connection, from);

    public override IEnumerable<SessionRecord> Sessions(long from = 0) => CheckpointRows.Sessions(connection, from);

    public override IEnumerable<AccessRecord> Access(long after = 0) => CheckpointRows.Access(connection, after);

    public override void CheckSeal()
    {
        if (JournalFile.Scalar(connection, "PRAGMA quick_check(1)") as string is var check and not "ok")
            throw new FormatException(check?.ReplaceLineEndings(" "));
        if (head.Replica != Backup.Unsealed && !BackupSeal.IsWhole(path))
            throw new FormatException("checksum mismatch");
    }

    public override void Dispose() => connection.Dispose();

    protected override IEnumerable<ReadOnlyMemory<byte>> Blocks(ReadOnlyMemory<byte> from, bool reusesBuffer) =>
        FormatOf(connection) < FirstWithBlocks ? SingleKeys(connection, from) : CheckpointRows.Blocks(connection, from);

    private static CheckpointHead? ReadHead(SqliteConnection connection)
    {
        var format = FormatOf(connection);
        using var command = connection.CreateCommand();
        command.CommandText =
            "SELECT replica, cluster, log, checksum, revision, keys, digest, sessions, session_bytes"
            + (format == 1 ? "" : ", compacted, leases, first_change, last_change")
            + (format < FirstWithLeaseAges ? ", 0" : ", lease_clock")
            + (format < FirstWithAccess ? ", 0" : ", access") + " FROM checkpoint";
        using var reader = command.ExecuteReader();
        if (!reader.Read()) return null;
        if (Enumerable.Range(0, reader.FieldCount).Any(reader.IsDBNull)) throw Damaged();
        var (cluster, log) = (reader.GetFieldValue<byte[]>(1), reader.GetFieldValue<byte[]>(2));
        if (cluster.Length != 16) throw Damaged();
        long Number(int column) => reader.GetInt64(column);
        var totals = format == 1
            ? StateTotals.WithoutHistory(Number(4), Number(5), (ulong)Number(6), Number(7), Number(8))
            : new StateTotals(
                Number(4), Number(5), (ulong)Number(6), Number(7), Number(8), Number(9), Number(10), Number(11),
                Number(12), Number(13), Number(14));
        var head = new CheckpointHead(reader.GetString(0), new Guid(cluster, bigEndian: true), totals, LogBase.None);
        if (Checksum(head, log, format) != (ulong)Number(3)) throw Damaged();
        return head with { Base = UnknownFormatException.UnlessKnown(() => LogBaseCodec.Decode(log)) };
    }

    private static FormatException Damaged() => new("its header is damaged");

    private static ulong Checksum(CheckpointHead head, byte[] log, long format)
    {
        var totals = head.Totals;
        long[] numbers =
        [
            totals.Revision, totals.Keys, (long)totals.Digest, totals.Sessions, totals.SessionBytes,
            .. format == 1
                ? (long[])[]
                : [totals.Compacted, totals.Leases, totals.FirstChange, totals.LastChange],
            .. format < FirstWithLeaseAges ? (long[])[] : [totals.LeaseClock],
            .. format < FirstWithAccess ? (long[])[] : [totals.Access],
        ];
        var bytes = new byte[numbers.Length * sizeof(long)];
        for (var i = 0; i < numbers.Length; i++)
            BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(i * sizeof(long)), numbers[i]);
        var hash = XxHash3.HashToUInt64(bytes, (long)XxHash3.HashToUInt64(log));
        hash = XxHash3.HashToUInt64(head.Cluster.ToByteArray(), (long)hash);
        return XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(head.Replica), (long)hash);
    }
}
