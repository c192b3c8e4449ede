using System.Text;
using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Wire;

namespace RecoverKV.Actors.Serialization;

/// <summary>
/// Encodes and decodes the types that are nested in journal events and peer messages (the first messages of
/// journal.proto and peer.proto). Each Write or Read method handles one nested message.
/// </summary>
internal static class WireTypes
{
    [ThreadStatic]
    private static WireWriter? _writer;

    /// <summary>
    /// Returns this thread's reusable writer, cleared, so that encoding allocates only the final array. The writer is
    /// replaced after a large message, to release its buffer.
    /// </summary>
    public static WireWriter Writer()
    {
        var writer = _writer;
        if (writer is null || writer.Length > 1024 * 1024) _writer = writer = new WireWriter(4096);
        writer.Clear();
        return writer;
    }

    public static void Write(WireWriter writer, int field, Batch batch)
    {
        var mark = writer.Begin(field);
        writer.Int(1, batch.Epoch.Value);
        writer.Int(2, batch.First.Value);
        for (var i = 0; i < batch.Requests.Count; i++) writer.AlwaysBytes(3, batch.EntryAt(i).Encoded.Span);
        writer.End(mark);
    }

    public static Batch ReadBatch(ReadOnlyMemory<byte> encoded)
    {
        long epoch = 0, first = 0;
        var requests = new List<WriteRequest>();
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: epoch = reader.Int(); break;
                case 2: first = reader.Int(); break;
                case 3: ClientLimits.Add(requests, WriteRequestCodec.Decode(reader.Bytes()), Batch.MostRequests); break;
                default: reader.Skip(); break;
            }
        }

        return new Batch(new Epoch(epoch), new Uid(first), requests);
    }

    public static void Write(WireWriter writer, int field, MemberId member)
    {
        var mark = writer.Begin(field);
        writer.String(1, member.Node.Name);
        writer.AlwaysId(2, member.Incarnation);
        writer.End(mark);
    }

    public static MemberId ReadMember(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new MemberId(new NodeId(m.String(1)), m.Id(2));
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
                case 1: from = reader.String(); break;
                case 2: incarnation = reader.Id(); break;
                case 3: version = reader.Int32(); break;
                case 4: to = reader.String(); break;
                case 5: cluster = reader.Id(); break;
                case 6: settings = reader.Int(); break;
                default: reader.Skip(); break;
            }
        }

        return new Header(
            new MemberId(new NodeId(from), incarnation), new NodeId(to), cluster, (ulong)settings, version);
    }

    public static void Write(WireWriter writer, int field, Setting setting)
    {
        var mark = writer.Begin(field);
        writer.String(1, setting.Name);
        writer.String(2, setting.Value);
        writer.End(mark);
    }

    public static Setting ReadSetting(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new Setting(Name: m.String(1), Value: m.String(2));
    }

    public static void Write(WireWriter writer, int field, UidRange range)
    {
        var mark = writer.Begin(field);
        writer.Int(1, range.First.Value);
        writer.Int(2, range.Last.Value);
        writer.End(mark);
    }

    public static UidRange ReadRange(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new UidRange(First: new Uid(m.Int(1)), Last: new Uid(m.Int(2)));
    }

    public static void Write(WireWriter writer, int field, View view)
    {
        var mark = writer.Begin(field);
        Write(writer, view);
        writer.End(mark);
    }

    public static void Write(WireWriter writer, View view)
    {
        writer.Int(1, view.Epoch.Value);
        writer.String(2, view.Sequencer.Name);
        foreach (var member in view.Members) Write(writer, 3, member);
        foreach (var node in view.InSync) writer.AlwaysBytes(4, Encoding.UTF8.GetBytes(node.Name));
        writer.Int(5, view.FirstUid.Value);
        foreach (var tenure in view.History)
        {
            var inner = writer.Begin(6);
            writer.Int(1, tenure.Epoch.Value);
            writer.Int(2, tenure.FirstUid.Value);
            writer.End(inner);
        }

        writer.Id(7, view.Cluster);
        writer.Int(8, view.Lease.Ticks);
        writer.Int(9, view.FrameSize);
        writer.Int(10, view.TrimmedAt.Value);
        if (view.Roster is { } roster) RosterCodec.Write(writer, 11, roster);
    }

    public static View ReadView(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new View
        {
            Epoch = new Epoch(m.Int(1)),
            Sequencer = new NodeId(m.String(2)),
            Members = m.Messages(3, ReadMember, ClientLimits.Nodes),
            InSync = [.. m.Strings(4, ClientLimits.Nodes).Select(name => new NodeId(name))],
            FirstUid = new Uid(m.Int(5)),
            History = m.Messages(6, ReadTenure),
            Cluster = m.Id(7),
            Lease = new TimeSpan(m.Int(8)),
            FrameSize = m.Int32(9),
            TrimmedAt = new Epoch(m.Int(10)),
            Roster = m.Has(11) ? RosterCodec.Read(m.Bytes(11)) : null,
        };
    }

    private static Tenure ReadTenure(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new Tenure(new Epoch(m.Int(1)), FirstUid: new Uid(m.Int(2)));
    }
}
