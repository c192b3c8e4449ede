using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Simulation.Cluster;

/// <summary>One client whose callers put values at the sequencer's node, as fast as they may up to a rate.</summary>
/// <param name="cluster">The cluster.</param>
/// <param name="name">The first byte of its keys.</param>
/// <param name="callers">The most open writes.</param>
/// <param name="valueBytes">The size of each value.</param>
internal sealed class PacedWriters(SimulatedCluster cluster, byte name, int callers, int valueBytes)
    : SimulatedClient(name)
{
    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(10);

    private readonly SortedDictionary<long, (ClientOperation Operation, SimulatedSequencer? SentTo)> _open = [];
    private readonly byte[] _value = new byte[valueBytes];
    private long _session, _number;
    private double _credit;

    /// <summary>The bytes per second that it offers.</summary>
    public double Rate { get; set; }

    /// <summary>How many different keys it writes.</summary>
    public int Keys { get; set; } = 1;

    /// <summary>The bytes of the values that were acknowledged.</summary>
    public long Written { get; private set; }

    /// <summary>When the oldest open write began; null if none is open.</summary>
    public TimeSpan? OpenSince => _open.Count == 0 ? null : _open.First().Value.Operation.Start;

    public override IEnumerable<ClientOperation> History => [];

    public override bool IsDone => _open.Count == 0;

    public override void Start()
    {
        if (_number == 0) Open(WriteRequestCodec.Create(0, _number = name, 0, []));
        _credit = Math.Min(_credit + Rate * Slice.TotalSeconds, valueBytes + Rate * Slice.TotalSeconds);
        for (; _session > 0 && _credit >= valueBytes && _open.Count < callers; _credit -= valueBytes)
        {
            var key = new Key((byte[])[name, .. BitConverter.GetBytes((int)(++_number % Keys))]);
            var lowWater = _open.Keys.FirstOrDefault(_number);
            Open(WriteRequestCodec.Create(_session, _number, lowWater, [new(OperationKind.Put, key, _value)]));
        }

        if (cluster.Find(cluster.ActiveView.Sequencer) is { Sequencer: { } sequencer } node)
        {
            foreach (var (number, (operation, _)) in _open.Where(open => open.Value.SentTo != sequencer).ToList())
            {
                _open[number] = (operation, sequencer);
                node.Submit(new Attempt(operation, node) { Request = operation.Request });
            }
        }

        cluster.Scheduler.After(Slice, Start);
    }

    public override void Finish() => Rate = 0;

    public override void Answer(SimulatedNode node, ReplicaCore core, Attempt attempt, WriteAnswer answer)
    {
        if (!_open.ContainsKey(answer.Number)) return;
        _open[answer.Number] = (attempt.Operation, null);
        // A store that is short of memory may have forgotten the result of a write that is resent. That is final too.
        var isForgotten = cluster.Scenario.IsShortOfResults && _session > 0 && answer.Status == WriteStatus.Expired;
        if (answer.Status != WriteStatus.Done && !isForgotten) return;
        _open.Remove(answer.Number);
        if (_session == 0) _session = answer.Uid;
        else Written += valueBytes;
    }

    public override void Answer(SimulatedNode node, ReplicaCore core, Attempt attempt, ReadAnswer answer) =>
        throw new InvalidOperationException("The writers send no reads.");

    public override void Answer(SimulatedNode node, ReplicaCore core, Attempt attempt, ScanReply reply) =>
        throw new InvalidOperationException("The writers send no scans.");

    private void Open(WriteRequest request) => _open[request.Number] =
        (new ClientOperation(this, cluster.Scheduler.Now, cluster.Scheduler.Steps) { Request = request }, null);
}
