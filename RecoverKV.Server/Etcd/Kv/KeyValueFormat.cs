using RecoverKV.Client.Contracts;
using RecoverKV.Server.Web;
using static RecoverKV.Server.Web.PieceWriter;

namespace RecoverKV.Server.Etcd.Kv;

/// <summary>The binary format of <see cref="Api.KeyValue"/> as a field, without that object.</summary>
internal static class KeyValueFormat
{
    public static int SizeOf(in ScanItem item) => SizeOfBytes(ContentSize(item));

    public static void Write(PieceWriter writer, int field, in ScanItem item)
    {
        writer.Begin(field, ContentSize(item));
        writer.Bytes(Api.KeyValue.KeyFieldNumber, item.Key.Bytes);
        writer.Number(Api.KeyValue.CreateRevisionFieldNumber, item.Numbers.CreateRevision);
        writer.Number(Api.KeyValue.ModRevisionFieldNumber, item.Numbers.ModRevision);
        writer.Number(Api.KeyValue.VersionFieldNumber, item.Numbers.Version);
        writer.Bytes(Api.KeyValue.ValueFieldNumber, item.Value);
        writer.Number(Api.KeyValue.LeaseFieldNumber, item.Numbers.Lease);
    }

    private static int ContentSize(in ScanItem item)
    {
        var (created, modified, version, lease) = item.Numbers;
        return SizeOfBytes(item.Key.Length) + SizeOfBytes(item.Value.Length)
            + SizeOfNumber(created) + SizeOfNumber(modified) + SizeOfNumber(version) + SizeOfNumber(lease);
    }
}
