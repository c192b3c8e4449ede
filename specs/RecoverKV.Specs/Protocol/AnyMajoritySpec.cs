using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol;

/// <summary>R2, R15: a majority that can communicate elects a sequencer, whatever happened before.</summary>
public sealed class AnyMajoritySpec
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Two_members_elect_although_neither_is_in_sync_in_its_own_view(bool hasRoster, bool promisesAgain)
    {
        var cluster = new LinkedCores(3);
        if (hasRoster) cluster.Ask(cluster.Request(MembershipAction.RaiseLimits) with { MaxKeyBytes = 2000 });
        Assert.Equal(hasRoster, cluster.View.Roster is not null);
        cluster.CutOff.Add(3);
        cluster.Until(() => cluster.InSync == "n1 n2", within: 2000);
        cluster.Put("k");

        // The view that admits n3 and drops n2 reaches only n2.
        var swap = cluster.View.Epoch.Next;
        cluster.Tamper = (header, message) => message switch
        {
            HeartbeatAck or Appended _ when header.From.Node == Node(2) => null,
            InstallView when header.To == Node(3) && message.Epoch >= swap => null,
            Promise _ when message.Epoch > swap => null,
            _ => message,
        };
        cluster.Wait(1100);
        cluster.CutOff.Clear();
        cluster.Until(() => cluster[2].Core.View.Epoch == swap, within: 1000);
        if (promisesAgain) cluster.Until(() => cluster[3].Core.PromisedEpoch > swap, within: 1000);
        cluster.CutOff.Add(1);
        cluster.Tamper = (_, message) => message;
        Assert.Equal((NodeMode.Zombie, NodeMode.Zombie), (cluster[2].Mode, cluster[3].Mode));

        cluster.Until(() => cluster[2].Mode == NodeMode.Alive && cluster[3].Mode == NodeMode.Alive, within: 3000);
        cluster.Put("l");
        Assert.True(cluster.Finds(2, "k") && cluster.Finds(3, "k") && cluster.Finds(3, "l"));
    }

    [Fact]
    public void A_member_outside_the_set_canvasses_after_those_in_it()
    {
        // n2 would be the first candidate, and n1 is the last one in the set.
        var (outside, inside) = (Roles.Follower(2, view: View1(1, 3)), Roles.Follower(1, view: View1(1, 3)));
        outside.WaitFor(Sends<Canvass>);
        inside.WaitFor(Sends<Canvass>);
        Assert.InRange(outside.Now - inside.Now, outside.Core.Options.ResendInterval, Ms(500));
    }

    [Fact]
    public void A_learner_canvasses_by_a_view_that_promotes_it_and_that_it_cannot_accept()
    {
        var kit = CoreKit.Start(4, 4, Journal(WithRoster(View1(), nodes: 4))).PromiseTo(1, epoch: 5);
        Assert.DoesNotContain(kit.Wait(3000), Sends<Canvass>);

        var shown = WithRoster(View(3, 1, 4, [1, 2, 4], (3, 1)), nodes: 5);
        kit.Receive(2, new InstallView(shown)).Exactly(
            new Effect.UseAddresses(shown.Roster!), To(2, new Refuse(E(3), E(5))));
        var canvass = new Canvass(E(6), E(0), E(3));
        kit.WaitFor(Sends<Canvass>).Exactly(To(1, canvass), To(2, canvass), To(3, canvass), To(5, canvass));
        Assert.Equal(E(1), kit.Core.View.Epoch);

        // It needs three of the four members of that view, or a majority of the accepted one.
        kit.Receive(2, new CanvassReply(E(6), true, E(3))).Nothing();
        Assert.IsType<RequestPromise>(Assert.Single(kit.Receive(3, new CanvassReply(E(6), true, E(3))).SentTo(5)));
    }

    [Fact]
    public void A_shown_view_does_not_keep_a_majority_of_the_accepted_one_from_electing()
    {
        var kit = Roles.Follower(3).PromiseTo(1, epoch: 5);
        kit.Receive(2, new InstallView(WithRoster(View(3, 1, 4, [1, 2, 4], (3, 1)), nodes: 4)));
        kit.WaitFor(Sends<Canvass>);
        Assert.IsType<RequestPromise>(Assert.Single(kit.Receive(2, new CanvassReply(E(6), true, E(5))).SentTo(2)));
    }

    [Fact]
    public void A_sequencer_with_disk_trouble_that_hears_nobody_falls_silent_so_that_the_others_elect()
    {
        var cluster = new LinkedCores(3) { Tamper = (header, message) => header.To == Node(1) ? null : message };
        cluster[1].DiskTrouble("the disk is full");
        cluster.Until(() => cluster.InSync == "n2 n3", within: 5000);
    }

    private static View WithRoster(View view, int nodes) => view with
    {
        Roster = new Roster
        {
            Version = 1,
            BasedOn = E(1),
            Nodes = [.. Enumerable.Range(1, nodes).Select(node => new RosterNode(Node(node), $"n{node}:1"))],
            MaxKeyBytes = 1024,
            MaxValueBytes = 1024,
        },
    };
}
