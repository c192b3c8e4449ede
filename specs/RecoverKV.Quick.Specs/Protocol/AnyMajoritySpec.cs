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

    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    public void A_new_member_that_serves_in_a_joint_view_helps_to_replace_the_sequencer(int newcomer)
    {
        var cluster = new LinkedCores(3, waiting: 1);
        cluster.Ask(cluster.Request(MembershipAction.RaiseLimits) with { MaxKeyBytes = 2000 });
        cluster.Put("k");
        // The sequencer fails before it has dropped the previous members.
        cluster.Tamper = Losing((from, _, message) => from == 1 && message is Canvass && cluster[1].Core.View.IsJoint);
        if (newcomer == 3) cluster.Wipe(3);
        else cluster.Ask(cluster.Request(MembershipAction.Replace, "n4") with { Replaces = "n3" });
        cluster.Until(() => cluster[newcomer].Mode == NodeMode.Alive, within: 3000);
        Assert.True(cluster[newcomer].Core.View.IsJoint);

        cluster.CutOff.UnionWith([1, newcomer == 3 ? 4 : 3]);

        AssertServe(cluster, [2, newcomer], within: 3000);
        Assert.False(cluster.View.IsJoint);
    }

    [Fact]
    public void A_member_that_settles_a_joint_view_outlasts_the_read_lease_of_a_removed_one()
    {
        var cluster = new LinkedCores(4, change: LinkedCores.OfLeasingNode);
        Assert.True(!cluster.Finds(4, "k") && cluster.HasReadLease(4));
        cluster.CutOff.Add(4);
        cluster.Hold(packet => packet is { From: 1, Message: Canvass } && cluster[1].Core.View.IsJoint);
        cluster.AskOnce(cluster.Request(MembershipAction.Remove, "n4"));
        cluster.Until(() => cluster[2].Core.View.IsJoint && cluster[2].Mode == NodeMode.Alive, within: 500);
        Assert.Equal((NodeMode.Alive, false), (cluster[4].Mode, cluster.HasReadLease(4)));
        Assert.True(!cluster.Finds(1, "k") && cluster.HasReadLease(1));

        cluster.Sever(1);

        cluster.Until(() => cluster[2].Core.IsSequencer || cluster[3].Core.IsSequencer, within: 3000);
        Assert.False(cluster.HasReadLease(1) || cluster.HasReadLease(4));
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

    [Fact]
    public void A_donor_that_only_the_candidate_reaches_is_passed_over()
    {
        var cluster = WithUncommittedWrites(new LinkedCores(5), holders: [1]);
        // The promise of n1 arrives before the candidate's own, so n1 also wins the tie once n2 has fetched its log.
        cluster.DiskDelay = node => node == 2 ? 20 : 0;
        cluster.Tamper = Losing((from, to, _) => (from == 1 || to == 1) && from != 2 && to != 2);
        AssertServe(cluster, [2, 3, 4, 5], within: 4000);
        Assert.Equal(2, cluster.Sequencer);
    }

    [Theory]
    [InlineData(3, new[] { 1 }, new[] { 2, 3 })]
    [InlineData(5, new[] { 1, 3 }, new[] { 2, 4, 5 })]
    public void Donors_that_promise_but_deliver_no_entries_are_passed_over(int members, int[] donors, int[] majority)
    {
        var cluster = WithUncommittedWrites(new LinkedCores(members), donors);
        cluster.Tamper = Losing((from, _, message) => donors.Contains(from) && message is Entries);
        AssertServe(cluster, majority, within: 6000);
        Assert.Equal(2, cluster.Sequencer);
    }

    [Fact]
    public void A_donor_whose_promise_the_majority_needs_is_not_passed_over()
    {
        var cluster = WithUncommittedWrites(new LinkedCores(3), holders: [1]);
        cluster.CutOff.Add(3);
        var requests = new HashSet<Synchronize>();
        cluster.Tamper = Losing((_, _, message) =>
        {
            if (message is Synchronize request) requests.Add(request);
            return message is Entries;
        });
        cluster.Until(() => requests.Count == 5, within: 15000);
        Assert.All(requests, request => Assert.Equal(Node(1), request.Donor));

        cluster.Tamper = (_, message) => message;
        AssertServe(cluster, [1, 2], within: 4000);
    }

    [Theory]
    [InlineData(new[] { 1, 4 }, 1)]
    [InlineData(new[] { 1, 3, 4 }, 4)]
    public void A_donor_of_a_joint_view_is_passed_over_only_if_both_majorities_remain(int[] voters, int secondDonor)
    {
        // n4 replaces n3. The longest log is that of n1, followed by that of n4.
        var view = WithRoster(View(3, 1, 4, [1, 2, 4], (3, 1)), nodes: 4);
        view = view with
        {
            Members = [Member(1), Member(2), Member(4)],
            Roster = view.Roster! with { Previous = [Member(1), Member(2), Member(3)] },
        };
        var kit = CoreKit.Start(2, 3, Journal(view));

        NodeId DonorOf(long epoch)
        {
            kit.WaitFor(Sends<Canvass>);
            foreach (var node in voters) kit.Receive(node, new CanvassReply(E(epoch), true, E(epoch - 1)));
            kit.DiskCatchesUp();
            Effect[] effects = [.. voters.SelectMany(node => kit.Receive(node, Promise(epoch, view, 5 - node, 0)))];
            return Assert.Single(effects.SentTo(4).OfType<Synchronize>()).Donor;
        }

        Assert.Equal(Node(1), DonorOf(epoch: 4));
        Assert.Equal(Node(secondDonor), DonorOf(epoch: 5));
    }

    [Fact]
    public void A_candidate_waits_for_a_late_promise_after_the_early_voters_failed_to_synchronize()
    {
        var cluster = WithUncommittedWrites(new LinkedCores(3, lease: 3000), holders: [1, 2]);
        cluster.DiskDelay = node => node == 1 ? 250 : 0;
        cluster.Tamper = Losing((_, to, message) => to == 3 && message is Entries);
        AssertServe(cluster, [1, 2], within: 7000);
        Assert.Equal(2, cluster.Sequencer);
    }

    [Fact]
    public void A_sequencer_keeps_a_late_member_if_the_returning_one_fails_to_synchronize()
    {
        var cluster = new LinkedCores(3);
        cluster.CutOff.Add(3);
        cluster.Until(() => cluster.InSync == "n1 n2", within: 2000);
        cluster.Put("k");
        cluster.Tamper = Losing((_, to, message) => to == 3 && message is Entries or Append _);
        cluster.DiskDelay = node => node == 2 ? 250 : 0;
        cluster.CutOff.Clear();
        cluster.Until(() => cluster[3].Core.PromisedEpoch > cluster.Views[^1].Epoch, within: 2000);

        AssertServe(cluster, [1, 2], within: 2000);
        Assert.Equal((1, "n1 n2"), (cluster.Sequencer, cluster.InSync));
    }

    [Fact]
    public void A_candidate_that_cannot_win_lets_the_others_have_their_turn()
    {
        // Everyone hears n2, but n2 hears only n1 and n3, and these two cannot reach each other.
        var cluster = WithUncommittedWrites(new LinkedCores(5, lease: 3000), holders: [1]);
        cluster.DiskDelay = node => node == 2 ? 20 : 0;
        cluster.Tamper = Losing((from, to, _) => to == 2 ? from > 3 : from != 2 && (from == 1 || to == 1));
        AssertServe(cluster, [3, 4, 5], within: 15000);
    }

    // The last writes of n1 reach only the holders. Then n1 restarts, which leaves n2 as the first candidate.
    private static LinkedCores WithUncommittedWrites(LinkedCores cluster, int[] holders)
    {
        cluster.Put("k");
        cluster.KeepWriting();
        cluster.Tamper = Losing((_, to, message) => message is Append && !holders.Contains(to));
        cluster.Wait(200);
        cluster.Restart(1);
        return cluster;
    }

    private static Func<Header, PeerMessage, PeerMessage?> Losing(Func<int, int, PeerMessage, bool> isLost) =>
        (header, message) => isLost(NumberOf(header.From.Node), NumberOf(header.To), message) ? null : message;

    private static int NumberOf(NodeId node) => Enumerable.Range(1, 5).Single(number => Node(number) == node);

    private static void AssertServe(LinkedCores cluster, int[] nodes, int within)
    {
        bool AreAlive() => nodes.All(node => cluster[node].Mode == NodeMode.Alive);
        var before = cluster.Views.Count;
        cluster.Until(() => cluster.Views.Count > before && AreAlive(), within);
        cluster.Put("l");
        // The write may have waited for another view, whose read leases are yet to be granted.
        cluster.Until(AreAlive, within: 500);
        Assert.All(nodes, node => Assert.True(cluster.Finds(node, "k") && cluster.Finds(node, "l")));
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
