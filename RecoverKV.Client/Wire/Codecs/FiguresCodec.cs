using RecoverKV.Client.Wire;

namespace RecoverKV.Client.Contracts;

/// <summary>The wire format of <see cref="NodeFigures"/>.</summary>
internal static class FiguresCodec
{
    private const double Million = 1_000_000;

    internal static void Write(WireWriter writer, int field, NodeFigures figures)
    {
        var mark = writer.Begin(field);
        writer.Int(1, figures.MemoryBytes);
        writer.Int(2, figures.MemoryQuota);
        writer.Int(3, figures.DiskBytes);
        writer.Int(4, figures.DiskQuota);
        writer.Bool(5, figures.IsFull);
        writer.Int(6, figures.Watches);
        writer.Int(7, figures.Leases);
        writer.Int(8, figures.Connections);
        foreach (var member in figures.Members) Write(writer, 9, member);
        if (figures.CheckpointAge is { } age) writer.AlwaysInt(10, (int)Math.Min(age.TotalSeconds, int.MaxValue));
        writer.Int(11, figures.CheckpointUid);
        if (figures.TransferProgress is { } progress) writer.AlwaysInt(12, (long)(progress * Million));
        Write(writer, 13, figures.Reads);
        Write(writer, 14, figures.Writes);
        foreach (var url in figures.EtcdUrls) writer.String(20, url);
        foreach (var learner in figures.Learners) Write(writer, 15, learner);
        writer.Int(16, (long)figures.Standing);
        foreach (var member in figures.Pool) Write(writer, 17, member);
        writer.Int(18, (long)figures.Outside);
        foreach (var member in figures.SlowMembers) Write(writer, 19, member);
        if (figures.ConsoleUrl is { } console) writer.String(21, console);
        if (figures.Archive is { } archive) Write(writer, 22, archive);
        writer.Bool(23, figures.HasSpaces);
        writer.Int(24, (long)figures.Rebuild);
        writer.Bool(25, figures.ReadsByMajority);
        writer.Int(26, figures.TakesWrites switch { true => 1, false => 2, null => 0 });
        writer.Int(27, figures.SlowMajority);
        writer.Bool(28, figures.PoolFaults is not null);
        foreach (var fault in figures.PoolFaults ?? []) Write(writer, 29, fault);
        if (figures.Memory is { } memory) Write(writer, 31, memory);
        if (figures.History is { } history) Write(writer, 30, history);
        if (figures.ActorPath is { } actor) writer.String(32, actor);
        writer.End(mark);
    }

    internal static NodeFigures Decode(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new NodeFigures
        {
            MemoryBytes = m.Int(1),
            MemoryQuota = m.Int(2),
            DiskBytes = m.Int(3),
            DiskQuota = m.Int(4),
            IsFull = m.Bool(5),
            Watches = m.Int(6),
            Leases = m.Int(7),
            Connections = m.Int(8),
            Members = m.Messages(9, DecodeMember, ClientLimits.Nodes),
            CheckpointAge = m.Has(10) ? TimeSpan.FromSeconds(m.Int32(10)) : null,
            CheckpointUid = m.Int(11),
            TransferProgress = m.Has(12) ? m.Int32(12) / Million : null,
            Reads = m.Message(13, DecodeTotals) ?? RequestTotals.None,
            Writes = m.Message(14, DecodeTotals) ?? RequestTotals.None,
            Learners = m.Messages(15, DecodeMember, ClientLimits.Nodes),
            Standing = m.Enum<NodeStanding>(16),
            Pool = m.Messages(17, DecodePoolMember, ClientLimits.Nodes),
            Outside = m.Enum<OutsideReason>(18),
            EtcdUrls = m.Strings(20, ClientLimits.Nodes),
            ConsoleUrl = m.Has(21) ? m.String(21) : null,
            ActorPath = m.OptionalString(32),
            Archive = m.Message(22, DecodeArchive),
            HasSpaces = m.Bool(23),
            Rebuild = (RebuildState)Math.Clamp(m.Int(24), 0, 3),
            ReadsByMajority = m.Bool(25),
            TakesWrites = m.Int(26) switch { 1 => true, 2 => false, _ => null },
            SlowMajority = m.Int(27),
            History = m.Message(30, DecodeHistory),
            Memory = m.Message(31, DecodeMemory),
            SlowMembers = m.Messages(19, DecodeSlowMember, ClientLimits.Nodes),
            PoolFaults = m.Bool(28) ? m.Messages(29, DecodeFault, ClientLimits.Nodes) : null,
        };
    }

    private static void Write(WireWriter writer, int field, HistoryFigures history)
    {
        var mark = writer.Begin(field);
        writer.Int(1, history.Revision);
        writer.Int(2, history.Time?.ToUnixTimeSeconds() ?? 0);
        writer.Int(3, history.DiskBytes);
        writer.Bool(4, history.IsCopying);
        writer.End(mark);
    }

    private static HistoryFigures DecodeHistory(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new HistoryFigures(m.Int(1), HistoryCodec.TimeOf(m.Int(2)), m.Int(3)) { IsCopying = m.Bool(4) };
    }

    private static void Write(WireWriter writer, int field, MemoryFigures memory)
    {
        var mark = writer.Begin(field);
        writer.Int(1, memory.Limit);
        foreach (var (index, part) in memory.Parts.Index()) writer.Int(2 + index, part.Bytes);
        writer.End(mark);
    }

    private static MemoryFigures DecodeMemory(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new MemoryFigures(m.Int(1), m.Int(2), m.Int(3), m.Int(4), m.Int(5), m.Int(6), m.Int(7), m.Int(8));
    }

    private static void Write(WireWriter writer, int field, SlowMember member)
    {
        var mark = writer.Begin(field);
        writer.String(1, member.Node);
        writer.Int(2, member.LinkRate);
        writer.Int(3, member.WriteRate);
        writer.End(mark);
    }

    private static SlowMember DecodeSlowMember(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new SlowMember(m.String(1), m.Int(2), m.Int(3));
    }

    private static void Write(WireWriter writer, int field, PoolFault fault)
    {
        var mark = writer.Begin(field);
        writer.Int(1, (long)fault.Kind);
        writer.String(2, fault.Name);
        writer.End(mark);
    }

    // A later release may have further kinds.
    private static PoolFault DecodeFault(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new PoolFault((PoolFaultKind)m.Int32(1), m.String(2));
    }

    private static void Write(WireWriter writer, int field, ArchiveFigures archive)
    {
        var mark = writer.Begin(field);
        if (archive.Age is { } age) writer.AlwaysInt(1, (int)Math.Min(age.TotalSeconds, int.MaxValue));
        writer.Int(2, archive.Revision);
        writer.Int(3, archive.Holes);
        if (archive.Problem is { } problem) writer.String(4, problem);
        writer.End(mark);
    }

    private static ArchiveFigures DecodeArchive(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new ArchiveFigures(
            Age: m.Has(1) ? TimeSpan.FromSeconds(m.Int32(1)) : null, Revision: m.Int(2), Holes: m.Int(3),
            Problem: m.Has(4) ? m.String(4) : null);
    }

    private static void Write(WireWriter writer, int field, MemberFigures member)
    {
        var mark = writer.Begin(field);
        writer.String(1, member.Node);
        writer.Bool(2, member.IsInSync);
        if (member.Lag is { } lag) writer.AlwaysInt(3, lag);
        writer.Bool(4, member.IsObserver);
        writer.End(mark);
    }

    private static MemberFigures DecodeMember(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new MemberFigures(
            Node: m.String(1), IsInSync: m.Bool(2), Lag: m.Has(3) ? m.Int(3) : null, IsObserver: m.Bool(4));
    }

    private static void Write(WireWriter writer, int field, PoolMember member)
    {
        var mark = writer.Begin(field);
        writer.String(1, member.Node);
        writer.String(2, member.Address);
        writer.String(3, member.Zone);
        writer.String(4, member.Version);
        writer.Bool(5, member.IsReachable);
        writer.Bool(6, member.IsSpare);
        writer.End(mark);
    }

    private static PoolMember DecodePoolMember(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new PoolMember(
            Node: m.String(1), Address: m.String(2), Zone: m.String(3), Version: m.String(4), IsReachable: m.Bool(5),
            IsSpare: m.Bool(6));
    }

    private static void Write(WireWriter writer, int field, RequestTotals totals)
    {
        var mark = writer.Begin(field);
        writer.Int(1, totals.Count);
        writer.Int(2, totals.Failed);
        foreach (var count in totals.Latencies) writer.AlwaysInt(3, count);
        writer.End(mark);
    }

    private static RequestTotals DecodeTotals(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        var latencies = m.Ints(3);
        Array.Resize(ref latencies, RequestTotals.Bounds.Count + 1);
        return new RequestTotals(Count: m.Int(1), Failed: m.Int(2), latencies);
    }
}
