using System.Text.Json;
using System.Text.Json.Serialization;
using CsCheck;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using Version = RecoverKV.Client.Contracts.Version;

namespace RecoverKV.Specs.Serialization;

/// <summary>Arbitrary facts and messages of each type.</summary>
internal static class Generators
{
    private static readonly Gen<long> Number =
        Gen.OneOf(Gen.Long, Gen.Long[0, 300], Gen.Const(0L), Gen.Const(long.MaxValue));
    private static readonly Gen<Epoch> AnEpoch = Number.Select(n => new Epoch(n));
    private static readonly Gen<Uid> AUid = Number.Select(n => new Uid(n));
    private static readonly Gen<NodeId> ANode = Gen.OneOf(Gen.String[Gen.Char.AlphaNumeric, 1, 32], Gen.Const("Ä✓"))
        .Select(s => new NodeId(s));
    private static readonly Gen<NodeId> ANodeOrNone = Gen.OneOf(ANode, Gen.Const(NodeId.None));
    public static readonly Gen<MemberId> Member = Gen.Select(ANode, Gen.Guid, (n, g) => new MemberId(n, g));
    public static readonly Gen<Header> Header = Gen.Select(
        Member, ANodeOrNone, Gen.OneOf(Gen.Guid, Gen.Const(Guid.Empty)), Gen.ULong,
        Gen.Int[Actors.Protocol.Header.OldestVersion, Actors.Protocol.Header.NewestVersion],
        (from, to, cluster, settings, version) => new Header(from, to, cluster, settings, version));

    private static readonly Gen<UidRange> ARange = Gen.Select(AUid, AUid, (a, b) => new UidRange(a, b));
    private static readonly Gen<TimeSpan> ATime = Number.Select(n => new TimeSpan(n));
    private static readonly Gen<DataMark> AMark =
        Gen.Select(AUid, Gen.ULong, Number, Gen.ULong, (u, d, r, s) => new DataMark(u, d, r, s));

    private static readonly Gen<ReadOnlyMemory<byte>> Bytes =
        Gen.Byte.Array[0, 300].Select(b => new ReadOnlyMemory<byte>(b));

    private static readonly Gen<WriteOperation> AnOperation = Gen.Select(
        Gen.Int[0, (int)OperationKind.Increment].Select(k => (OperationKind)k), Bytes, Bytes,
        Gen.OneOf(Number.Select(n => (long?)n), Gen.Const((long?)null)),
        (kind, key, value, expected) => new WriteOperation(kind, new Key(key), value, expected));

    private static readonly Gen<Command> ACommand = Gen.OneOf(
        Gen.Select(Number, Number, Command (l, t) => new GrantLease(l, t)),
        Gen.Select(Number, Number).Array[0, 3].Select(Command (l) => new EndLeases(l)),
        Gen.Select(Bytes, Bytes, Number, Command (k, v, l) => new Transaction(
            [Condition.Absent(new Key(k))], [new TransactionOperation.Put(new Key(k), v, l)], [])));

    private static readonly Gen<WriteRequest> ARequest = Gen.Select(
        Number, Number, Number, AnOperation.Array[0, 4], Gen.Bool,
        Gen.Frequency((3, Gen.Const((Command?)null)), (1, ACommand.Select(c => (Command?)c))),
        (session, number, low, operations, previous, command) =>
            WriteRequestCodec.Create(session, number, low, command is null ? operations : [], previous, command));

    private static readonly Gen<Batch> ABatch = Gen.Select(
        AnEpoch, AUid, ARequest.Array[0, 9], (epoch, first, requests) => new Batch(epoch, first, requests));

    private static readonly Gen<View> AView = Gen.Select(
        AnEpoch, ANodeOrNone, Member.Array[0, 5], ANode.Array[0, 5], AUid,
        Gen.Select(AnEpoch, AUid, (e, u) => new Tenure(e, u)).Array[0, 9],
        Gen.Select(Gen.OneOf(Gen.Guid, Gen.Const(Guid.Empty)), ATime, Gen.Int[0, int.MaxValue], AnEpoch),
        (epoch, sequencer, members, inSync, first, history, kept) => new View
        {
            Epoch = epoch,
            Sequencer = sequencer,
            Members = members,
            InSync = inSync,
            FirstUid = first,
            History = history,
            Cluster = kept.Item1,
            Lease = kept.Item2,
            FrameSize = kept.Item3,
            TrimmedAt = kept.Item4,
            NotesLeases = kept.Item3 % 2 == 0,
        });

    private static readonly Gen<KeyRecord> ARecord = Gen.Select(
        Bytes, Bytes,
        Gen.Select(Number, Number, Number, Number, Number, (u, c, m, v, l) => new RecordFields(u, c, m, v, l)),
        (key, value, fields) => new KeyRecord(key, value, fields));

    private static readonly Gen<LeaseRecord> ALease = Gen.Select(
        Number, Number, Number, Gen.Long[0, long.MaxValue],
        (id, granted, time, from) => new LeaseRecord(id, granted, time, from));

    private static readonly Gen<HistoryRow> ARow =
        Gen.Select(Number, Number, Bytes, (first, last, changes) => new HistoryRow(first, last, changes));

    private static readonly Gen<WriteAnswer> AnAnswer = Gen.Select(
        Number, Number, Number,
        Gen.OneOf(
            Gen.Const((Version?)null), Gen.Select(Bytes, Gen.Long[1, 1L << 60], (v, u) => (Version?)new Version(v, u)))
            .Array[0, 3],
        (session, number, uid, previous) => new WriteAnswer(session, number, WriteStatus.Done, uid, previous));

    private static readonly Gen<SessionRecord> ASession = Gen.Select(
        Number, Number, Number, AnAnswer.Array[0, 3], Gen.Long,
        (id, low, used, answers, owner) => new SessionRecord(id, low, used, answers, owner));

    private static readonly Gen<AccessRecord> AnAccessRecord =
        Gen.Select(Number, Bytes, (id, bytes) => new AccessRecord(id, bytes));

    private static readonly Gen<StateSlice?> ASlice = Gen.OneOf(
        Gen.Select(Bytes, Bytes, (f, t) => (StateSlice?)new StateSlice(f, t)), Gen.Const((StateSlice?)null));

    private static readonly Gen<StateCursor> ACursor =
        Gen.OneOf(
            Bytes.Select(key => new StateCursor(StateKind.Keys, key)),
            Gen.Select(
                Gen.OneOf(Gen.Const(StateKind.Leases), Gen.Const(StateKind.History), Gen.Const(StateKind.Access)),
                Number,
                (kind, number) => new StateCursor(kind, default, number)),
            Gen.Select(
                Gen.Long[1, long.MaxValue], Gen.Int[0, int.MaxValue],
                (session, answers) => new StateCursor(StateKind.Sessions, default, session, answers)));

    // That of a build with history has a first change, even if there is none yet.
    private static readonly Gen<StateTotals> ATotals = Gen.Select(
        Number, Number, Gen.ULong, Number, Number,
        Gen.Select(Number, Number, Gen.Long[1, long.MaxValue], Number, Number), Number,
        (r, k, d, s, b, h, a) => new StateTotals(r, k, d, s, b, h.Item1, h.Item2, h.Item3, h.Item4, h.Item5, a));

    private static readonly Gen<StateChunk> AChunk = Gen.Select(
        ARecord.Array[0, 4], ALease.Array[0, 4], ARow.Array[0, 4], ASession.Array[0, 4], AnAccessRecord.Array[0, 4],
        Gen.OneOf(ACursor.Select(c => (StateCursor?)c), Gen.Const((StateCursor?)null)),
        ATotals,
        (keys, leases, history, sessions, access, next, totals) =>
        {
            var part = new StatePart { Leases = [.. leases], History = [.. history] };
            part.Keys.AddRange(keys);
            part.Sessions.AddRange(sessions);
            part.Access.AddRange(access);
            return new StateChunk(part, next, totals);
        });

    public static readonly Dictionary<Type, Gen<Fact>> Facts = new()
    {
        [typeof(Promised)] = Gen.Select(AnEpoch, ANodeOrNone, Fact (e, n) => new Promised(e, n)),
        [typeof(ViewAccepted)] = Gen.Select(
            AView, ARange.Array[0, 9], AUid, Fact (v, d, c) => new ViewAccepted(v, d, c)),
        [typeof(EntriesAppended)] = Gen.Select(ABatch, AUid, Fact (b, c) => new EntriesAppended(b, c)),
        [typeof(OrphansDropped)] = ARange.Array[0, 9].Select(Fact (d) => new OrphansDropped(d)),
    };

    public static readonly Dictionary<Type, Gen<PeerMessage>> Messages = new()
    {
        [typeof(Hello)] = Gen.Select(Gen.String[Gen.Char.AlphaNumeric, 0, 9], Gen.String, (n, v) => new Setting(n, v))
            .Array[0, 5].Select(PeerMessage (s) => new Hello(s)),
        [typeof(Canvass)] = Gen.Select(AnEpoch, AnEpoch, AnEpoch, PeerMessage (e, h, v) => new Canvass(e, h, v)),
        [typeof(CanvassReply)] =
            Gen.Select(AnEpoch, Gen.Bool, AnEpoch, PeerMessage (e, w, p) => new CanvassReply(e, w, p)),
        [typeof(RequestPromise)] = Gen.Select(AnEpoch, AnEpoch, PeerMessage (e, h) => new RequestPromise(e, h)),
        [typeof(Promise)] = Gen.Select(
            AnEpoch, AView, AUid, AUid, Gen.Select(ANodeOrNone, ATime, (n, t) => new NotedLease(n, t)).Array[0, 3],
            PeerMessage (e, v, u, c, l) => new Promise(e, v, u, c) { Leases = l }),
        [typeof(Refuse)] = Gen.Select(AnEpoch, AnEpoch, PeerMessage (e, p) => new Refuse(e, p)),
        [typeof(Handover)] = Gen.Select(AnEpoch, Gen.Bool, PeerMessage (e, s) => new Handover(e, s)),
        [typeof(Synchronize)] =
            Gen.Select(AnEpoch, AView, AUid, ANode, PeerMessage (e, v, u, d) => new Synchronize(e, v, u, d)),
        [typeof(Synchronized)] = Gen.Select(AnEpoch, AUid, PeerMessage (e, u) => new Synchronized(e, u)),
        [typeof(InstallView)] = AView.Select(PeerMessage (v) => new InstallView(v)),
        [typeof(AcceptedView)] = AnEpoch.Select(PeerMessage (e) => new AcceptedView(e)),
        [typeof(ViewWanted)] = AnEpoch.Select(PeerMessage (e) => new ViewWanted(e)),
        [typeof(TailLost)] = Gen.Select(AnEpoch, Member, AUid, PeerMessage (e, m, u) => new TailLost(e, m, u)),
        [typeof(Leaving)] = Gen.Select(AnEpoch, Gen.Long, PeerMessage (e, run) => new Leaving(e, run)),
        [typeof(Append)] = Gen.Select(AnEpoch, ABatch, AUid, PeerMessage (e, b, c) => new Append(e, b, c)),
        [typeof(Appended)] = Gen.Select(AnEpoch, AUid, AUid, PeerMessage (e, c, h) => new Appended(e, c, h)),
        [typeof(Commit)] = Gen.Select(AnEpoch, AUid, PeerMessage (e, c) => new Commit(e, c)),
        [typeof(Heartbeat)] = Gen.Select(
            AnEpoch, Number, AUid, Number, ATime, AMark, ASlice, Gen.Select(Gen.Bool, Gen.Int[0, 2]),
            PeerMessage (e, r, c, l, f, a, s, p) => new Heartbeat(e, r, c, l, f, a, s)
            {
                WantsSurvey = p.Item1,
                Exclusion = (Exclusion)p.Item2,
                Binds = r % 2 == 0,
                Version = (int)(r & 15),
            }),
        [typeof(HeartbeatAck)] = Gen.Select(
            AnEpoch, Number, Number, ATime, AUid, AUid, Gen.Bool,
            Gen.Select(Gen.Int[0, 7], AMark, Gen.Int[0, 9], ATime),
            PeerMessage (e, r, n, c, u, h, o, l) =>
                new HeartbeatAck(e, r, n, c, u, h, o, (Lack)l.Item1, l.Item2, l.Item3)
                {
                    LeadCost = l.Item4,
                    SlowUplink = r,
                    IsReceiving = !o,
                    HasSlowSyncs = n % 2 == 0,
                }),
        [typeof(ReadIndexRequest)] =
            Gen.Select(AnEpoch, Number, Number, PeerMessage (e, r, n) => new ReadIndexRequest(e, r, n)),
        [typeof(ReadIndexReply)] =
            Gen.Select(AnEpoch, Number, Number, AUid, PeerMessage (e, r, n, u) => new ReadIndexReply(e, r, n, u)),
        [typeof(Probe)] = Gen.Select(AnEpoch, Number, PeerMessage (e, n) => new Probe(e, n) { Padding = (int)(n & 7) }),
        [typeof(Forward)] = Gen.Select(AnEpoch, ARequest, Gen.Bool, PeerMessage (e, r, writes) => new Forward(
            e,
            writes
                ? new ForwardedWrites([new(Principal.Named("ann"), new WriteBatch([r]))], "n2")
                : new Forwarded(Principal.Node, new LeaseRequest(r.Number, LeaseQuestion.KeepAlive, [7])))),
        [typeof(ForwardReply)] = Gen.Select(
            AnEpoch, AnAnswer, PeerMessage (e, a) => new ForwardReply(e, new(Principal.Node, new WriteReplies([a])))),
        [typeof(Confirm)] = Gen.Select(
            AnEpoch, Number, Number, ATime, ATime,
            PeerMessage (e, run, n, c, l) => new Confirm(run | 1, n) { Epoch = e, Clock = c, Lease = l }),
        [typeof(ConfirmReply)] = Gen.Select(
            AnEpoch, Number, Number, ATime, ATime,
            PeerMessage (e, run, n, c, l) => new ConfirmReply(e, run | 1, n) { Clock = c, Lease = l }),
        [typeof(ProbeReply)] =
            Gen.Select(AnEpoch, Number, ATime, PeerMessage (e, n, u) => new ProbeReply(e, n) { Uptime = u }),
        [typeof(Fetch)] = Gen.Select(
            AnEpoch, Number, ARange, PeerMessage (e, i, r) => new Fetch(e, i, r) { MaxBytes = (int)(i % 1000) }),
        [typeof(Entries)] =
            Gen.Select(AnEpoch, Number, ABatch.Array[0, 4], PeerMessage (e, i, b) => new Entries(e, i, b)),
        [typeof(Compacted)] = Gen.Select(AnEpoch, Number, AUid, PeerMessage (e, i, u) => new Compacted(e, i, u)),
        [typeof(FetchHistory)] = Gen.Select(Number, AUid, Number, PeerMessage (i, u, r) => new FetchHistory(i, u, r)
        {
            Name = i % 2 == 0 ? null : (r / 2, -(i & 3)),
            Offset = r / 3,
            MaxBytes = (int)(i % 1000),
        }),
        [typeof(HistoryPart)] = Gen.Select(Number, Bytes, PeerMessage (i, b) => new HistoryPart(i, b, i % 2 == 0)),
        [typeof(FetchState)] = Gen.Select(
            AnEpoch, Number, AUid, Gen.OneOf(ACursor.Select(c => (StateCursor?)c), Gen.Const((StateCursor?)null)),
            PeerMessage (e, i, u, c) => new FetchState(e, i, u, c)
            {
                More = (int)(i % 5),
                MaxBytes = (int)(i % 1000),
                JoinsParts = i % 2 == 0,
                Taken = i % 3 == 0 ? null : i & 7,
            }),
        [typeof(StatePage)] = Gen.Select(
            AnEpoch, Number, Gen.OneOf(AChunk.Select(c => (StateChunk?)c), Gen.Const((StateChunk?)null)),
            PeerMessage (e, i, c) => new StatePage(e, i, c)
            {
                NextId = -(i / 2),
                IsUrgent = i % 2 == 0,
                WantsReport = i % 3 == 0,
                Pauses = i % 5 == 0,
            }),
    };

    /// <summary>Everything that a message says: records compare arrays by identity.</summary>
    public static string Show(object o) => $"{o.GetType().Name} {JsonSerializer.Serialize(o, o.GetType(), Json)}";

    private static readonly JsonSerializerOptions Json = new()
    {
        IgnoreReadOnlyProperties = true, // they are computed, some without end (Uid.Next)
        Converters = { new KeyConverter(), new ClientMessageConverter() },
    };

    /// <summary>Every type that can be made of <typeparamref name="T"/>, except the stand-ins inside codecs.</summary>
    public static TheoryData<Type> TypesOf<T>() =>
        [.. typeof(T).Assembly.GetTypes()
            .Where(t => t.IsSubclassOf(typeof(T)) && !t.IsAbstract && !t.IsNested && t != typeof(Unreadable))];

    private sealed class ClientMessageConverter : JsonConverter<IClientMessage>
    {
        public override IClientMessage Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            throw new NotSupportedException();

        public override void Write(Utf8JsonWriter writer, IClientMessage value, JsonSerializerOptions options) =>
            writer.WriteBase64StringValue([.. ClientCodec.Head(value), .. ClientCodec.Encode(value).Written]);
    }

    private sealed class KeyConverter : JsonConverter<Key>
    {
        public override Key Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            throw new NotSupportedException();

        public override void Write(Utf8JsonWriter writer, Key value, JsonSerializerOptions options) =>
            writer.WriteBase64StringValue(value.Bytes.Span);
    }
}
