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
        if (figures.ConsoleUrl is { } console) writer.String(21, console);
        if (figures.Archive is { } archive) Write(writer, 22, archive);
        writer.Bool(23, figures.HasSpaces);
        writer.Int(24, (long)figures.Rebuild);
        writer.End(mark);
    }

    internal static NodeFigures Decode(ReadOnlyMemory<byte> encoded)
    {
        List<string> etcdUrls = [];
        List<MemberFigures> members = [], learners = [];
        List<PoolMember> pool = [];
        var figures = new NodeFigures { Members = members, Learners = learners, Pool = pool };
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: figures = figures with { MemoryBytes = reader.Int() }; break;
                case 2: figures = figures with { MemoryQuota = reader.Int() }; break;
                case 3: figures = figures with { DiskBytes = reader.Int() }; break;
                case 4: figures = figures with { DiskQuota = reader.Int() }; break;
                case 5: figures = figures with { IsFull = reader.Bool() }; break;
                case 6: figures = figures with { Watches = reader.Int() }; break;
                case 7: figures = figures with { Leases = reader.Int() }; break;
                case 8: figures = figures with { Connections = reader.Int() }; break;
                case 9: ClientLimits.Add(members, DecodeMember(reader.Bytes()), ClientLimits.Nodes); break;
                case 10: figures = figures with { CheckpointAge = TimeSpan.FromSeconds(reader.Int32()) }; break;
                case 11: figures = figures with { CheckpointUid = reader.Int() }; break;
                case 12: figures = figures with { TransferProgress = reader.Int32() / Million }; break;
                case 13: figures = figures with { Reads = DecodeTotals(reader.Bytes()) }; break;
                case 14: figures = figures with { Writes = DecodeTotals(reader.Bytes()) }; break;
                case 20: ClientLimits.Add(etcdUrls, reader.String(), ClientLimits.Nodes); break;
                case 15: ClientLimits.Add(learners, DecodeMember(reader.Bytes()), ClientLimits.Nodes); break;
                case 16: figures = figures with { Standing = reader.NodeStanding() }; break;
                case 17: ClientLimits.Add(pool, DecodePoolMember(reader.Bytes()), ClientLimits.Nodes); break;
                case 18: figures = figures with { Outside = reader.OutsideReason() }; break;
                case 21: figures = figures with { ConsoleUrl = reader.String() }; break;
                case 22: figures = figures with { Archive = DecodeArchive(reader.Bytes()) }; break;
                case 23: figures = figures with { HasSpaces = reader.Bool() }; break;
                case 24: figures = figures with { Rebuild = (RebuildState)Math.Clamp(reader.Int(), 0, 3) }; break;
                default: reader.Skip(); break;
            }
        }

        return figures with { EtcdUrls = etcdUrls };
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
        var archive = new ArchiveFigures();
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: archive = archive with { Age = TimeSpan.FromSeconds(reader.Int32()) }; break;
                case 2: archive = archive with { Revision = reader.Int() }; break;
                case 3: archive = archive with { Holes = reader.Int() }; break;
                case 4: archive = archive with { Problem = reader.String() }; break;
                default: reader.Skip(); break;
            }
        }

        return archive;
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
        var member = new MemberFigures("", false, null);
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: member = member with { Node = reader.String() }; break;
                case 2: member = member with { IsInSync = reader.Bool() }; break;
                case 3: member = member with { Lag = reader.Int() }; break;
                case 4: member = member with { IsObserver = reader.Bool() }; break;
                default: reader.Skip(); break;
            }
        }

        return member;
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
        var member = new PoolMember("", "", "", "", false, false);
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: member = member with { Node = reader.String() }; break;
                case 2: member = member with { Address = reader.String() }; break;
                case 3: member = member with { Zone = reader.String() }; break;
                case 4: member = member with { Version = reader.String() }; break;
                case 5: member = member with { IsReachable = reader.Bool() }; break;
                case 6: member = member with { IsSpare = reader.Bool() }; break;
                default: reader.Skip(); break;
            }
        }

        return member;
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
        long count = 0, failed = 0;
        var latencies = new long[RequestTotals.Bounds.Count + 1];
        var bucket = 0;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: count = reader.Int(); break;
                case 2: failed = reader.Int(); break;
                case 3 when bucket < latencies.Length: latencies[bucket++] = reader.Int(); break;
                default: reader.Skip(); break;
            }
        }

        return new RequestTotals(count, failed, latencies);
    }
}
