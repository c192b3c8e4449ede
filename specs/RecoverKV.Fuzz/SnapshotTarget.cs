using Google.Protobuf;
using RecoverKV.Actors.Storage;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Server.Etcd.Snapshots;
using RecoverKV.Server.Importing;
using RecoverKV.Simulation;

namespace RecoverKV.Fuzz;

/// <summary>etcd's database, without the hash that would keep damage from the reader. Its pages are small, so that
/// mutations hit their structure.</summary>
internal static class SnapshotTarget
{
    public static Target Database { get; } = new(
        "etcd database", Valid, Read, e => e is FormatException or InvalidProtocolBufferException or BadBackupException)
    {
        Fixed = 512 * 1024,
    };

    private static void Read(byte[] bytes)
    {
        using var file = new MemoryStream(bytes);
        foreach (var part in new SnapshotCopy(new BoltReader(file), static (_, _) => { }).Parts()) part.ComputeDigest();
    }

    private static byte[] Valid(Prng random)
    {
        using var file = new MemoryStream();
        var (bolt, root) = (new BoltWriter(pageBytes: 512), ByteString.CopyFromUtf8("root"));
        bolt.Add(EtcdLayout.Keys, Enumerable.Range(2, random.Below(100)).Select(revision => Change(random, revision)));
        bolt.Add(EtcdLayout.Meta, (EtcdLayout.CompactionFinished, EtcdLayout.Revision(random.Below(50))));
        bolt.Add(EtcdLayout.Leases, (EtcdLayout.Number(1), new StoredLease { Id = 1, Seconds = 9 }.ToByteArray()));
        bolt.Add(EtcdLayout.Auth, (EtcdLayout.AuthEnabled, [1]));
        var user = new StoredUser { Name = root, Password = root, Roles = { root } };
        bolt.Add(EtcdLayout.Users, ([.. root], user.ToByteArray()));
        var role = new StoredRole { Name = root, Permissions = { new Permission { Key = root } } };
        bolt.Add(EtcdLayout.Roles, ([.. root], role.ToByteArray()));
        bolt.Add(EtcdLayout.Alarms);
        bolt.WriteTo(file);
        return file.ToArray();
    }

    private static (byte[], byte[]) Change(Prng random, int revision) => (
        EtcdLayout.Revision(revision, 0, random.Chance(0.2)),
        new KeyValue
        {
            Key = ByteString.CopyFromUtf8($"k{random.Below(20)}"),
            Value = ByteString.CopyFrom(new byte[random.Chance(0.02) ? 600 : 2]),
            CreateRevision = 2,
            ModRevision = revision,
            Version = 1,
            Lease = random.Below(3),
        }.ToByteArray());
}
