using Google.Protobuf;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Schema;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;
using Peer = RecoverKV.Actors.Schema.Peer;

namespace RecoverKV.Actors.Serialization;

/// <summary>Maps peer messages, without their headers, to and from the messages of peer.proto.</summary>
internal static class PeerMapping
{
    private const int MaxSettings = 64;
    private const int MaxLeases = ClientLimits.Nodes + 1;

    public static IMessage ToProto(PeerMessage message) => message switch
    {
        Heartbeat m => new Peer.Heartbeat
        {
            Epoch = m.Epoch.Value,
            Round = m.Round,
            Committed = m.Committed.Value,
            LeaseRun = m.LeaseRun,
            LeaseFrom = m.LeaseFrom.Ticks,
            AgreedAt = m.Agreed.At.Value,
            AgreedDigest = (long)m.Agreed.Digest,
            AgreedRound = m.Agreed.Round,
            AgreedSlice = (long)m.Agreed.Slice,
            Slice = m.Slice is { } s ? new() { From = Protobuf.Wrap(s.From), To = Protobuf.Wrap(s.To) } : null,
            WantsSurvey = m.WantsSurvey,
            Exclusion = (int)m.Exclusion,
            Binds = m.Binds,
            Rest = m.Rest.Ticks,
            Version = m.Version,
        },
        HeartbeatAck m => new Peer.HeartbeatAck
        {
            Epoch = m.Epoch.Value,
            Round = m.Round,
            Run = m.Run,
            Clock = m.Clock.Ticks,
            Contiguous = m.Contiguous.Value,
            Highest = m.Highest.Value,
            CutOff = m.CutOff,
            Lacks = (int)m.Lacks,
            MarkAt = m.Mark.At.Value,
            MarkDigest = (long)m.Mark.Digest,
            MarkRound = m.Mark.Round,
            MarkSlice = (long)m.Mark.Slice,
            Version = m.Version,
            LeadCost = m.LeadCost.Ticks,
            SlowUplink = m.SlowUplink,
            IsReceiving = m.IsReceiving,
            HasSlowSyncs = m.HasSlowSyncs,
            UsesShortLease = true,
            MayRest = m.MayRest,
        },
        ReadIndexRequest m => new Peer.ReadIndexRequest
        {
            Epoch = m.Epoch.Value,
            Run = m.Run,
            Number = m.Number,
        },
        ReadIndexReply m => new Peer.ReadIndexReply
        {
            Epoch = m.Epoch.Value,
            Run = m.Run,
            Number = m.Number,
            Index = m.Index.Value,
        },
        Confirm m => new Peer.Probe
        {
            Epoch = m.Epoch.Value,
            Run = m.Run,
            Request = m.Number,
            Lease = m.Lease.Ticks,
            LeaseFrom = m.Clock.Ticks,
        },
        ConfirmReply m => new Peer.ProbeReply
        {
            Epoch = m.Epoch.Value,
            Run = m.Run,
            Request = m.Number,
            Lease = m.Lease.Ticks,
            LeaseFrom = m.Clock.Ticks,
        },
        Probe m => new Peer.Probe
        {
            Epoch = m.Epoch.Value,
            Number = m.Number,
            Clock = m.Clock.Ticks,
            Padding = m.Padding == 0 ? ByteString.Empty : Protobuf.Wrap(new byte[m.Padding]),
        },
        ProbeReply m => new Peer.ProbeReply
        {
            Epoch = m.Epoch.Value,
            Number = m.Number,
            Clock = m.Clock.Ticks,
            Sync = m.Sync.Ticks,
            Pause = m.Pause.Ticks,
            Uptime = m.Uptime.Ticks,
        },
        Fetch m => new Peer.Fetch
        {
            Epoch = m.Epoch.Value,
            Id = m.Id,
            First = m.Range.First.Value,
            Last = m.Range.Last.Value,
            MaxBytes = m.MaxBytes,
        },
        Compacted m => new Peer.Compacted { Epoch = m.Epoch.Value, Id = m.Id, Checkpoint = m.Checkpoint.Value },
        FetchState m => new Peer.FetchState
        {
            Epoch = m.Epoch.Value,
            Id = m.Id,
            At = m.At.Value,
            After = m.After is { } after ? StateCodec.ToProto(after) : null,
            More = m.More,
            MaxBytes = m.MaxBytes,
            JoinsParts = m.JoinsParts,
            Taken = m.Taken + 1 ?? 0,
        },
        StatePage m => new Peer.StatePage
        {
            Epoch = m.Epoch.Value,
            Id = m.Id,
            Chunk = m.Chunk is { } chunk ? StateCodec.ToProto(chunk) : null,
            NextId = m.NextId,
            IsUrgent = m.IsUrgent,
            WantsReport = m.WantsReport,
            Pauses = m.Pauses,
        },
        FetchHistory m => new Peer.FetchHistory
        {
            Id = m.Id,
            Applied = m.Applied.Value,
            UpTo = m.UpTo,
            Name = m.Name is var (after, number) ? new() { After = after, Number = number } : null,
            Offset = m.Offset,
            MaxBytes = m.MaxBytes,
        },
        HistoryPart m => new Peer.HistoryPart { Id = m.Id, Bytes = Protobuf.Wrap(m.Bytes), IsEarly = m.IsEarly },
        Hello m => new Peer.Hello
        {
            Settings = { m.Settings.Select(s => new Peer.Setting { Name = s.Name, Value = s.Value }) },
        },
        _ => new Peer.Control
        {
            Message = Protobuf.Wrap(ControlCodec.Encode(message)),
            KnowsLeases = message is RequestPromise or Promise,
            Leases = { ((message as Promise)?.Leases ?? []).Select(ToProto) },
        },
    };

    public static PeerMessage Read(string manifest, ReadOnlyMemory<byte> body) => manifest switch
    {
        "H" when Peer.Heartbeat.Parser.Parse(body) is var m => new Heartbeat(
            new Epoch(m.Epoch), m.Round, new Uid(m.Committed), m.LeaseRun, new TimeSpan(m.LeaseFrom),
            new DataMark(new Uid(m.AgreedAt), (ulong)m.AgreedDigest, m.AgreedRound, (ulong)m.AgreedSlice),
            m.Slice is { } slice ? new StateSlice(slice.From.Memory, slice.To.Memory) : null)
        {
            WantsSurvey = m.WantsSurvey,
            Exclusion = (Exclusion)m.Exclusion,
            Binds = m.Binds,
            Rest = new TimeSpan(m.Rest),
            Version = m.Version,
        },
        "h" when Peer.HeartbeatAck.Parser.Parse(body) is var m => new HeartbeatAck(
            new Epoch(m.Epoch), m.Round, m.Run, new TimeSpan(m.Clock), new Uid(m.Contiguous), new Uid(m.Highest),
            m.CutOff, (Lack)m.Lacks & (Lack.Memory | Lack.Disk | Lack.History),
            new DataMark(new Uid(m.MarkAt), (ulong)m.MarkDigest, m.MarkRound, (ulong)m.MarkSlice), m.Version)
        {
            LeadCost = new TimeSpan(m.LeadCost),
            SlowUplink = m.SlowUplink,
            IsReceiving = m.IsReceiving,
            HasSlowSyncs = m.HasSlowSyncs,
            MayRest = m.MayRest,
        },
        "R" when Peer.ReadIndexRequest.Parser.Parse(body) is var m =>
            new ReadIndexRequest(new Epoch(m.Epoch), m.Run, m.Number),
        "r" when Peer.ReadIndexReply.Parser.Parse(body) is var m =>
            new ReadIndexReply(new Epoch(m.Epoch), m.Run, m.Number, new Uid(m.Index)),
        "P" when Peer.Probe.Parser.Parse(body) is { Run: not 0 } m =>
            new Confirm(m.Run, m.Request) { Epoch = new(m.Epoch), Clock = new(m.LeaseFrom), Lease = new(m.Lease) },
        "p" when Peer.ProbeReply.Parser.Parse(body) is { Run: not 0 } m =>
            new ConfirmReply(new Epoch(m.Epoch), m.Run, m.Request) { Clock = new(m.LeaseFrom), Lease = new(m.Lease) },
        "P" when Peer.Probe.Parser.Parse(body) is var m =>
            new Probe(new Epoch(m.Epoch), m.Number) { Clock = new TimeSpan(m.Clock), Padding = m.Padding.Length },
        "p" when Peer.ProbeReply.Parser.Parse(body) is var m => new ProbeReply(new Epoch(m.Epoch), m.Number)
        {
            Clock = new TimeSpan(m.Clock),
            Sync = new TimeSpan(m.Sync),
            Pause = new TimeSpan(m.Pause),
            Uptime = new TimeSpan(m.Uptime),
        },
        "F" when Peer.Fetch.Parser.Parse(body) is var m =>
            new Fetch(new Epoch(m.Epoch), m.Id, new UidRange(new Uid(m.First), new Uid(m.Last)))
            {
                MaxBytes = m.MaxBytes,
            },
        "K" when Peer.Compacted.Parser.Parse(body) is var m =>
            new Compacted(new Epoch(m.Epoch), m.Id, new Uid(m.Checkpoint)),
        "S" when Peer.FetchState.Parser.Parse(body) is var m => new FetchState(
            new Epoch(m.Epoch), m.Id, new Uid(m.At), m.After is { } after ? StateCodec.FromProto(after) : null)
        {
            More = m.More,
            MaxBytes = m.MaxBytes,
            JoinsParts = m.JoinsParts,
            Taken = m.Taken == 0 ? null : m.Taken - 1,
        },
        "s" when Peer.StatePage.Parser.Parse(StateCodec.Bounded(body, Peer.StatePage.ChunkFieldNumber)) is var m =>
            new StatePage(new Epoch(m.Epoch), m.Id, m.Chunk is { } chunk ? StateCodec.FromProto(chunk) : null)
            {
                NextId = m.NextId,
                IsUrgent = m.IsUrgent,
                WantsReport = m.WantsReport,
                Pauses = m.Pauses,
            },
        "Y" when Peer.FetchHistory.Parser.Parse(body) is var m => new FetchHistory(m.Id, new Uid(m.Applied), m.UpTo)
        {
            Name = m.Name is { } name ? (name.After, name.Number) : null,
            Offset = m.Offset,
            MaxBytes = m.MaxBytes,
        },
        "y" when Peer.HistoryPart.Parser.Parse(body) is var m => new HistoryPart(m.Id, m.Bytes.Memory, m.IsEarly),
        "I" => new Hello(
            Peer.Hello.Parser.Parse(body).Settings.ConvertAll(s => new Setting(s.Name, s.Value), MaxSettings)),
        "c" => FromProto(Peer.Control.Parser.Parse(body)),
        _ => throw new FormatException($"A peer message has the unknown kind '{manifest}'."),
    };

    private static PeerMessage FromProto(Peer.Control m) => ControlCodec.Decode(m.Message.Memory) switch
    {
        Promise promise => promise with { Leases = m.Leases.ConvertAll(FromProto, MaxLeases) },
        var other => other,
    };

    private static Peer.NotedLease ToProto(NotedLease m) => new() { Holder = m.Holder.Name, Left = m.Left.Ticks };

    private static NotedLease FromProto(Peer.NotedLease m) => new(new NodeId(m.Holder), new TimeSpan(m.Left));
}
