using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Wire;

namespace RecoverKV.Actors.Serialization;

/// <summary>
/// R10: encodes and decodes the chunks and cursors of state transfers and backups, and the key ranges of digest checks
/// (peer.proto). Stateless.
/// </summary>
internal static class StateCodec
{
    // The maximum number of records of each kind in a chunk. The chunk's size in bytes also bounds it.
    private const int MaxRecords = 1 << 20;

    public static void Write(WireWriter writer, int field, StateCursor cursor)
    {
        var mark = writer.Begin(field);
        writer.Bytes(1, cursor.Key.Span);
        if (cursor.Kind == StateKind.Sessions) writer.Int(2, cursor.Number);
        writer.Int(3, cursor.Answers);
        if (cursor.Kind is StateKind.Leases or StateKind.History or StateKind.Access)
        {
            writer.Int(4, (long)cursor.Kind);
            writer.Int(5, cursor.Number);
        }

        writer.End(mark);
    }

    public static StateCursor ReadCursor(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        var (session, kind, number) = (m.Int(2), m.Int(4), m.Int(5));
        if (kind is < 0 or (long)StateKind.Sessions or > (long)StateKind.Access)
            throw new FormatException("A state cursor has an unknown kind.");
        return session != 0
            ? new StateCursor(StateKind.Sessions, Key: m.Bytes(1), session, Answers: m.Int32(3))
            : new StateCursor((StateKind)kind, Key: m.Bytes(1), number, Answers: m.Int32(3));
    }

    public static void Write(WireWriter writer, int field, StateSlice slice)
    {
        var mark = writer.Begin(field);
        writer.Bytes(1, slice.From.Span);
        writer.Bytes(2, slice.To.Span);
        writer.End(mark);
    }

    public static StateSlice ReadSlice(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new StateSlice(From: m.Bytes(1), To: m.Bytes(2));
    }

    /// <summary>Encodes a cursor as a standalone message, with which a backup client requests the next chunk.</summary>
    public static byte[] Encode(StateCursor cursor)
    {
        var writer = new WireWriter(64);
        Write(writer, 1, cursor);
        return writer.Written.ToArray();
    }

    /// <summary>Encodes a chunk as a standalone message, for a backup or the archive.</summary>
    public static byte[] Encode(StateChunk chunk)
    {
        var writer = new WireWriter(4096);
        Write(writer, 1, chunk);
        return writer.Written.ToArray();
    }

    /// <summary>Reads what <see cref="Encode(StateCursor)"/> wrote.</summary>
    /// <exception cref="FormatException">The bytes are not a valid cursor.</exception>
    public static StateCursor DecodeCursor(ReadOnlyMemory<byte> bytes) =>
        // A client that predates client leases and key history sends a cursor into them back empty. Reject that.
        ReadCursor(Only(bytes)) is { Answers: >= 0 } cursor && (cursor.Kind != StateKind.Keys || !cursor.Key.IsEmpty)
            ? cursor
            : throw new FormatException("A state cursor is malformed.");

    /// <summary>Reads what <see cref="Encode(StateChunk)"/> wrote.</summary>
    /// <exception cref="FormatException">The bytes are not a valid chunk.</exception>
    public static StateChunk DecodeChunk(ReadOnlyMemory<byte> bytes) => ReadChunk(Only(bytes));

    private static ReadOnlyMemory<byte> Only(ReadOnlyMemory<byte> bytes)
    {
        var reader = new WireReader(bytes);
        return reader.Next() == 1 ? reader.Bytes() : throw new FormatException("A state chunk is malformed.");
    }

    public static void Write(WireWriter writer, int field, StateChunk chunk)
    {
        var mark = writer.Begin(field);
        foreach (var record in chunk.Part.Keys) Write(writer, 1, record);
        foreach (var session in chunk.Part.Sessions) Write(writer, 2, session);
        if (chunk.Next is { } next) Write(writer, 3, next);
        Write(writer, 4, chunk.Totals);
        foreach (var lease in chunk.Part.Leases) Write(writer, 5, lease);
        foreach (var row in chunk.Part.History) Write(writer, 6, row);
        foreach (var record in chunk.Part.Access) Write(writer, 7, record);
        writer.End(mark);
    }

    public static StateChunk ReadChunk(ReadOnlyMemory<byte> encoded)
    {
        var part = new StatePart();
        StateCursor? next = null;
        StateTotals? totals = null;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: ClientLimits.Add(part.Keys, ReadRecord(reader.Bytes()), MaxRecords); break;
                case 2: ClientLimits.Add(part.Sessions, ReadSession(reader.Bytes()), MaxRecords); break;
                case 3: next = ReadCursor(reader.Bytes()); break;
                case 4: totals = ReadTotals(reader.Bytes()); break;
                case 5: ClientLimits.Add(part.Leases, ReadLease(reader.Bytes()), MaxRecords); break;
                case 6: ClientLimits.Add(part.History, ReadHistory(reader.Bytes()), MaxRecords); break;
                case 7: ClientLimits.Add(part.Access, ReadAccess(reader.Bytes()), MaxRecords); break;
                default: reader.Skip(); break;
            }
        }

        return new StateChunk(
            part, next, totals ?? throw new FormatException("A state chunk is missing its totals."));
    }

    private static void Write(WireWriter writer, int field, in KeyRecord record)
    {
        var mark = writer.Begin(field);
        writer.Bytes(1, record.Key.Span);
        writer.Bytes(2, record.Value.Span);
        writer.Int(3, record.Fields.Uid);
        writer.Int(4, record.Fields.Created);
        writer.Int(5, record.Fields.Modified);
        writer.Int(6, record.Fields.Version);
        writer.Int(7, record.Fields.Lease);
        writer.End(mark);
    }

    private static KeyRecord ReadRecord(ReadOnlyMemory<byte> encoded)
    {
        ReadOnlyMemory<byte> key = default, value = default;
        long uid = 0, created = 0, modified = 0, version = 0, lease = 0;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: key = reader.Bytes(); break;
                case 2: value = reader.Bytes(); break;
                case 3: uid = reader.Int(); break;
                case 4: created = reader.Int(); break;
                case 5: modified = reader.Int(); break;
                case 6: version = reader.Int(); break;
                case 7: lease = reader.Int(); break;
                default: reader.Skip(); break;
            }
        }

        return new KeyRecord(key, value, new RecordFields(uid, created, modified, version, lease));
    }

    private static void Write(WireWriter writer, int field, LeaseRecord lease)
    {
        var mark = writer.Begin(field);
        writer.Int(1, lease.Id);
        writer.Int(2, lease.Granted);
        writer.Int(3, lease.TimeToLive);
        writer.Int(5, lease.CountedFrom);
        writer.End(mark);
    }

    private static LeaseRecord ReadLease(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        var lease = new LeaseRecord(Id: m.Int(1), Granted: m.Int(2), TimeToLive: m.Int(3), CountedFrom: m.Int(5));
        return lease.CountedFrom >= 0 ? lease : throw new FormatException("A lease has a negative clock reading.");
    }

    private static void Write(WireWriter writer, int field, in HistoryRow row)
    {
        var mark = writer.Begin(field);
        writer.Int(1, row.First);
        writer.Int(2, row.Last);
        writer.Bytes(4, row.Bytes.Span);
        writer.End(mark);
    }

    private static HistoryRow ReadHistory(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new HistoryRow(First: m.Int(1), Last: m.Int(2), m.Bytes(4));
    }

    private static void Write(WireWriter writer, int field, SessionRecord session)
    {
        var mark = writer.Begin(field);
        writer.Int(1, session.Id);
        writer.Int(2, session.LowWater);
        writer.Int(3, session.Used);
        writer.Bytes(4, SessionCodec.Encode(session.Answers));
        writer.Int(5, session.Owner);
        writer.End(mark);
    }

    private static SessionRecord ReadSession(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        var answers = SessionCodec.Decode(m.Bytes(4).ToArray());
        return new SessionRecord(Id: m.Int(1), LowWater: m.Int(2), Used: m.Int(3), answers, Owner: m.Int(5));
    }

    private static void Write(WireWriter writer, int field, AccessRecord record)
    {
        var mark = writer.Begin(field);
        writer.Int(1, record.Id);
        writer.Bytes(2, record.Bytes.Span);
        writer.End(mark);
    }

    private static AccessRecord ReadAccess(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new AccessRecord(Id: m.Int(1), m.Bytes(2));
    }

    private static void Write(WireWriter writer, int field, StateTotals totals)
    {
        var mark = writer.Begin(field);
        writer.Int(1, totals.Revision);
        writer.Int(2, totals.Keys);
        writer.Int(3, (long)totals.Digest);
        writer.Int(4, totals.Sessions);
        writer.Int(5, totals.SessionBytes);
        writer.Int(6, totals.Compacted);
        writer.Int(7, totals.Leases);
        writer.Int(8, totals.FirstChange);
        writer.Int(9, totals.LastChange);
        writer.Int(10, totals.LeaseClock);
        writer.Int(11, totals.Access);
        writer.End(mark);
    }

    private static StateTotals ReadTotals(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        var totals = new StateTotals(
            Revision: m.Int(1), Keys: m.Int(2), Digest: (ulong)m.Int(3), Sessions: m.Int(4), SessionBytes: m.Int(5),
            Compacted: m.Int(6), Leases: m.Int(7), FirstChange: m.Int(8), LastChange: m.Int(9), LeaseClock: m.Int(10),
            Access: m.Int(11));
        if (totals.FirstChange != 0) return totals;
        return StateTotals.WithoutHistory(
            totals.Revision, totals.Keys, totals.Digest, totals.Sessions, totals.SessionBytes);
    }
}
