using Google.Protobuf;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Client;

/// <summary>The figures of a status, which <see cref="ClientCodecSpec"/> does not see because they are
/// internal.</summary>
public sealed class NodeFiguresSpec
{
    private static readonly NodeStatus Status = new(1, "a", "h", 2, 3, NodeMode.Alive, 4, true, "a", 5, 6, 7, 8, null);
    private static readonly long[] Latencies = [.. RequestTotals.None.Latencies.Select((_, i) => (long)(i % 3))];

    // Every field has a value of its own.
    private static readonly NodeFigures Figures = new()
    {
        MemoryBytes = 1,
        MemoryQuota = long.MaxValue,
        Memory = new(21, 22, 23, 24, 25, 26, 27, 28),
        SlowMembers = [new("c", 29, 30)],
        DiskBytes = 3,
        DiskQuota = 4,
        IsFull = true,
        Watches = 6,
        Leases = 7,
        Connections = 8,
        Members = [new("a", true, 0), new("b", false, 9), new("c", false, null, IsObserver: true)],
        Outside = OutsideReason.Flapping,
        CheckpointAge = TimeSpan.FromSeconds(10),
        CheckpointUid = 11,
        ConsoleUrl = "http://h:12/",
        TransferProgress = 0.25,
        PoolFaults = [new(PoolFaultKind.ShortOfDisk, "n"), new((PoolFaultKind)99)],
        Reads = new RequestTotals(13, 14, Latencies),
        Writes = RequestTotals.None with { Count = 15, Failed = 16 },
    };

    [Fact]
    public void They_are_written_as_the_schema_says()
    {
        var expected = new V1.NodeFigures
        {
            MemoryBytes = 1,
            MemoryQuota = long.MaxValue,
            Memory = new()
            {
                Limit = 21,
                Process = 22,
                Data = 23,
                History = 24,
                Results = 25,
                Log = 26,
                Transfers = 27,
                Buffers = 28,
            },
            SlowMembers = { new V1.SlowMember { Node = "c", LinkRate = 29, WriteRate = 30 } },
            DiskBytes = 3,
            DiskQuota = 4,
            IsFull = true,
            Watches = 6,
            Leases = 7,
            Connections = 8,
            Members =
            {
                new V1.MemberFigures { Node = "a", InSync = true, Lag = 0 },
                new V1.MemberFigures { Node = "b", Lag = 9 },
                new V1.MemberFigures { Node = "c", IsObserver = true },
            },
            Outside = V1.OutsideReason.Flapping,
            CheckpointAgeSeconds = 10,
            CheckpointUid = 11,
            ConsoleUrl = "http://h:12/",
            TransferMillionths = 250_000,
            HasSurvey = true,
            PoolFaults = { new V1.PoolFault { Kind = 3, Node = "n" }, new V1.PoolFault { Kind = 99 } },
            Reads = new V1.RequestTotals { Count = 13, Failed = 14, Latencies = { Latencies } },
            Writes = new V1.RequestTotals { Count = 15, Failed = 16, Latencies = { RequestTotals.None.Latencies } },
        };

        Assert.Equal(expected, InSchema(Figures).Figures);
    }

    [Fact]
    public void They_survive_the_wire_and_zero_differs_from_absent()
    {
        NodeFigures?[] all =
            [Figures, new NodeFigures(), new NodeFigures { CheckpointAge = TimeSpan.Zero, TransferProgress = 0 }, null];
        Assert.All(all, figures =>
        {
            var read = ClientCodec.Decode(ClientCodec.ManifestOf(Status), InSchema(figures).ToByteArray());
            Assert.Equal(Canonical.Text(figures), Canonical.Text(Assert.IsType<NodeStatus>(read).Figures));
        });
    }

    [Fact]
    public void They_do_not_change_the_equality_of_statuses() =>
        Assert.Equal(Status, Status with { Figures = Figures });

    private static V1.NodeStatus InSchema(NodeFigures? figures) => V1.NodeStatus.Parser.WithDiscardUnknownFields(true)
        .ParseFrom(ClientCodec.Encode(Status with { Figures = figures }).ToArray());
}
