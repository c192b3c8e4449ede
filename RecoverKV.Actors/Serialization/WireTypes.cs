using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Serialization;

/// <summary>
/// Encodes and decodes the batch of journal.proto and the header of peer.proto. They are written by hand for the reason
/// that <see cref="WritePathCodec"/> gives.
/// </summary>
internal static class WireTypes
{
    [ThreadStatic]
    private static WeakReference<WireWriter>? _writer;

    /// <summary>
    /// Returns this thread's reusable writer, cleared, so that encoding allocates only the final array. The reference is
    /// weak, because any thread may encode a large message, and the memory account does not count these buffers.
    /// </summary>
    public static WireWriter Writer()
    {
        var reference = _writer ??= new WeakReference<WireWriter>(null!);
        if (!reference.TryGetTarget(out var writer)) reference.SetTarget(writer = new WireWriter());
        writer.Clear();
        return writer;
    }

    /// <summary>The exact size of a batch, without the tag and the length of its field.</summary>
    public static int SizeOf(Batch batch)
    {
        var size = WireWriter.SizeOfInt(batch.Epoch.Value) + WireWriter.SizeOfInt(batch.First.Value);
        for (var i = 0; i < batch.Requests.Count; i++) size += WireWriter.SizeOfMessage(batch.EntryAt(i).Length);
        return size;
    }

    public static void Write(WireWriter writer, int field, Batch batch)
    {
        writer.BeginSized(field, SizeOf(batch));
        writer.Int(1, batch.Epoch.Value);
        writer.Int(2, batch.First.Value);
        for (var i = 0; i < batch.Requests.Count; i++)
        {
            var entry = batch.EntryAt(i);
            entry.CopyTo(writer.Reserve(3, entry.Length));
        }
    }

    public static Batch ReadBatch(ReadOnlyMemory<byte> encoded)
    {
        long epoch = 0, first = 0;
        WriteRequest[] requests = [];
        var count = 0;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: epoch = reader.Int(); break;
                case 2: first = reader.Int(); break;
                case 3:
                    var request = WriteRequestCodec.DecodeEntry(reader.Bytes());
                    if (count == 0) requests = new WriteRequest[reader.Items(field, Batch.MostRequests)];
                    requests[count++] = request;
                    break;
                default: reader.Skip(); break;
            }
        }

        return new Batch(new Epoch(epoch), new Uid(first), requests);
    }

    /// <summary>
    /// A header starts with the fields of a member, so builds that predate headers can still read the sender.
    /// </summary>
    public static void Write(WireWriter writer, int field, in Header header)
    {
        var mark = writer.Begin(field);
        writer.String(1, header.From.Node.Name);
        writer.AlwaysId(2, header.From.Incarnation);
        writer.Int(3, header.Version);
        writer.String(4, header.To.Name);
        writer.Id(5, header.Cluster);
        writer.Int(6, (long)header.Settings);
        writer.End(mark);
    }

    public static Header ReadHeader(ReadOnlyMemory<byte> encoded)
    {
        string from = "", to = "";
        Guid incarnation = default, cluster = default;
        long settings = 0;
        var version = 1;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: from = reader.Name(); break;
                case 2: incarnation = reader.Id(); break;
                case 3: version = reader.Int32(); break;
                case 4: to = reader.Name(); break;
                case 5: cluster = reader.Id(); break;
                case 6: settings = reader.Int(); break;
                default: reader.Skip(); break;
            }
        }

        return new Header(
            new MemberId(new NodeId(from), incarnation), new NodeId(to), cluster, (ulong)settings, version);
    }
}
