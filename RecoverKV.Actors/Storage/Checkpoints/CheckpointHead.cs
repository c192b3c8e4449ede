using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Storage;

/// <summary>R10: the metadata of a checkpoint.</summary>
/// <param name="Replica">The name of the owning replica in its journal.</param>
/// <param name="Cluster">R12: the cluster id.</param>
/// <param name="Totals">The totals of the state.</param>
/// <param name="Base">The position at which the log continues.</param>
internal sealed record CheckpointHead(string Replica, Guid Cluster, StateTotals Totals, LogBase Base)
{
    /// <summary>Replaces the metadata in a file.</summary>
    public void Write(SqliteConnection connection)
    {
        var format = CheckpointFile.FormatOf(connection);
        using var command = connection.CreateCommand();
        command.CommandText = """
            INSERT OR REPLACE INTO checkpoint (
              id, replica, cluster, uid, revision, compacted, keys, digest, sessions, session_bytes, leases,
              first_change, last_change, lease_clock, log, checksum)
            VALUES (
              1, $replica, $cluster, $uid, $revision, $compacted, $keys, $digest, $sessions, $session_bytes, $leases,
              $first_change, $last_change, $lease_clock, $log, $checksum)
            """ + (format < CheckpointSchema.FirstWithAccess ? "" : "; UPDATE checkpoint SET access = $access");
        var log = LogBaseCodec.Encode(Base);
        var parameters = command.Parameters;
        parameters.AddWithValue("$replica", Replica);
        parameters.AddWithValue("$cluster", Cluster.ToByteArray(bigEndian: true));
        parameters.AddWithValue("$uid", Base.Applied.Value);
        parameters.AddWithValue("$revision", Totals.Revision);
        parameters.AddWithValue("$compacted", Totals.Compacted);
        parameters.AddWithValue("$keys", Totals.Keys);
        parameters.AddWithValue("$digest", (long)Totals.Digest);
        parameters.AddWithValue("$sessions", Totals.Sessions);
        parameters.AddWithValue("$session_bytes", Totals.SessionBytes);
        parameters.AddWithValue("$leases", Totals.Leases);
        parameters.AddWithValue("$first_change", Totals.FirstChange);
        parameters.AddWithValue("$last_change", Totals.LastChange);
        parameters.AddWithValue("$lease_clock", Totals.LeaseClock);
        parameters.AddWithValue("$access", Totals.Access);
        parameters.AddWithValue("$log", log);
        parameters.AddWithValue("$checksum", (long)Checksum(log, format));
        command.ExecuteNonQuery();
    }

    /// <summary>Reads the metadata; null if there is none.</summary>
    /// <exception cref="FormatException">The data is damaged.</exception>
    public static CheckpointHead? Read(SqliteConnection connection)
    {
        var format = CheckpointFile.FormatOf(connection);
        using var command = connection.CreateCommand();
        command.CommandText =
            "SELECT replica, cluster, log, checksum, revision, keys, digest, sessions, session_bytes"
            + (format == 1 ? "" : ", compacted, leases, first_change, last_change")
            + (format < CheckpointSchema.FirstWithLeaseAges ? ", 0" : ", lease_clock")
            + (format < CheckpointSchema.FirstWithAccess ? ", 0" : ", access") + " FROM checkpoint";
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
        if (head.Checksum(log, format) != (ulong)Number(3)) throw Damaged();
        return head with { Base = UnknownFormatException.UnlessKnown(() => LogBaseCodec.Decode(log)) };
    }

    private static FormatException Damaged() => new("its header is damaged");

    private ulong Checksum(byte[] log, long format)
    {
        long[] numbers =
        [
            Totals.Revision, Totals.Keys, (long)Totals.Digest, Totals.Sessions, Totals.SessionBytes,
            .. format == 1
                ? (long[])[]
                : [Totals.Compacted, Totals.Leases, Totals.FirstChange, Totals.LastChange],
            .. format < CheckpointSchema.FirstWithLeaseAges ? (long[])[] : [Totals.LeaseClock],
            .. format < CheckpointSchema.FirstWithAccess ? (long[])[] : [Totals.Access],
        ];
        var bytes = new byte[numbers.Length * sizeof(long)];
        for (var i = 0; i < numbers.Length; i++)
            BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(i * sizeof(long)), numbers[i]);
        var hash = XxHash3.HashToUInt64(bytes, (long)XxHash3.HashToUInt64(log));
        hash = XxHash3.HashToUInt64(Cluster.ToByteArray(), (long)hash);
        return XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(Replica), (long)hash);
    }
}
