using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Protocol.Forwards;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Writes;

namespace RecoverKV.Simulation.Cluster;

/// <summary>R17: a write that a front has given to its node's replica.</summary>
internal sealed class FrontWrite(FrontClient client, WriteRequest body, Principal principal) : IFrontWrite
{
    public FrontClient Client => client;
    public WriteRequest Body => body;
    public Principal Principal => principal;
    public required TimeSpan Timeout { get; init; }
    public required WritePromise Promise { get; init; }
    public required int Bytes { get; init; }
    public bool IsAbandoned { get; set; }
    public CallerNumber? Number => null;

    /// <summary>The sessions and numbers that it has had.</summary>
    public List<(long Session, long Number)> Names { get; } = [];

    public Effect.CallEnded? End { get; set; }

    public WriteRequest Encode(long session, long number, long lowWater)
    {
        Names.Add((session, number));
        return WriteRequestCodec.Create(session, number, lowWater, body.Operations, body.ReturnPrevious, body.Command);
    }
}

/// <summary>The clients of the fronts of all nodes. They write the keys of users, as several principals.</summary>
internal sealed class FrontClient(SimulatedCluster cluster, int number, Prng random) : SimulatedClient(number)
{
    private readonly UserWorkload _workload = new(cluster, random.Fork());
    private readonly Dictionary<FrontWrite, SimulatedNode> _open = [];
    private bool _isFinishing, _wroteLast;

    public List<FrontWrite> Writes { get; } = [];

    public override IEnumerable<ClientOperation> History => [];

    public override bool IsDone => _wroteLast && _open.Count == 0;

    public override void Start() => cluster.Scheduler.After(random.Milliseconds(1, 120), () =>
    {
        var node = cluster.AnyNode(random);
        var count = _isFinishing ? _open.ContainsValue(node) ? 0 : 1 : _open.Count < 20 ? random.OneOf(1, 1, 4) : 0;
        if (_wroteLast) return;
        RawClient.InputOfStore(node, core =>
            core.Forward(node.Clock, [.. Enumerable.Range(0, count).Select(_ => Draw(node))]));
        Start();
    });

    public override void Finish() => _isFinishing = true;

    public void OnEnd(SimulatedNode node, ReplicaCore core, FrontWrite write, Effect.CallEnded end)
    {
        foreach (var property in cluster.Properties) property.OnFrontAnswer(node, core, write, end);
        write.End = end;
        _open.Remove(write);
        _wroteLast |= _isFinishing && end.Answer is not null;
        cluster.Statistics.Writes++;
    }

    public override void Ended(SimulatedNode node)
    {
        foreach (var (write, at) in _open)
            if (at == node) _open.Remove(write);
    }

    public override void Answer(SimulatedNode node, ReplicaCore core, Attempt attempt, WriteAnswer answer) =>
        throw new NotSupportedException();

    public override void Answer(SimulatedNode node, ReplicaCore core, Attempt attempt, ReadAnswer answer) =>
        throw new NotSupportedException();

    public override void Answer(SimulatedNode node, ReplicaCore core, Attempt attempt, ScanReply reply) =>
        throw new NotSupportedException();

    private FrontWrite Draw(SimulatedNode node)
    {
        var isNode = _isFinishing || random.Chance(0.3);
        var principal = isNode ? Principal.Node : Principal.Named(random.Pick(UserWorkload.Names));
        var body = _workload.Write(1, 1, 0);
        var write = new FrontWrite(this, body, principal)
        {
            Timeout = _isFinishing ? TimeSpan.FromSeconds(3) : cluster.Scenario.GiveUp,
            Promise = random.OneOf(WritePromise.AppliedHere, WritePromise.InOrder, WritePromise.None),
            // The size is only an upper bound, so a small write can stand for a large one.
            Bytes = body.Encoded.Length + random.OneOf(32, 32, 32, 1_000_000),
        };
        if (!_isFinishing && random.Chance(0.05))
            cluster.Scheduler.After(random.Milliseconds(0, 200), () => write.IsAbandoned = true);
        _open.Add(write, node);
        Writes.Add(write);
        return write;
    }
}
