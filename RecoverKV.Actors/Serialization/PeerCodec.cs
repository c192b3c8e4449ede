using System.Runtime.CompilerServices;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;
using static RecoverKV.Actors.Serialization.PeerFields;

namespace RecoverKV.Actors.Serialization;

/// <summary>
/// Encodes and decodes messages between replicas (peer.proto). The data path, where speed and size matter, uses the
/// Protobuf wire format. Control messages use Hyperion (<see cref="ControlCodec"/>). Stateless.
/// </summary>
public static class PeerCodec
{
    private const string Control = "c";
    private const int MaxSettings = 64;

    /// <summary>Returns the manifest that identifies the message's type. All control messages share one.</summary>
    public static string Manifest(PeerMessage message) => message switch
    {
        Append => "A",
        Appended => "a",
        Commit => "C",
        Heartbeat => "H",
        HeartbeatAck => "h",
        ReadIndexRequest => "R",
        ReadIndexReply => "r",
        Probe => "P",
        ProbeReply => "p",
        Forward => "W",
        ForwardReply => "w",
        Fetch => "F",
        Entries => "f",
        Compacted => "K",
        FetchState => "S",
        StatePage => "s",
        Hello => "I",
        _ => Control,
    };

    /// <summary>Encodes a message with its header.</summary>
    public static byte[] Encode(PeerEnvelope envelope)
    {
        var writer = WireTypes.Writer();
        WireTypes.Write(writer, HeaderField, envelope.Header);
        if (Manifest(envelope.Message) is not (Control or "I")) writer.Int(EpochField, envelope.Message.Epoch.Value);
        switch (envelope.Message)
        {
            case Append m:
                writer.Int(AppendField.Committed, m.Committed.Value);
                WireTypes.Write(writer, AppendField.Batch, m.Batch);
                break;
            case Appended m:
                writer.Int(AppendedField.Contiguous, m.Contiguous.Value);
                writer.Int(AppendedField.Highest, m.Highest.Value);
                break;
            case Commit m:
                writer.Int(CommitField.Committed, m.Committed.Value);
                break;
            case Heartbeat m:
                writer.Int(HeartbeatField.Round, m.Round);
                writer.Int(HeartbeatField.Committed, m.Committed.Value);
                writer.Int(HeartbeatField.LeaseRun, m.LeaseRun);
                writer.Int(HeartbeatField.LeaseFrom, m.LeaseFrom.Ticks);
                writer.Int(HeartbeatField.AgreedAt, m.Agreed.At.Value);
                writer.Int(HeartbeatField.AgreedDigest, (long)m.Agreed.Digest);
                writer.Int(HeartbeatField.AgreedRound, m.Agreed.Round);
                writer.Int(HeartbeatField.AgreedSlice, (long)m.Agreed.Slice);
                if (m.Slice is { } slice) StateCodec.Write(writer, HeartbeatField.Slice, slice);
                writer.Int(HeartbeatField.Version, m.Version);
                writer.Bool(HeartbeatField.WantsSurvey, m.WantsSurvey);
                writer.Int(HeartbeatField.Exclusion, (long)m.Exclusion);
                writer.Bool(HeartbeatField.OffersShortLease, m.OffersShortLease);
                writer.Int(HeartbeatField.Rest, m.Rest.Ticks);
                break;
            case HeartbeatAck m:
                writer.Int(HeartbeatAckField.Round, m.Round);
                writer.Int(HeartbeatAckField.Run, m.Run);
                writer.Int(HeartbeatAckField.Clock, m.Clock.Ticks);
                writer.Int(HeartbeatAckField.Contiguous, m.Contiguous.Value);
                writer.Int(HeartbeatAckField.Highest, m.Highest.Value);
                writer.Int(HeartbeatAckField.CutOff, m.CutOff ? 1 : 0);
                writer.Int(HeartbeatAckField.TicksLate, m.TicksLate);
                writer.Int(HeartbeatAckField.Lacks, (long)m.Lacks);
                writer.Int(HeartbeatAckField.MarkAt, m.Mark.At.Value);
                writer.Int(HeartbeatAckField.MarkDigest, (long)m.Mark.Digest);
                writer.Int(HeartbeatAckField.MarkRound, m.Mark.Round);
                writer.Int(HeartbeatAckField.MarkSlice, (long)m.Mark.Slice);
                writer.Int(HeartbeatAckField.Version, m.Version);
                writer.Int(HeartbeatAckField.LeadCost, m.LeadCost.Ticks);
                writer.Bool(HeartbeatAckField.UsesShortLease, m.UsesShortLease);
                writer.Bool(HeartbeatAckField.MayRest, m.MayRest);
                break;
            case ReadIndexRequest m:
                writer.Int(ReadIndexRequestField.Run, m.Run);
                writer.Int(ReadIndexRequestField.Number, m.Number);
                writer.Int(ReadIndexRequestField.Clock, m.Clock.Ticks);
                writer.Int(ReadIndexRequestField.Lease, m.Lease.Ticks);
                break;
            case ReadIndexReply m:
                writer.Int(ReadIndexReplyField.Run, m.Run);
                writer.Int(ReadIndexReplyField.Number, m.Number);
                writer.Int(ReadIndexReplyField.Index, m.Index.Value);
                writer.Int(ReadIndexReplyField.Clock, m.Clock.Ticks);
                writer.Int(ReadIndexReplyField.Lease, m.Lease.Ticks);
                break;
            case Probe m:
                writer.Int(ProbeField.Number, m.Number);
                writer.Int(ProbeField.Clock, m.Clock.Ticks);
                break;
            case ProbeReply m:
                writer.Int(ProbeReplyField.Number, m.Number);
                writer.Int(ProbeReplyField.Clock, m.Clock.Ticks);
                writer.Int(ProbeReplyField.Sync, m.Sync.Ticks);
                writer.Int(ProbeReplyField.Pause, m.Pause.Ticks);
                break;
            case Forward m:
                var field = m.Request is ForwardedWrites ? ForwardField.Writes : ForwardField.Question;
                writer.AlwaysBytes(field, ClientCodec.Encode(m.Request).Written);
                break;
            case ForwardReply m:
                writer.AlwaysBytes(ForwardReplyField.Reply, ForwardingCodec.Encode(m.Reply).Written);
                break;
            case Fetch m:
                writer.Int(FetchField.Id, m.Id);
                writer.Int(FetchField.RangeFirst, m.Range.First.Value);
                writer.Int(FetchField.RangeLast, m.Range.Last.Value);
                break;
            case Entries m:
                writer.Int(EntriesField.Id, m.Id);
                foreach (var batch in m.Batches) WireTypes.Write(writer, EntriesField.Batches, batch);
                break;
            case Compacted m:
                writer.Int(CompactedField.Id, m.Id);
                writer.Int(CompactedField.Checkpoint, m.Checkpoint.Value);
                break;
            case FetchState m:
                writer.Int(FetchStateField.Id, m.Id);
                writer.Int(FetchStateField.At, m.At.Value);
                if (m.After is { } after) StateCodec.Write(writer, FetchStateField.After, after);
                break;
            case StatePage m:
                writer.Int(StatePageField.Id, m.Id);
                if (m.Chunk is { } chunk) StateCodec.Write(writer, StatePageField.Chunk, chunk);
                break;
            case Hello m:
                foreach (var setting in m.Settings) WireTypes.Write(writer, HelloField.Settings, setting);
                break;
            default:
                writer.AlwaysBytes(ControlField, ControlCodec.Encode(envelope.Message));
                break;
        }

        return writer.Written.ToArray();
    }

    /// <summary>
    /// Decodes a message. Its requests are slices of <paramref name="bytes"/>. If its protocol version is not
    /// supported, only the header is decoded.
    /// </summary>
    /// <exception cref="FormatException">The bytes are malformed, or the manifest is unknown.</exception>
    public static PeerEnvelope Decode(string manifest, byte[] bytes)
    {
        var f = new Fields();
        var reader = new WireReader(bytes);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case HeaderField:
                    f.Header = WireTypes.ReadHeader(reader.Bytes());
                    if (!f.Header.Value.IsReadable) return new PeerEnvelope(f.Header.Value, new Unreadable());
                    break;
                // The header must come first, because its version determines how the other fields are read.
                case > HeaderField when f.Header is null:
                    throw new FormatException("A peer message does not begin with its header.");
                case HelloField.Settings when manifest == "I":
                    ClientLimits.Add(f.Settings ??= [], WireTypes.ReadSetting(reader.Bytes()), MaxSettings);
                    break;
                case ControlField when manifest == Control && f.Control is null:
                    f.Control = ControlCodec.Decode(reader.Bytes());
                    break;
                case EpochField: f.Epoch = new Epoch(reader.Int()); break;
                case AppendField.Batch when manifest == "A":
                case EntriesField.Batches when manifest == "f":
                    (f.Batches ??= []).Add(WireTypes.ReadBatch(reader.Bytes()));
                    break;
                case ForwardField.Writes when manifest == "W":
                    f.Forwarded = ForwardingCodec.DecodeWrites(reader.Bytes());
                    break;
                case ForwardField.Question when manifest == "W":
                case ForwardReplyField.Reply when manifest == "w":
                    f.Forwarded = ForwardingCodec.Decode(reader.Bytes());
                    break;
                case StatePageField.Chunk when manifest == "s": f.Chunk = StateCodec.ReadChunk(reader.Bytes()); break;
                case FetchStateField.After when manifest == "S":
                    f.Cursor = StateCodec.ReadCursor(reader.Bytes());
                    break;
                case HeartbeatField.Slice when manifest == "H": f.Slice = StateCodec.ReadSlice(reader.Bytes()); break;
                case HeartbeatAckField.Version: f.Integers[field] = reader.Int32(); break;
                case <= HighestField: f.Integers[field] = reader.Int(); break;
                default: reader.Skip(); break;
            }
        }

        return new PeerEnvelope(
            f.Header ?? throw new FormatException("A peer message has no header."), Build(manifest, f));
    }

    private static PeerMessage Build(string manifest, in Fields f) => manifest switch
    {
        "A" => new Append(
            f.Epoch,
            f.Batches is [var batch] ? batch : throw new FormatException("An append must contain exactly one batch."),
            new Uid(f[AppendField.Committed])),
        "a" => new Appended(f.Epoch, new Uid(f[AppendedField.Contiguous]), new Uid(f[AppendedField.Highest])),
        "C" => new Commit(f.Epoch, new Uid(f[CommitField.Committed])),
        "H" => new Heartbeat(
            f.Epoch, f[HeartbeatField.Round], new Uid(f[HeartbeatField.Committed]), f[HeartbeatField.LeaseRun],
            new TimeSpan(f[HeartbeatField.LeaseFrom]),
            new DataMark(
                new Uid(f[HeartbeatField.AgreedAt]), (ulong)f[HeartbeatField.AgreedDigest],
                f[HeartbeatField.AgreedRound], (ulong)f[HeartbeatField.AgreedSlice]),
            f.Slice)
        {
            Version = (int)f[HeartbeatField.Version],
            WantsSurvey = f[HeartbeatField.WantsSurvey] != 0,
            Exclusion = (Exclusion)f[HeartbeatField.Exclusion],
            OffersShortLease = f[HeartbeatField.OffersShortLease] != 0,
            Rest = new TimeSpan(f[HeartbeatField.Rest]),
        },
        "h" => new HeartbeatAck(
            f.Epoch, f[HeartbeatAckField.Round], f[HeartbeatAckField.Run], new TimeSpan(f[HeartbeatAckField.Clock]),
            new Uid(f[HeartbeatAckField.Contiguous]), new Uid(f[HeartbeatAckField.Highest]),
            f[HeartbeatAckField.CutOff] != 0, (int)f[HeartbeatAckField.TicksLate],
            (Lack)f[HeartbeatAckField.Lacks] & (Lack.Memory | Lack.Disk),
            new DataMark(
                new Uid(f[HeartbeatAckField.MarkAt]), (ulong)f[HeartbeatAckField.MarkDigest],
                f[HeartbeatAckField.MarkRound], (ulong)f[HeartbeatAckField.MarkSlice]),
            (int)f[HeartbeatAckField.Version])
        {
            LeadCost = new TimeSpan(f[HeartbeatAckField.LeadCost]),
            UsesShortLease = f[HeartbeatAckField.UsesShortLease] != 0,
            MayRest = f[HeartbeatAckField.MayRest] != 0,
        },
        "R" => new ReadIndexRequest(f.Epoch, f[ReadIndexRequestField.Run], f[ReadIndexRequestField.Number])
        {
            Clock = new TimeSpan(f[ReadIndexRequestField.Clock]),
            Lease = new TimeSpan(f[ReadIndexRequestField.Lease]),
        },
        "r" => new ReadIndexReply(
            f.Epoch, f[ReadIndexReplyField.Run], f[ReadIndexReplyField.Number], new Uid(f[ReadIndexReplyField.Index]))
        {
            Clock = new TimeSpan(f[ReadIndexReplyField.Clock]),
            Lease = new TimeSpan(f[ReadIndexReplyField.Lease]),
        },
        "P" => new Probe(f.Epoch, f[ProbeField.Number])
        {
            Clock = new TimeSpan(f[ProbeField.Clock]),
        },
        "p" => new ProbeReply(f.Epoch, f[ProbeReplyField.Number])
        {
            Clock = new TimeSpan(f[ProbeReplyField.Clock]),
            Sync = new TimeSpan(f[ProbeReplyField.Sync]),
            Pause = new TimeSpan(f[ProbeReplyField.Pause]),
        },
        "W" or "w" when f.Forwarded is null => throw new FormatException("A forwarded message is empty."),
        "W" => new Forward(f.Epoch, f.Forwarded),
        "w" => new ForwardReply(f.Epoch, (Forwarded)f.Forwarded),
        "F" => new Fetch(
            f.Epoch, f[FetchField.Id],
            new UidRange(new Uid(f[FetchField.RangeFirst]), new Uid(f[FetchField.RangeLast]))),
        "f" => new Entries(f.Epoch, f[EntriesField.Id], f.Batches?.ToArray() ?? []),
        "K" => new Compacted(f.Epoch, f[CompactedField.Id], new Uid(f[CompactedField.Checkpoint])),
        "S" => new FetchState(f.Epoch, f[FetchStateField.Id], new Uid(f[FetchStateField.At]), f.Cursor),
        "s" => new StatePage(f.Epoch, f[StatePageField.Id], f.Chunk),
        "I" => new Hello(f.Settings?.ToArray() ?? []),
        Control => f.Control ?? throw new FormatException("A control message is empty."),
        _ => throw new FormatException($"A peer message has the unknown kind '{manifest}'."),
    };

    /// <summary>The fields of any message of peer.proto, by number.</summary>
    private struct Fields
    {
        public Header? Header;
        public Epoch Epoch;
        public StateSlice? Slice;
        public IntegerFields Integers;
        public List<Batch>? Batches;
        public List<Setting>? Settings;
        public PeerMessage? Control;
        public IClientMessage? Forwarded;
        public StateCursor? Cursor;
        public StateChunk? Chunk;

        public readonly long this[int number] => Integers[number];
    }

    [InlineArray(HighestField + 1)]
    private struct IntegerFields
    {
        private long _first;
    }
}
