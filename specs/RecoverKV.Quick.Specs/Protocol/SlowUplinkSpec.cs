using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Bugs;
using RecoverKV.Specs.Protocol.Scripts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol;

/// <summary>R8: n1 has led over a link of 1 MB/s, and has handed over.</summary>
public sealed class SlowUplinkSpec
{
    private readonly LinkedCores _cluster = new(3, change: o => o with { HostFindsPeers = true });

    public SlowUplinkSpec()
    {
        var epoch = _cluster.View.Epoch;
        _cluster.Input(1, (core, now) => core.Receive(now, new SequencerOutput.LinkIsSlow(epoch, 1_000_000)));
        _cluster.Ask(MembershipAction.MoveSequencer, "n3");
        _cluster.Until(() => _cluster.InSync == "n1 n2 n3", 5000);
        _cluster.Wait(1500);
    }

    [Fact]
    [ScriptOf(InjectedBugs.SlowSequencerReturns)]
    public void It_goes_last_in_an_election()
    {
        _cluster.CutOff.Add(3);
        _cluster.UntilNextView();
        Script.Forbid("the return of a slow sequencer", _cluster.Views[^1].Sequencer == Node(1));
    }

    [Fact]
    public void A_sequencer_that_stops_hands_over_to_another_member()
    {
        _cluster.Input(3, (core, now) => core.Leave(now));
        _cluster.UntilNextView();
        Assert.Equal(Node(2), _cluster.Views[^1].Sequencer);
    }

    [Theory]
    [InlineData(0, 500, 3)]
    [InlineData(0, 10, 1)]
    [InlineData(100, 500, 1)]
    public void The_pool_gives_the_role_back_only_after_a_large_ping_was_fast(int distance, int delay, int sequencer)
    {
        _cluster.Delay = (from, to) => (from, to) == (1, 2) ? distance : 0;
        var pings = _cluster.Hold(packet => packet.Message is Probe { Padding: > 0 });
        var move = _cluster.Request(MembershipAction.MoveSequencer, "n1");
        _cluster.AskOnce(move);
        _cluster.Until(() => pings.Count > 0, 20_000);
        _cluster.StaysInView(delay);
        _cluster.Input(2, (core, now) => core.Receive(now, pings[0].Header, pings[0].Message));
        _cluster.Wait(300);

        _cluster.AskOnce(move);
        _cluster.Wait(2000);

        Assert.Equal(sequencer, _cluster.Sequencer);
    }
}
