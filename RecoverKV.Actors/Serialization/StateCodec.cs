using Google.Protobuf;
using RecoverKV.Actors.Schema;
using RecoverKV.Actors.State;
using RecoverKV.Actors.State.Capture;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Wire;
using Peer = RecoverKV.Actors.Schema.Peer;

namespace RecoverKV.Actors.Serialization;

/// <summary>
/// R10: maps the chunks and cursors of state transfers and backups to and from the messages of peer.proto. Malformed
/// input throws <see cref="FormatException"/>.
/// </summary>
internal static class StateCodec
{
    private const int MaxRecords = 1 << 20;

    public static byte[] Encode(StateCursor cursor) => new Peer.BackupCursor { Cursor = ToProto(cursor) }.ToByteArray();

    public static byte[] Encode(StateChunk chunk) => new Peer.BackupChunk { Chunk = ToProto(chunk) }.ToByteArray();

    // A client that predates client leases and key history sends a cursor into them back empty. Reject that.
    public static StateCursor DecodeCursor(ReadOnlyMemory<byte> bytes) =>
        FromProto(Peer.BackupCursor.Parser.Parse(bytes).Cursor ?? new()) is { Answers: >= 0 } cursor
        && (cursor.Kind != StateKind.Keys || !cursor.Key.IsEmpty)
            ? cursor
            : throw new FormatException("A state cursor is malformed.");

    public static StateChunk DecodeChunk(ReadOnlyMemory<byte> bytes) => FromProto(
        Peer.BackupChunk.Parser.Parse(Bounded(bytes, Peer.BackupChunk.ChunkFieldNumber)).Chunk
        ?? throw new FormatException("A state chunk is malformed."));

    /// <summary>Counts the records of the chunk in a message before it is parsed, because a record of two bytes takes
    /// about a hundred times as many in memory.</summary>
    public static ReadOnlyMemory<byte> Bounded(ReadOnlyMemory<byte> message, int chunkField)
    {
        var records = 0;
        foreach (var chunk in new WireMessage(message).Messages(chunkField, bytes => bytes, limit: 1))
        {
            for (var reader = new WireReader(chunk); reader.Next() != 0; reader.Skip())
                if (++records > MaxRecords) throw ClientLimits.TooMany(MaxRecords);
        }

        return message;
    }

    public static Peer.StateCursor ToProto(StateCursor cursor)
    {
        var m = new Peer.StateCursor { Key = Protobuf.Wrap(cursor.Key), Answers = cursor.Answers };
        if (cursor.Kind == StateKind.Sessions) m.Session = cursor.Number;
        else if (cursor.Kind != StateKind.Keys) (m.Kind, m.Number) = ((int)cursor.Kind, cursor.Number);
        return m;
    }

    public static StateCursor FromProto(Peer.StateCursor m)
    {
        if (m.Kind is < 0 or (int)StateKind.Sessions or > (int)StateKind.Access)
            throw new FormatException("A state cursor has an unknown kind.");
        return m.Session != 0
            ? new StateCursor(StateKind.Sessions, m.Key.Memory, m.Session, m.Answers)
            : new StateCursor((StateKind)m.Kind, m.Key.Memory, m.Number, m.Answers);
    }

    public static Peer.StateChunk ToProto(StateChunk chunk)
    {
        var m = RecordsOf(chunk.Part);
        (m.Next, m.Totals) = (chunk.Next is { } next ? ToProto(next) : null, ToProto(chunk.Totals));
        return m;
    }

    public static StateChunk FromProto(Peer.StateChunk m)
    {
        var totals = FromProto(m.Totals ?? throw new FormatException("A state chunk is missing its totals."));
        return new StateChunk(PartOf(m), m.Next is { } next ? FromProto(next) : null, totals);
    }

    public static Peer.StateChunk RecordsOf(StatePart part) => new()
    {
        Keys = { part.Keys.ConvertAll(ToProto) },
        Rows = { part.Rows.Select(row => Protobuf.Wrap(row.Records)) },
        Sessions = { part.Sessions.Select(ToProto) },
        Leases = { part.Leases.Select(ToProto) },
        History = { part.History.Select(ToProto) },
        Access = { part.Access.Select(ToProto) },
    };

    public static StatePart PartOf(Peer.StateChunk m)
    {
        var part = new StatePart
        {
            Keys = { Capacity = m.Keys.Count },
            Rows = [.. m.Rows.Select(row => KeyRow.Of(row.Memory))],
            Leases = [.. m.Leases.Select(FromProto)],
            History = [.. m.History.Select(FromProto)],
        };
        part.Keys.AddRange(m.Keys.Select(FromProto));
        part.Sessions.AddRange(m.Sessions.Select(FromProto));
        part.Access.AddRange(m.Access.Select(record => new AccessRecord(record.Id, record.Record.Memory)));
        return part;
    }

    private static Peer.KeyRecord ToProto(KeyRecord record) => new()
    {
        Key = Protobuf.Wrap(record.Key),
        Value = Protobuf.Wrap(record.Value),
        Uid = record.Fields.Uid,
        Created = record.Fields.Created,
        Modified = record.Fields.Modified,
        Version = record.Fields.Version,
        Lease = record.Fields.Lease,
    };

    private static KeyRecord FromProto(Peer.KeyRecord m) =>
        new(m.Key.Memory, m.Value.Memory, new RecordFields(m.Uid, m.Created, m.Modified, m.Version, m.Lease));

    private static Peer.LeaseRecord ToProto(LeaseRecord lease) => new()
    {
        Id = lease.Id,
        Granted = lease.Granted,
        TimeToLive = lease.TimeToLive,
        CountedFrom = lease.CountedFrom,
    };

    private static LeaseRecord FromProto(Peer.LeaseRecord m) => m.CountedFrom >= 0
        ? new LeaseRecord(Id: m.Id, Granted: m.Granted, TimeToLive: m.TimeToLive, CountedFrom: m.CountedFrom)
        : throw new FormatException("A lease has a negative clock reading.");

    public static Peer.HistoryRow ToProto(HistoryRow row) => new()
    {
        First = row.First,
        Last = row.Last,
        Changes = Protobuf.Wrap(row.Bytes),
        Stamps = Protobuf.Wrap(StampCodec.Encode(row.Stamps)),
    };

    public static HistoryRow FromProto(Peer.HistoryRow m) =>
        new(m.First, m.Last, m.Changes.Memory) { Stamps = StampCodec.Decode(m.Stamps.Memory) };

    private static Peer.AccessRecord ToProto(AccessRecord record) =>
        new() { Id = record.Id, Record = Protobuf.Wrap(record.Bytes) };

    private static Peer.SessionRecord ToProto(SessionRecord session) => new()
    {
        Id = session.Id,
        LowWater = session.LowWater,
        Used = session.Used,
        Answers = Protobuf.Wrap(SessionCodec.Encode(session.Answers)),
        Owner = session.Owner,
    };

    private static SessionRecord FromProto(Peer.SessionRecord m) =>
        new(m.Id, m.LowWater, m.Used, SessionCodec.Decode(m.Answers.Memory), m.Owner);

    public static Peer.StateTotals ToProto(StateTotals totals) => new()
    {
        Revision = totals.Revision,
        Keys = totals.Keys,
        Digest = (long)totals.Digest,
        Sessions = totals.Sessions,
        SessionBytes = totals.SessionBytes,
        Compacted = totals.Compacted,
        Leases = totals.Leases,
        FirstChange = totals.FirstChange,
        LastChange = totals.LastChange,
        LeaseClock = totals.LeaseClock,
        Access = totals.Access,
    };

    public static StateTotals FromProto(Peer.StateTotals m) => m.FirstChange == 0
        ? StateTotals.WithoutHistory(m.Revision, m.Keys, (ulong)m.Digest, m.Sessions, m.SessionBytes)
        : new StateTotals(
            m.Revision, m.Keys, (ulong)m.Digest, m.Sessions, m.SessionBytes, Compacted: m.Compacted, Leases: m.Leases,
            FirstChange: m.FirstChange, LastChange: m.LastChange, LeaseClock: m.LeaseClock, Access: m.Access);
}
