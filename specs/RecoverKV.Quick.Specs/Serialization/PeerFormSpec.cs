using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using Version = RecoverKV.Client.Contracts.Version;

namespace RecoverKV.Specs.Serialization;

/// <summary>
/// What nodes say to each other, byte by byte. peer-v2.txt is committed, has the manifest and the bytes of each message
/// below, and never changes: builds that read version 2 read these. So do the files beside it, each of what came with a
/// version or later. To make one: run this spec with RECOVERKV_PEER_OUT=FOLDER in the environment.
/// </summary>
public class PeerFormSpec
{
    private static readonly MemberId One = new(new NodeId("node1"), new Guid("0f8fad5b-d9cb-469f-a165-70867728950e"));
    private static readonly MemberId Two = new(new NodeId("node2"), new Guid("7c9e6679-7425-40de-944b-e07fc1f90ae7"));
    private static readonly Header Header =
        new(One, Two.Node, new Guid("3f2504e0-4f89-41d3-9a0c-0305e82c3301"), 0xfedc_ba98_7654_3210);

    private static readonly View View = new()
    {
        Epoch = new Epoch(7),
        Sequencer = One.Node,
        Members = [One, Two],
        InSync = [One.Node],
        FirstUid = new Uid(300),
        History = [new Tenure(new Epoch(5), new Uid(20)), new Tenure(new Epoch(7), new Uid(300))],
        Cluster = Header.Cluster,
        Lease = TimeSpan.FromSeconds(1),
        FrameSize = 4 * 1024 * 1024,
        TrimmedAt = new Epoch(6),
    };

    private static readonly Batch Batch = new(new Epoch(7), new Uid(300),
    [
        WriteRequestCodec.Create(0, 0x1234_5678_9abc_def0, 0, []),
        WriteRequestCodec.Create(1, 2, 1, [new(OperationKind.Put, "key", "välue"u8.ToArray(), ExpectedUid: 0)]),
    ]);

    private static readonly PeerMessage[] Messages =
    [
        new Hello([new Setting("recoverkv.frame-size", "4MiB")]),
        new Canvass(new Epoch(8), new Epoch(7), new Epoch(7)),
        new CanvassReply(new Epoch(8), true, new Epoch(7)),
        new RequestPromise(new Epoch(8), new Epoch(7)),
        new Promise(new Epoch(8), View, new Uid(301), new Uid(300)),
        new Refuse(new Epoch(6), new Epoch(7)),
        new Handover(new Epoch(7)),
        new Synchronize(new Epoch(8), View, new Uid(301), One.Node),
        new Synchronized(new Epoch(8), new Uid(301)),
        new InstallView(View),
        new AcceptedView(new Epoch(7)),
        new ViewWanted(new Epoch(7)),
        new TailLost(new Epoch(7), Two, new Uid(301)),
        new Leaving(new Epoch(7), 0x1234_5678_9abc_def0),
        new Append(new Epoch(7), Batch, new Uid(299)),
        new Appended(new Epoch(7), new Uid(301), new Uid(305)),
        new Commit(new Epoch(7), new Uid(301)),
        new Heartbeat(new Epoch(7), 12, new Uid(301), 0x1234_5678_9abc_def0, TimeSpan.FromHours(9), Version: 0),
        new HeartbeatAck(
            new Epoch(7), 12, 0x1234_5678_9abc_def0, TimeSpan.FromHours(9), new Uid(301), new Uid(305), CutOff: true,
            Version: 0),
        new Fetch(new Epoch(7), 77, new UidRange(new Uid(3), new Uid(9))),
        new Entries(new Epoch(7), 77, [Batch]),
    ];

    // Those that version 2 got later.
    private static readonly PeerMessage[] Transfers =
    [
        new Compacted(new Epoch(7), 77, new Uid(250)),
        new FetchState(new Epoch(7), 78, new Uid(250), new StateCursor(StateKind.Sessions, "k1"u8.ToArray(), 3, 2)),
        new StatePage(new Epoch(7), 78, Chunk()),
    ];

    private static StateChunk Chunk()
    {
        var part = new StatePart();
        part.Keys.Add(new KeyRecord("k2"u8.ToArray(), "välue"u8.ToArray(), new RecordFields(249, 7, 9, 3)));
        part.Sessions.Add(new SessionRecord(
            1, 5, 249, [new WriteAnswer(1, 6, WriteStatus.Done, 249, [null, new Version("v"u8.ToArray(), 20)])]));
        return new StateChunk(
            part, new StateCursor(StateKind.Sessions, "k2"u8.ToArray(), 1, 1),
            StateTotals.WithoutHistory(9, 2, 0xfedc_ba98_7654_3210, 2, 128));
    }

    private static readonly PeerMessage[] Newer =
    [
        new HeartbeatAck(
            new Epoch(7), 12, 0x1234_5678_9abc_def0, TimeSpan.FromHours(9), new Uid(301), new Uid(305), Version: 3),
        .. Commands().Select(c => new Append(
            new Epoch(7), new Batch(new Epoch(7), new Uid(300), [WriteRequestCodec.Create(1, 2, 1, [], command: c)]),
            new Uid(299))),
        new Entries(new Epoch(7), 77,
        [
            new Batch(new Epoch(7), new Uid(300),
                [WriteRequestCodec.Create(1, 2, 1, [new(OperationKind.Increment, "key", "-7"u8.ToArray())])]),
        ]),
        new FetchState(new Epoch(7), 78, new Uid(250), new StateCursor(StateKind.Keys, "k1"u8.ToArray())),
        new FetchState(new Epoch(7), 78, new Uid(250), new StateCursor(StateKind.Leases, default, -4096)),
        new FetchState(new Epoch(7), 78, new Uid(250), new StateCursor(StateKind.History, default, 19)),
        new FetchState(new Epoch(7), 78, new Uid(250), new StateCursor(StateKind.Sessions, default, 3, 2)),
        new StatePage(new Epoch(7), 78, NewerChunk()),
    ];

    private static readonly PeerMessage[] Version8 =
    [
        new Heartbeat(new Epoch(7), 12, new Uid(301), 0x1234_5678_9abc_def0, TimeSpan.FromHours(9), Version: 0)
        {
            WantsSurvey = true,
            Exclusion = Exclusion.Flapping,
        },
        new HeartbeatAck(new Epoch(7), 12, 5, TimeSpan.FromHours(9), new Uid(301), new Uid(305), Version: 8)
        {
            LeadCost = TimeSpan.FromMilliseconds(80),
        },
        new ReadIndexRequest(new Epoch(7), 0x1234_5678_9abc_def0, 3),
        new ReadIndexReply(new Epoch(7), 0x1234_5678_9abc_def0, 3, new Uid(301)),
        new Probe(new Epoch(7), 4),
        new ProbeReply(new Epoch(7), 4),
        new Confirm(0x1234_5678_9abc_def0, 3),
        new ConfirmReply(new Epoch(7), 0x1234_5678_9abc_def0, 3),
    ];

    private static readonly PeerMessage[] Version9 =
    [
        new Forward(
            new Epoch(7),
            new ForwardedWrites([new(Principal.Named("ann"), new WriteBatch(Batch.Requests))], "node1")),
        new Forward(new Epoch(7), new Forwarded(Principal.Anonymous, new LeaseRequest(3, LeaseQuestion.Show, [7]))),
        new ForwardReply(new Epoch(7), new(Principal.Node, new WriteReplies([new(1, 2, WriteStatus.Busy, 0, [])]))),
    ];

    private static readonly PeerMessage[] ReadLeases =
    [
        new RequestPromise(new Epoch(8), new Epoch(7)),
        new Promise(new Epoch(8), View, new Uid(301), new Uid(300)),
        new Promise(new Epoch(8), View with { NotesLeases = true }, new Uid(301), new Uid(300))
        {
            Leases = [new(Two.Node, TimeSpan.FromMilliseconds(70)), new(NodeId.None, TimeSpan.FromSeconds(1))],
        },
        new InstallView(View with { NotesLeases = true }),
        new Heartbeat(new Epoch(7), 12, new Uid(301), 5, TimeSpan.FromHours(9), Version: 0) { Binds = true },
        new Confirm(5, 3) { Epoch = new Epoch(7), Clock = TimeSpan.FromHours(9), Lease = TimeSpan.FromSeconds(1) },
        new ConfirmReply(new Epoch(7), 5, 3) { Clock = TimeSpan.FromHours(9), Lease = TimeSpan.FromSeconds(1) },
        new ProbeReply(Epoch.Zero, 0) { Clock = TimeSpan.FromHours(9), Uptime = TimeSpan.FromMinutes(2) },
    ];

    private static readonly PeerMessage[] Version10 =
    [
        new Heartbeat(new Epoch(7), 12, new Uid(301), 5, TimeSpan.FromHours(9), Version: 10),
        new FetchHistory(78, new Uid(250), 40),
        new FetchHistory(79, new Uid(250), 40) { Name = (12, -1), Offset = 65_536, MaxBytes = 32_768 },
        new HistoryPart(79, "part"u8.ToArray()),
    ];

    private static IEnumerable<Command> Commands()
    {
        yield return new GrantLease(7, 60_000);
        yield return new RevokeLease(7);
        yield return new Compact(9);
        yield return new EndLeases([(7, 240), (-4096, 241)]);
        var all = new RangeQuery
        {
            Range = KeyRange.Between("a", "b"),
            Limit = 1,
            Revision = 2,
            SortBy = SortTarget.Value,
            Descending = true,
            KeysOnly = true,
            CountOnly = true,
            MinModRevision = 3,
            MaxModRevision = 4,
            MinCreateRevision = 5,
            MaxCreateRevision = 6,
        };
        yield return new Transaction(
            [
                new Condition(KeyRange.Prefix("a"), ConditionTarget.Lease, Comparison.NotEqual, 7),
                Condition.ValueIs("k", "välue"),
            ],
            [
                new TransactionOperation.Put("k", "v"u8.ToArray(), 7, 0, ReturnPrevious: true),
                new TransactionOperation.Put("l", default, 0, 0, KeepValue: true, KeepLease: true),
                new TransactionOperation.Delete(KeyRange.Between("m", null), ReturnPrevious: true),
            ],
            [
                new TransactionOperation.Read(all),
                new TransactionOperation.Nested(
                    new Transaction([], [new TransactionOperation.Put("n", "v"u8.ToArray(), TimeToLive: 500)], [])),
            ]);
    }

    private static StateChunk NewerChunk()
    {
        var key = new KeyRecord("k2"u8.ToArray(), "välue"u8.ToArray(), new RecordFields(249, 7, 9, 3, 7));
        var history = new History();
        history.Add(9, "k2"u8, 0, key with { Fields = new RecordFields(248, 7, 8, 2) });
        history.Add(9, "k3"u8, 0, null);
        var outcome = new TransactionOutcome(true, [], IsOmitted: true, Changed: true);
        var part = new StatePart { Leases = [new LeaseRecord(7, 240, 60_000)], History = history.RowsAfter(0) };
        part.Keys.Add(key);
        part.Sessions.Add(new SessionRecord(
            1, 5, 249, [new WriteAnswer(1, 6, WriteStatus.Done, 249, [], Revision: 9, Transaction: outcome)]));
        return new StateChunk(part, null, new StateTotals(9, 2, 0xfedc_ba98_7654_3210, 2, 128, 9, 1, 1, 2));
    }

    private static string File(string name) =>
        Path.Combine(Repository.Root, "specs/RecoverKV.Specs/Serialization", name);

    private static string Line(Header header, PeerMessage message)
    {
        var bytes = PeerCodec.Encode(new PeerEnvelope(header, message));
        return $"{message.GetType().Name} {PeerCodec.Manifest(message)} {Convert.ToHexStringLower(bytes)}";
    }

    [Theory]
    [InlineData("peer-v2.txt")]
    [InlineData("peer-v2-transfers.txt")]
    [InlineData("peer-v3.txt")]
    [InlineData("peer-v8.txt")]
    [InlineData("peer-v9.txt")]
    [InlineData("peer-v9-read-leases.txt")]
    [InlineData("peer-v10.txt")]
    public void Messages_of_each_version_are_read_and_written_as_ever(string file)
    {
        var messages = file switch
        {
            "peer-v2.txt" => Messages,
            "peer-v3.txt" => Newer,
            "peer-v8.txt" => Version8,
            "peer-v9.txt" => Version9,
            "peer-v9-read-leases.txt" => ReadLeases,
            "peer-v10.txt" => Version10,
            _ => Transfers,
        };
        if (Environment.GetEnvironmentVariable("RECOVERKV_PEER_OUT") is { Length: > 0 } output)
            System.IO.File.WriteAllLines(Path.Combine(output, file), messages.Select(m => Line(Header, m)));
        var committed = System.IO.File.ReadAllLines(File(file));
        Assert.Equal(messages.Length, committed.Length);
        foreach (var (message, line) in messages.Zip(committed))
        {
            if (line.Split(' ') is not [_, var manifest, var bytes]) throw new FormatException(line);
            var read = PeerCodec.Decode(manifest, Convert.FromHexString(bytes));
            Assert.Equal(Header with { Version = read.Header.Version }, read.Header);
            Assert.Equal(Generators.Show(message), Generators.Show(read.Message));
            // A heartbeat no longer has field 12, the sequencer's version.
            var sent = message is Heartbeat ? line.Replace("6008", "", StringComparison.Ordinal) : line;
            // 0.7.0 needs uses_short_lease and knows_leases, which the older lines lack.
            if (message is HeartbeatAck) sent += "880101";
            if (message is RequestPromise or Promise && messages != ReadLeases) sent += "1801";
            // What is written in a newer form by now is only read.
            if (message is StatePage { Chunk: not null } && read.Header.Version == Header.OldestVersion) continue;
            Assert.Equal((sent, sent), (Line(read.Header, message), Line(read.Header, read.Message)));
        }
    }

    [Fact]
    public void A_journal_event_with_a_view_that_notes_leases_is_read_and_written_as_ever()
    {
        const string file = "view-notes-leases.txt";
        var fact = new ViewAccepted(View with { NotesLeases = true }, [], new Uid(299));
        var written = Convert.ToHexStringLower(FactCodec.Encode(fact));
        if (Environment.GetEnvironmentVariable("RECOVERKV_PEER_OUT") is { Length: > 0 } output)
            System.IO.File.WriteAllLines(Path.Combine(output, file), [written]);
        var committed = Assert.Single(System.IO.File.ReadAllLines(File(file)));
        var read = Assert.IsType<ViewAccepted>(FactCodec.Decode("V", Convert.FromHexString(committed)));
        Assert.Equal((Generators.Show(fact), true), (Generators.Show(read), read.View.NotesLeases));
        Assert.Equal(committed, written);
    }

    [Fact]
    public void Every_type_of_message_is_among_them() =>
        Assert.Equal(
            Generators.TypesOf<PeerMessage>().Cast<object[]>().Select(row => ((Type)row[0]).Name).Order(),
            Messages.Concat(Transfers).Concat(Version8).Concat(Version9).Concat(Version10)
                .Select(m => m.GetType().Name).Distinct().Order());
}
