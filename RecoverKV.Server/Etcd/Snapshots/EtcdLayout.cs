using static System.Buffers.Binary.BinaryPrimitives;

namespace RecoverKV.Server.Etcd.Snapshots;

/// <summary>The buckets and keys of etcd's database, which are the same from 3.4 to 3.7.</summary>
internal static class EtcdLayout
{
    public const string Keys = "key", Meta = "meta", Leases = "lease", Alarms = "alarm", Members = "members";
    public const string Auth = "auth", Users = "authUsers", Roles = "authRoles";

    private const int RevisionBytes = 17;

    /// <summary>Buckets that etcd's restore fills.</summary>
    public static IReadOnlyList<string> OfCluster { get; } = [Alarms, "cluster", Members, "members_removed"];

    public static byte[] CompactionFinished { get; } = [.. "finishedCompactRev"u8];

    public static byte[] CompactionScheduled { get; } = [.. "scheduledCompactRev"u8];

    public static byte[] StorageVersion { get; } = [.. "storageVersion"u8];

    public static byte[] AuthEnabled { get; } = [.. "authEnabled"u8];

    public static byte[] AuthRevision { get; } = [.. "authRevision"u8];

    public static byte[] Number(long number)
    {
        var bytes = new byte[sizeof(long)];
        WriteInt64BigEndian(bytes, number);
        return bytes;
    }

    /// <summary>The key of a change: its revision, its index within that, and a mark if it is a deletion.</summary>
    public static byte[] Revision(long revision, long index = 0, bool isDeletion = false)
    {
        var bytes = new byte[RevisionBytes + (isDeletion ? 1 : 0)];
        (bytes[8], bytes[^1]) = ((byte)'_', (byte)'t');
        WriteInt64BigEndian(bytes, revision);
        WriteInt64BigEndian(bytes.AsSpan(9), index);
        return bytes;
    }

    /// <exception cref="FormatException">It is malformed.</exception>
    public static (long Revision, bool IsDeletion) ReadRevision(ReadOnlySpan<byte> bytes) =>
        bytes.Length >= RevisionBytes && bytes[8] == '_' && bytes[RevisionBytes..] is [] or [(byte)'t']
        && ReadInt64BigEndian(bytes) is >= 0 and var revision
            ? (revision, bytes.Length > RevisionBytes)
            : throw new FormatException("a revision is malformed");
}
