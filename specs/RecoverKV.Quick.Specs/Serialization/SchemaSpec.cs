using System.IO.Hashing;
using CsCheck;
using Google.Protobuf;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;
using Journal = RecoverKV.Actors.Schema.Disk;
using Peer = RecoverKV.Actors.Schema.Peer;

namespace RecoverKV.Specs.Serialization;

/// <summary>The hand-written codecs and the mappings put each value into its field of the schema.</summary>
public class SchemaSpec
{
    public static TheoryData<Type> Facts => Generators.TypesOf<Fact>();

    public static TheoryData<Type> DataPath =>
        [
            typeof(Append), typeof(Appended), typeof(Commit), typeof(Heartbeat), typeof(HeartbeatAck), typeof(Fetch),
            typeof(Entries), typeof(Hello), typeof(Compacted), typeof(FetchState), typeof(StatePage),
            typeof(ReadIndexRequest), typeof(ReadIndexReply), typeof(Probe), typeof(ProbeReply), typeof(Forward),
            typeof(Confirm), typeof(ConfirmReply), typeof(FetchHistory), typeof(HistoryPart),
            typeof(ForwardReply),
        ];

    [Theory]
    [MemberData(nameof(Facts))]
    public void Facts_are_written_by_their_schema(Type type) => Generators.Facts[type].Sample(fact =>
    {
        var content = ToSchema(fact, null).ToByteArray();
        Assert.Equal(ToSchema(fact, Crc32.HashToUInt32(content)).ToByteArray(), FactCodec.Encode(fact));
    }, iter: 300);

    [Theory]
    [MemberData(nameof(DataPath))]
    public void The_data_path_is_written_by_its_schema(Type type) =>
        Gen.Select(Generators.Header, Generators.Messages[type]).Sample(
            (from, message) => Assert.Equal(
                ToSchema(ToSchema(from), message).ToByteArray(), PeerCodec.Encode(new PeerEnvelope(from, message))),
            iter: 300);

    [Fact]
    public void Control_messages_travel_in_the_schema() =>
        Gen.Select(Generators.Header, Generators.Messages[typeof(Promise)]).Sample((from, message) =>
        {
            var read = Peer.Control.Parser.ParseFrom(PeerCodec.Encode(new PeerEnvelope(from, message)));
            Assert.Equal(ToSchema(from), read.Header);
            Assert.Equal(
                ((Promise)message).Leases.Select(lease => (lease.Holder.Name, lease.Left.Ticks)),
                read.KnowsLeases ? read.Leases.Select(lease => (lease.Holder, lease.Left)) : null);
            Assert.Equal(
                Generators.Show(message), Generators.Show(ControlCodec.Decode(read.Message.Memory)));
        }, iter: 100);

    [Fact]
    public void An_observer_is_written_by_the_schema_and_read_back()
    {
        var roster = new Roster
        {
            Version = 1,
            BasedOn = new Epoch(1),
            Nodes = [new(new NodeId("n1"), "a:1"), new(new NodeId("n2"), "b:1", IsObserver: true)],
            MaxKeyBytes = 10,
            MaxValueBytes = 20,
        };
        var bytes = FactCodec.Encode(new ViewAccepted(Protocol.Given.View1() with { Roster = roster }, [], Uid.Zero));
        var nodes = Journal.ViewAccepted.Parser.ParseFrom(bytes).View.Roster.Nodes;
        Assert.Equal([false, true], nodes.Select(node => node.Observer));
        Assert.Equal(roster, ((ViewAccepted)FactCodec.Decode("V", bytes)).View.Roster);
    }

    private static IMessage ToSchema(Fact fact, uint? crc)
    {
        switch (fact)
        {
            case Promised f:
                var promised = new Journal.Promised { Epoch = f.Epoch.Value, Candidate = f.Candidate.Name };
                if (crc is not null) promised.Crc = crc.Value;
                return promised;
            case EntriesAppended f:
                var appended = new Journal.EntriesAppended { Committed = f.Committed.Value, Batch = ToSchema(f.Batch) };
                if (crc is not null) appended.Crc = crc.Value;
                return appended;
            case ViewAccepted f:
                var accepted = new Journal.ViewAccepted { View = ToSchema(f.View), Committed = f.Committed.Value };
                accepted.Dropped.AddRange(f.Dropped.Select(ToSchema));
                if (crc is not null) accepted.Crc = crc.Value;
                return accepted;
            case OrphansDropped f:
                var dropped = new Journal.OrphansDropped();
                dropped.Dropped.AddRange(f.Dropped.Select(ToSchema));
                if (crc is not null) dropped.Crc = crc.Value;
                return dropped;
            default:
                throw new NotSupportedException($"{fact.GetType().Name} has no schema here.");
        }
    }

    private static IMessage ToSchema(Peer.Header from, PeerMessage message)
    {
        var epoch = message.Epoch.Value;
        switch (message)
        {
            case Append m:
                return new Peer.Append
                {
                    Header = from,
                    Epoch = epoch,
                    Committed = m.Committed.Value,
                    Batch = ToSchema(m.Batch)
                };
            case Appended m:
                return new Peer.Appended
                {
                    Header = from,
                    Epoch = epoch,
                    Contiguous = m.Contiguous.Value,
                    Highest = m.Highest.Value,
                };
            case Commit m:
                return new Peer.Commit { Header = from, Epoch = epoch, Committed = m.Committed.Value };
            case Heartbeat m:
                return new Peer.Heartbeat
                {
                    Header = from,
                    Epoch = epoch,
                    Round = m.Round,
                    Committed = m.Committed.Value,
                    LeaseRun = m.LeaseRun,
                    LeaseFrom = m.LeaseFrom.Ticks,
                    AgreedAt = m.Agreed.At.Value,
                    AgreedDigest = (long)m.Agreed.Digest,
                    AgreedRound = m.Agreed.Round,
                    AgreedSlice = (long)m.Agreed.Slice,
                    Slice = m.Slice is null ? null : new Peer.StateSlice
                    {
                        From = ByteString.CopyFrom(m.Slice.From.Span),
                        To = ByteString.CopyFrom(m.Slice.To.Span),
                    },
                    WantsSurvey = m.WantsSurvey,
                    Exclusion = (int)m.Exclusion,
                    Binds = m.Binds,
                    Version = m.Version,
                };
            case HeartbeatAck m:
                return new Peer.HeartbeatAck
                {
                    Header = from,
                    Epoch = epoch,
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
                    UsesShortLease = true,
                    SlowUplink = m.SlowUplink,
                    IsReceiving = m.IsReceiving,
                    HasSlowSyncs = m.HasSlowSyncs,
                };
            case ReadIndexRequest m:
                return new Peer.ReadIndexRequest { Header = from, Epoch = epoch, Run = m.Run, Number = m.Number };
            case ReadIndexReply m:
                return new Peer.ReadIndexReply
                {
                    Header = from,
                    Epoch = epoch,
                    Run = m.Run,
                    Number = m.Number,
                    Index = m.Index.Value,
                };
            case Probe m:
                var padding = ByteString.CopyFrom(new byte[m.Padding]);
                return new Peer.Probe { Header = from, Epoch = epoch, Number = m.Number, Padding = padding };
            case Forward m:
                var request = ByteString.CopyFrom(ClientCodec.Encode(m.Request).Written);
                return m.Request is ForwardedWrites
                    ? new Peer.Forward { Header = from, Epoch = epoch, Writes = request }
                    : new Peer.Forward { Header = from, Epoch = epoch, Question = request };
            case ForwardReply m:
                var reply = ByteString.CopyFrom(ClientCodec.Encode(m.Reply).Written);
                return new Peer.ForwardReply { Header = from, Epoch = epoch, Reply = reply };
            case Confirm m:
                return new Peer.Probe
                {
                    Header = from,
                    Epoch = epoch,
                    Run = m.Run,
                    Request = m.Number,
                    Lease = m.Lease.Ticks,
                    LeaseFrom = m.Clock.Ticks,
                };
            case ConfirmReply m:
                return new Peer.ProbeReply
                {
                    Header = from,
                    Epoch = epoch,
                    Run = m.Run,
                    Request = m.Number,
                    Lease = m.Lease.Ticks,
                    LeaseFrom = m.Clock.Ticks,
                };
            case ProbeReply m:
                return new Peer.ProbeReply { Header = from, Epoch = epoch, Number = m.Number, Uptime = m.Uptime.Ticks };
            case Fetch m:
                return new Peer.Fetch
                {
                    Header = from,
                    Epoch = epoch,
                    Id = m.Id,
                    First = m.Range.First.Value,
                    Last = m.Range.Last.Value,
                    MaxBytes = m.MaxBytes,
                };
            case Entries m:
                var entries = new Peer.Entries { Header = from, Epoch = epoch, Id = m.Id };
                entries.Batches.AddRange(m.Batches.Select(ToSchema));
                return entries;
            case Compacted m:
                return new Peer.Compacted { Header = from, Epoch = epoch, Id = m.Id, Checkpoint = m.Checkpoint.Value };
            case FetchHistory m:
                return new Peer.FetchHistory
                {
                    Header = from,
                    Id = m.Id,
                    Applied = m.Applied.Value,
                    UpTo = m.UpTo,
                    Name = m.Name is { } name ? new() { After = name.After, Number = name.Number } : null,
                    Offset = m.Offset,
                    MaxBytes = m.MaxBytes,
                };
            case HistoryPart m:
                var part = ByteString.CopyFrom(m.Bytes.Span);
                return new Peer.HistoryPart { Header = from, Id = m.Id, Bytes = part, IsEarly = m.IsEarly };
            case FetchState m:
                return new Peer.FetchState
                {
                    Header = from,
                    Epoch = epoch,
                    Id = m.Id,
                    At = m.At.Value,
                    After = m.After is { } after ? ToSchema(after) : null,
                    More = m.More,
                    MaxBytes = m.MaxBytes,
                    JoinsParts = m.JoinsParts,
                    Taken = m.Taken + 1 ?? 0,
                };
            case StatePage m:
                return new Peer.StatePage
                {
                    Header = from,
                    Epoch = epoch,
                    Id = m.Id,
                    Chunk = m.Chunk is { } chunk ? ToSchema(chunk) : null,
                    NextId = m.NextId,
                    IsUrgent = m.IsUrgent,
                    WantsReport = m.WantsReport,
                    Pauses = m.Pauses,
                };
            case Hello m:
                var hello = new Peer.Hello { Header = from };
                hello.Settings.AddRange(m.Settings.Select(x => new Peer.Setting { Name = x.Name, Value = x.Value }));
                return hello;
            default:
                throw new NotSupportedException($"{message.GetType().Name} has no schema here.");
        }
    }

    private static Peer.StateCursor ToSchema(StateCursor cursor)
    {
        var schema = new Peer.StateCursor { Key = ByteString.CopyFrom(cursor.Key.Span), Answers = cursor.Answers };
        if (cursor.Kind == StateKind.Sessions) schema.Session = cursor.Number;
        else (schema.Kind, schema.Number) = ((int)cursor.Kind, cursor.Number);
        return schema;
    }

    private static Peer.StateChunk ToSchema(StateChunk chunk)
    {
        var (totals, schema) = (chunk.Totals, new Peer.StateChunk());
        schema.Keys.AddRange(chunk.Part.Keys.Select(r => new Peer.KeyRecord
        {
            Key = ByteString.CopyFrom(r.Key.Span),
            Value = ByteString.CopyFrom(r.Value.Span),
            Uid = r.Fields.Uid,
            Created = r.Fields.Created,
            Modified = r.Fields.Modified,
            Version = r.Fields.Version,
            Lease = r.Fields.Lease,
        }));
        schema.Leases.AddRange(chunk.Part.Leases.Select(l => new Peer.LeaseRecord
        {
            Id = l.Id,
            Granted = l.Granted,
            TimeToLive = l.TimeToLive,
            CountedFrom = l.CountedFrom,
        }));
        schema.History.AddRange(chunk.Part.History.Select(r => new Peer.HistoryRow
        {
            First = r.First,
            Last = r.Last,
            Changes = ByteString.CopyFrom(r.Bytes.Span),
        }));
        schema.Sessions.AddRange(chunk.Part.Sessions.Select(s => new Peer.SessionRecord
        {
            Id = s.Id,
            LowWater = s.LowWater,
            Used = s.Used,
            Answers = ByteString.CopyFrom(SessionCodec.Encode(s.Answers)),
            Owner = s.Owner,
        }));
        schema.Access.AddRange(chunk.Part.Access.Select(r => new Peer.AccessRecord
        {
            Id = r.Id,
            Record = ByteString.CopyFrom(r.Bytes.Span),
        }));
        if (chunk.Next is { } next) schema.Next = ToSchema(next);
        schema.Totals = new Peer.StateTotals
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
        return schema;
    }

    private static Journal.Batch ToSchema(Batch batch)
    {
        var schema = new Journal.Batch { Epoch = batch.Epoch.Value, First = batch.First.Value };
        schema.Requests.AddRange(batch.Requests.Select(r => ByteString.CopyFrom(r.Encoded.Span)));
        return schema;
    }

    private static Peer.Header ToSchema(Header header) => new()
    {
        Node = header.From.Node.Name,
        Incarnation = ByteString.CopyFrom(header.From.Incarnation.ToByteArray(bigEndian: true)),
        Version = header.Version,
        To = header.To.Name,
        Cluster = header.Cluster == Guid.Empty
            ? ByteString.Empty
            : ByteString.CopyFrom(header.Cluster.ToByteArray(bigEndian: true)),
        Settings = (long)header.Settings,
    };

    private static Journal.Member ToSchema(MemberId member) => new()
    {
        Node = member.Node.Name,
        Incarnation = ByteString.CopyFrom(member.Incarnation.ToByteArray(bigEndian: true)),
    };

    private static Journal.UidRange ToSchema(UidRange range) =>
        new() { First = range.First.Value, Last = range.Last.Value };

    private static Journal.View ToSchema(View view)
    {
        var schema = new Journal.View
        {
            Epoch = view.Epoch.Value,
            Sequencer = view.Sequencer.Name,
            FirstUid = view.FirstUid.Value,
            Lease = view.Lease.Ticks,
            NotesLeases = view.NotesLeases,
            FrameSize = view.FrameSize,
            TrimmedAt = view.TrimmedAt.Value,
        };
        schema.Members.AddRange(view.Members.Select(ToSchema));
        schema.InSync.AddRange(view.InSync.Select(n => n.Name));
        schema.History.AddRange(
            view.History.Select(t => new Journal.Tenure { Epoch = t.Epoch.Value, FirstUid = t.FirstUid.Value }));
        if (view.Cluster != Guid.Empty) schema.Cluster = ByteString.CopyFrom(view.Cluster.ToByteArray(bigEndian: true));
        return schema;
    }
}
