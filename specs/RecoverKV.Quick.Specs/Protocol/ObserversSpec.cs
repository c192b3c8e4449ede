using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using static RecoverKV.Client.Contracts.MembershipAction;
using static RecoverKV.Client.Contracts.MembershipStatus;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol;

/// <summary>R15: an observer serves clients, and counts for neither commits nor elections.</summary>
public sealed class ObserversSpec
{
    [Fact]
    public void An_observer_is_neither_promoted_nor_waited_for_and_serves_what_it_does_not_have_yet()
    {
        var cluster = Observed(3);
        cluster.Delay = (_, to) => to == 4 ? 200 : 0;
        cluster.StaysInView(15_000);
        Assert.InRange(cluster.Put("k"), 0, 10);
        Assert.True(cluster.Finds(4, "k"));
        Assert.Equal(("n1 n2 n3", true, null), (cluster.Members, cluster[4].Core.IsObserver, cluster[4].Trouble));

        cluster.CutOff.Add(4);
        Assert.InRange(cluster.Put("l"), 0, 10);
        cluster.StaysInView(3000);
        cluster[4].Read(Ann, "k").Exactly(RefusesRead(Ann));
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(2, 3)]
    public void An_observer_does_not_make_a_majority_and_never_canvasses(int dead, int alsoDead)
    {
        var cluster = Observed(3);
        var epoch = cluster.View.Epoch;
        cluster.CutOff.UnionWith([dead, alsoDead]);
        cluster.Tamper = (header, message) =>
        {
            Assert.False(message is Canvass && header.From.Node == Node(4));
            return message;
        };
        cluster.Wait(6000);
        Assert.All([cluster[1], cluster[3], cluster[4]], kit =>
        {
            Assert.Equal(epoch, kit.Core.PromisedEpoch);
            kit.Read(Ann, "k").Exactly(RefusesRead(Ann));
        });
    }

    [Fact]
    public void A_distant_observer_is_promoted_while_writes_go_on()
    {
        var cluster = Observed(3);
        cluster.Delay = (from, to) => from == 4 || to == 4 ? 120 : 0;
        cluster.KeepWriting();
        cluster.Wait(2000);
        Assert.Equal(Done, cluster.Ask(Promote, "n4").Status);
        cluster.Until(() => cluster.Members == "n1 n2 n3 n4", within: 10_000);
    }

    [Fact]
    public void An_observer_serves_under_the_next_sequencer()
    {
        var cluster = Observed(3);
        cluster.CutOff.Add(1);
        cluster.Wait(2000);
        cluster.Put("k");
        Assert.True(cluster.Finds(4, "k"));
    }

    [Fact]
    public void A_promoted_observer_becomes_a_member()
    {
        var cluster = Observed(1);
        Assert.Equal(Done, cluster.Ask(Promote, "n2").Status);
        cluster.Wait(500);
        Assert.Equal(("n1 n2", NodeMode.Alive), (cluster.Members, cluster[2].Mode));
        Assert.Equal(Done, cluster.Ask(Promote, "n2").Status);
    }

    [Fact]
    public void An_observer_can_replace_a_member_but_cannot_be_replaced()
    {
        var cluster = Observed(3);
        Assert.Equal(Invalid, cluster.Ask(cluster.Request(Replace, "n5") with { Replaces = "n4" }).Status);
        Assert.Equal(Done, cluster.Ask(cluster.Request(Replace, "n4") with { Replaces = "n3" }).Status);
        cluster.Wait(1000);
        Assert.Equal(("n1 n2 n4", "", false), (cluster.Members, cluster.Learners, cluster[4].Core.IsObserver));
    }

    [Fact]
    public void Other_requests_change_no_role()
    {
        var cluster = Observed(3);
        Assert.Equal(Done, cluster.Ask(AddObserver, "n4").Status);
        Assert.Equal(InUse, cluster.Ask(AddObserver, "n2").Status);
        Assert.Equal(UnknownNode, cluster.Ask(Promote, "n9").Status);
        Assert.Equal(Unsafe, cluster.Ask(MoveSequencer, "n4").Status);
        Assert.Equal(1, cluster.View.Roster!.Version);
        Assert.Equal(Done, cluster.Ask(Update, "n4", "elsewhere:1").Status);
        Assert.True(cluster.View.HasObserver(Node(4)));
    }

    // The observer is the node after the members.
    private static LinkedCores Observed(int members)
    {
        var cluster = new LinkedCores(members, waiting: 1);
        Assert.Equal(Done, cluster.Ask(AddObserver, $"n{members + 1}").Status);
        cluster.Wait(500);
        return cluster;
    }
}
