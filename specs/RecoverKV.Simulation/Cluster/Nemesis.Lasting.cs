using RecoverKV.Actors.Protocol;

namespace RecoverKV.Simulation.Cluster;

// When the passing faults give way to lasting ones: at the end of their time, or in the middle of a view change.
internal sealed partial class Nemesis
{
    private static readonly TimeSpan LastStretch = TimeSpan.FromSeconds(4);

    private readonly LastingFaults _lasting;
    private bool _awaitsViewChange;

    /// <summary>Runs the phase of lasting faults, if the seed has one.</summary>
    public void AwaitMajority()
    {
        if (!_cluster.Scenario.HasLastingFaults) return;
        BeginLasting(witness: null);
        _lasting.Await();
    }

    /// <inheritdoc cref="FailOver"/>
    public void KillSequencer() => new FailOver(_cluster, _random.Fork(), _lasting.IsMajority).Run();

    private void PlanLasting()
    {
        if (!_cluster.Scenario.HasLastingFaults) return;
        _cluster.Scheduler.After(_cluster.Scenario.FaultsEnd - LastStretch, () =>
        {
            _awaitsViewChange = true;
            if (_random.Chance(0.5)) SwapMembers();
        });
    }

    private void OnStepOfViewChange(SimulatedNode node, Fact fact)
    {
        if (fact is ViewAccepted accepted) _lasting.OnAccepted(accepted.View);
        if (!_awaitsViewChange || _stopped) return;
        var isSwap = fact is ViewAccepted { View: var view } && !view.IsInSync(node.Member)
            && view.InSync.Except(_cluster.ActiveView.InSync).Any();
        if (!_random.Chance(isSwap ? 0.8 : 0.04)) return;
        var step = _cluster.Scenario.MaxDiskDelay + _cluster.Scenario.MaxDelay;
        Later(0, _random.OneOf(0, 0, step.TotalMilliseconds), () => BeginLasting(node));
    }

    // Leads to a view that admits some members and drops others, which still receive it.
    private void SwapMembers()
    {
        if (Leader() is not { } leader) return;
        var followers = _cluster.Members.Where(node => node != leader).ToArray();
        var first = _random.Sample(followers, followers.Length / 2);
        List<(SimulatedNode, SimulatedNode)> links = [.. first.Select(node => (node, leader))];
        CutOff(Faults.OneWayCut, links);
        var options = _cluster.Scenario.Options;
        var silence = (options.SilenceLimit + options.ResendInterval).TotalMilliseconds;
        Later(silence, silence, () =>
        {
            CutOff(Faults.OneWayCut, [.. followers.Except(first).Select(node => (node, leader))]);
            Later(silence / 2, silence, () => Mend(links));
        });
    }

    private void BeginLasting(SimulatedNode? witness)
    {
        if (_lasting.HasBegun) return;
        EndPassingFaults();
        _lasting.Begin(witness);
    }
}
