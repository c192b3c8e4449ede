namespace RecoverKV.Simulation.Cluster;

// R1: connections end although their nodes are running.
internal sealed partial class Nemesis
{
    private void ResetConnections(SimulatedNode node)
    {
        var (all, times) = (_cluster.Nodes, _random.OneOf(1, 1, 3, 10));
        switch (_random.Below(4))
        {
            case 0:
                Reset([node], [_random.Pick(all)], times);
                break;
            case 1:
                Reset([node], all, times);
                break;
            case 2:
                Reset(all, all, times);
                break;
            default:
                FeignDeath(Leader() ?? node);
                break;
        }
    }

    private void Reset(SimulatedNode[] nodes, SimulatedNode[] peers, int times)
    {
        Count(Faults.Reset);
        _cluster.ResetConnections(nodes, peers, _random.Milliseconds(0, _random.OneOf(0, 100)));
        if (times > 1) Later(10, 1000, () => Reset(nodes, peers, times - 1));
    }

    // The node keeps its clients and its read lease, and those that granted the lease may restart.
    private void FeignDeath(SimulatedNode node)
    {
        Split([node]);
        var share = _random.OneOf(0, 0.5, 1);
        foreach (var other in _cluster.Nodes.Where(other => other != node && other.IsUp && _random.Chance(share)))
        {
            other.Crash();
            Later(0, 5, other.Start);
        }

        Later(5, 10, () => Reset([node], _cluster.Nodes, times: 1));
    }
}
