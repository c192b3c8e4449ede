using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Simulation.Cluster;

/// <summary>Finds out whether the cluster serves: it commits a write at any sequencer, and then reads at one of the
/// given nodes. The write opens a session, which needs no space.</summary>
internal sealed class ProgressProbe(SimulatedCluster cluster, Prng random) : SimulatedClient(0)
{
    private const int MaxBusyReads = 100;

    private ClientOperation? _operation;
    private int _busyReads;
    private TimeSpan _nextAt;

    /// <summary>The time between attempts.</summary>
    public TimeSpan Interval { get; init; } = cluster.Scenario.Options.ResendInterval;

    /// <summary>How often a write and the read after it have succeeded.</summary>
    public int Successes { get; private set; }

    public override IEnumerable<ClientOperation> History => [];

    public override bool IsDone => true;

    public override void Start() { }

    public override void Finish() { }

    /// <summary>Sends the open request again, or the next one.</summary>
    public void Try(SimulatedNode[] readers)
    {
        if (cluster.Scheduler.Now < _nextAt) return;
        _nextAt = cluster.Scheduler.Now + Interval;
        var operation = _operation ??= new ClientOperation(this, cluster.Scheduler.Now, cluster.Scheduler.Steps)
        {
            Request = WriteRequestCodec.Create(0, (long)(random.Next() >> 1) | 1, 0, []),
        };
        foreach (var node in readers.Where(node => node.Core?.Options.Liveness is not null))
            node.Input(core => core.SequencerSought(node.Clock));
        var isWrite = operation.Request is not null;
        foreach (var node in isWrite ? cluster.Nodes.Where(node => node.Sequencer is not null) : readers)
        {
            var attempt = new Attempt(operation, node) { Request = operation.Request };
            RawClient.InputOfStore(node, core =>
            {
                foreach (var property in cluster.Properties) property.OnRequest(attempt);
                if (isWrite) node.Submit(attempt);
                else core.Read(node.Clock, attempt, ReadConsistency.Linearizable, operation.Read);
            });
        }
    }

    public override void Answer(SimulatedNode node, ReplicaCore core, Attempt attempt, WriteAnswer answer)
    {
        if (attempt.Operation != _operation || answer.Status != WriteStatus.Done) return;
        _operation = new ClientOperation(this, cluster.Scheduler.Now, cluster.Scheduler.Steps)
        {
            Read = new Read(1, [Values.Key(0)]),
        };
    }

    public override void Answer(SimulatedNode node, ReplicaCore core, Attempt attempt, ReadAnswer answer)
    {
        // A replica that serves may have room for a single waiting read, which the clients can keep taking.
        if (answer.Status == ReadStatus.Busy && ++_busyReads == MaxBusyReads)
            cluster.Scheduler.After(TimeSpan.Zero, () => Array.ForEach(cluster.Clients, client => client.Finish()));
        if (attempt.Operation != _operation || answer.Status != ReadStatus.Done) return;
        (_operation, _nextAt) = (null, cluster.Scheduler.Now + cluster.Scenario.Options.Lease);
        Successes++;
    }

    public override void Answer(SimulatedNode node, ReplicaCore core, Attempt attempt, ScanReply reply) =>
        throw new InvalidOperationException("The probe sends no scans.");
}
