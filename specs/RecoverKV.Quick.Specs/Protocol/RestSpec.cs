using RecoverKV.Client.Contracts;
using RecoverKV.Server.Spaces.Hosting;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol;

/// <summary>R18: an idle key space rests, and the campaigns of a node take turns.</summary>
public sealed class RestSpec
{
    private readonly CampaignLimit _campaigns = new();
    private readonly LinkedCores _cluster;

    public RestSpec()
    {
        _cluster = new LinkedCores(
            3, change: o => LinkedCores.OfNode(o) with { RestInterval = Ms(2000), Campaigns = _campaigns });
        _cluster.Put("k");
        _cluster.Wait(6500);
    }

    private bool Rests => _cluster[2].Core.IsResting;

    [Fact]
    public void It_sends_one_round_in_two_seconds_and_stays_alive()
    {
        var before = _cluster.Messages;
        _cluster.StaysInView(60_000);
        Assert.Equal(30 * 4, _cluster.Messages - before);
        Assert.All([1, 2, 3], node => Assert.Equal(NodeMode.Alive, _cluster[node].Mode));
    }

    [Fact]
    public void Long_read_leases_do_not_keep_it_awake()
    {
        var cluster = new LinkedCores(3, change: o => o with { RestInterval = Ms(2000) });
        cluster.Put("k");
        Assert.True(cluster.Finds(2, "k") && cluster.HasReadLease(2));
        cluster.Wait(6500);
        var before = cluster.Messages;
        cluster.StaysInView(20_000);
        Assert.Equal(10 * 4, cluster.Messages - before);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_call_wakes_it_at_once(int node)
    {
        var start = _cluster.Time;
        Assert.True(Rests && _cluster.Finds(node, "k"));
        Assert.InRange(_cluster.Time - start, 0, 20);
        _cluster.StaysInView(5000);
        Assert.True(Rests);
        Assert.InRange(_cluster.Put("l"), 0, 10);
    }

    [Theory]
    [InlineData(1, "n2 n3")]
    [InlineData(3, "n1 n2")]
    public void It_notices_a_lost_node_and_its_return_and_rests_again(int lost, string others)
    {
        _cluster.CutOff.Add(lost);
        _cluster.Until(() => _cluster.InSync == others && Rests, within: 6000);
        var sequencer = _cluster.Sequencer;
        _cluster.Restart(lost);
        _cluster.CutOff.Clear();
        _cluster.Until(() => _cluster.InSync == "n1 n2 n3" && Rests, within: 3000);
        Assert.Equal((sequencer, 3), (_cluster.Sequencer, _cluster.Views.Count));
    }

    [Fact]
    public void A_long_lease_time_does_not_stop_the_ticks_of_a_late_node() =>
        Assert.Equal(Ms(250), (_cluster[1].Core.Options with { Lease = TimeSpan.FromMinutes(30) }).LateTick);

    [Fact]
    public void A_campaign_waits_for_a_place()
    {
        _cluster.CutOff.Add(1);
        for (var second = 0; second < 10; second++, _cluster.Wait(1000))
            for (var run = 0; run < CampaignLimit.Places; run++) _campaigns.Begin(_cluster[2].Now, run);
        Assert.Equal(E(1), _cluster[2].Core.PromisedEpoch);
        _cluster.Until(() => _cluster.InSync == "n2 n3", within: 3000);
    }
}
