using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client.Network;

namespace RecoverKV.Simulation.Cluster;

/// <summary>The memory account of one process, with sizes a thousandth of a node's. While faults last, another key
/// space takes all the data that it is granted, and clients fill the buffers.</summary>
internal sealed class SimulatedMemory
{
    private const long Unit = 1024;

    private static readonly MemoryLimits Limits =
        new(Heap: 16_384 * Unit, Quota: 16_384 * Unit, 64 * Unit, 64 * Unit, 512 * Unit, 64 * Unit)
        {
            Unit = Unit,
        };

    private readonly SimulatedCluster _cluster;
    private readonly Prng _random;
    private readonly ByteBudget _buffers;
    private readonly MemoryAccount _account;
    private readonly MemoryClaim _own;
    private MemoryClaim? _neighbour;

    public SimulatedMemory(SimulatedCluster cluster, NodeId node, Prng random)
    {
        var pool = new BufferPool(0);
        (_cluster, _random, _buffers) = (cluster, random, pool.Budget);
        _account = new MemoryAccount(node.Name, Limits, pool) { OwnQuota = 0 };
        _own = _account.OpenDefault();
    }

    /// <summary>Reports what the replica holds, and gives it its grant, as a node does at each tick.</summary>
    public void Tick(ReplicaCore core)
    {
        var now = _cluster.Scheduler.Now;
        var hasFaults = now >= _cluster.Scenario.FaultsBegin && now < _cluster.Scenario.FaultsEnd;
        if (!hasFaults || _random.Chance(0.02)) Release();
        if (hasFaults && _neighbour is null && _random.Chance(0.01)) Squeeze();

        core.Grant(_own.Hold(core.MemoryUse, core.Options.MemoryQuota, hasServed: true));
        if (_account.Figures.Used is var used && used > Limits.Heap)
            throw new ViolationException("Memory is bounded", $"{core.Options.Self} holds {used} bytes");
    }

    private void Release()
    {
        _neighbour?.Dispose();
        _neighbour = null;
        _buffers.Return(_buffers.Taken);
    }

    private void Squeeze()
    {
        _neighbour = _account.Open();
        var (data, steps) = (0L, _random.OneOf(1, 3, 3));
        for (var i = 0; i <= steps; i++)
        {
            var use = new MemoryUse(data) { NeededData = data / 4 * 5, IsInSync = true };
            data = _neighbour.Hold(use, Limits.Quota, hasServed: true).Allowed ?? data;
        }

        // Responses that exist already are counted even beyond the pool.
        if (_random.Chance(0.5)) _buffers.Add(Math.Max(0, _buffers.Free) + _random.Between(0, 900) * Unit);
    }
}
