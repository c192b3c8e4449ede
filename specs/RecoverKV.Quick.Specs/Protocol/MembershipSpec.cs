using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Client.Contracts;
using static RecoverKV.Client.Contracts.MembershipAction;
using static RecoverKV.Client.Contracts.MembershipStatus;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol;

/// <summary>R15.</summary>
public class MembershipSpec
{
    [Fact]
    public void A_cluster_that_never_changes_records_no_roster_and_sends_the_oldest_version()
    {
        var cluster = new LinkedCores(3);
        Assert.Equal(Done, cluster.Ask(MembershipAction.List).Status);
        Assert.Equal(Done, cluster.Ask(Remove, "n9").Status);
        Assert.Equal(Done, cluster.Ask(MembershipAction.MoveSequencer, "n2").Status);
        Assert.Equal(2, cluster.Sequencer);
        Assert.Null(cluster.View.Roster);
        Assert.Equal(Header.OldestVersion, cluster[2].Core.HeaderTo(Node(1)).Version);
    }

    [Fact]
    public void A_node_that_is_configured_to_join_does_not_make_others_believe_in_a_roster()
    {
        var member = Roles.Follower(2, view: View1() with { Cluster = Guid.NewGuid() });
        var joiner = CoreKit.Start(3, 3, [], o => o with { IsJoining = true, Cluster = member.Core.Cluster });
        member.Receive(joiner.Core.HeaderTo(Node(2)), new Hello([]));
        Assert.Equal(Header.OldestVersion, member.Core.HeaderTo(Node(1)).Version);
    }

    [Fact]
    public void An_added_node_is_a_learner_until_it_responds_and_is_then_promoted()
    {
        var cluster = new LinkedCores(1, waiting: 1) { CutOff = { 2 } };
        Assert.Equal(NodeStanding.Waiting, cluster[2].Core.Standing);
        Assert.Equal(Done, cluster.Ask(Add, "n2").Status);
        cluster.Wait(3000);
        Assert.Equal(("n1", "n2", NodeMode.Alive), (cluster.Members, cluster.Learners, cluster[1].Mode));

        cluster.CutOff.Clear();
        cluster.Wait(500);
        Assert.Equal(("n1 n2", "", NodeMode.Alive), (cluster.Members, cluster.Learners, cluster[2].Mode));
        Assert.False(cluster.View.IsJoint);
    }

    [Fact]
    public void A_replacement_may_have_the_address_of_its_member_unless_that_is_in_sync()
    {
        var cluster = new LinkedCores(3, waiting: 1);
        MembershipVerdict Replace() => cluster.Ask(
            cluster.Request(MembershipAction.Replace, "n4", "n3:1") with { Replaces = "n3" });
        Assert.Equal(new MembershipVerdict(InUse, "n3:1 is the address of n3"), Replace());

        cluster.CutOff.Add(3);
        cluster.Wait(3000);
        Assert.Equal(InUse, cluster.Ask(Add, "n4", "n3:1").Status);
        Assert.Equal(Done, Replace().Status);
        cluster.Wait(3000);
        Assert.Equal(
            ["n1@n1:1", "n2@n2:1", "n4@n3:1"], cluster.View.Roster!.Nodes.Select(n => $"{n.Node}@{n.Address}"));
    }

    [Fact]
    public void A_learner_without_space_is_not_promoted()
    {
        var cluster = new LinkedCores(3, waiting: 1);
        cluster[4].Core.DiskRoom(cluster[4].Now, "the disk is full");
        cluster.Ask(Add, "n4");
        cluster.Wait(1000);
        Assert.Equal(("n4", NodeStanding.Learner), (cluster.Learners, cluster[4].Core.Standing));
    }

    [Fact]
    public void A_repeated_request_is_done_and_of_two_concurrent_ones_the_second_is_refused()
    {
        var cluster = new LinkedCores(5);
        var (first, second) = (cluster.Request(Remove, "n4"), cluster.Request(Remove, "n5"));
        Assert.Equal(Pending, cluster.AskOnce(first).Status);
        Assert.Equal(Conflict, cluster.Ask(second).Status);
        Assert.Equal(Done, cluster.Ask(first).Status);
        Assert.Equal(Done, cluster.Ask(first).Status);
        Assert.Equal(("n1 n2 n3 n5", 1), (cluster.Members, cluster.View.Roster!.Version));
    }

    [Fact]
    public void A_late_copy_of_a_removal_does_not_remove_a_node_that_was_taken_back()
    {
        var cluster = new LinkedCores(3);
        var removal = cluster.Request(Remove, "n3");
        cluster.Ask(removal);
        cluster.Ask(Add, "n3");
        cluster.Wait(500);
        Assert.Equal(Conflict, cluster.Ask(removal).Status);
        Assert.Equal(("n1 n2 n3", NodeMode.Alive), (cluster.Members, cluster[3].Mode));
    }

    [Fact]
    public void A_removal_that_would_cost_the_quorum_is_refused_even_before_the_failure_is_noticed()
    {
        var cluster = new LinkedCores(3) { CutOff = { 3 } };
        var verdict = cluster.Ask(Remove, "n2");
        Assert.Equal(Unsafe, verdict.Status);
        Assert.EndsWith("first bring back or remove n3", verdict.Reason, StringComparison.Ordinal);
        Assert.Equal(Done, cluster.Ask(Remove, "n3").Status);
        Assert.Equal(Done, cluster.Ask(Remove, "n2").Status);
        Assert.Equal(new MembershipVerdict(Unsafe, "n1 is the only member"), cluster.Ask(Remove, "n1"));
    }

    [Fact]
    public void The_sequencer_hands_over_to_be_removed_and_then_says_so()
    {
        var cluster = new LinkedCores(3);
        Assert.Equal(Done, cluster.Ask(Remove, "n1").Status);
        cluster.Wait(3000);
        Assert.Equal(("n2 n3", NodeStanding.Removed), (cluster.Members, cluster[1].Core.Standing));
        Assert.Contains("was removed", cluster[1].Core.Reason(cluster[1].Now), StringComparison.Ordinal);
        cluster[1].Read(Ann, "k").Exactly(RefusesRead(Ann));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2000)]
    public void A_node_that_was_removed_while_it_was_away_learns_it_and_disturbs_nobody(int awayBefore)
    {
        var cluster = new LinkedCores(3) { CutOff = { 3 } };
        cluster.Wait(awayBefore);
        cluster.Ask(Remove, "n3");
        var epoch = cluster.View.Epoch;
        cluster.CutOff.Clear();
        cluster.Wait(4000);
        Assert.Equal((NodeStanding.Removed, epoch), (cluster[3].Core.Standing, cluster.View.Epoch));
    }

    [Theory]
    [InlineData(1, "n1", "n2")]
    [InlineData(3, "n1", "n2 n3 n4")]
    [InlineData(3, "n3", "n1 n2 n4")]
    public void A_learner_takes_the_place_of_a_member(int members, string old, string expected)
    {
        var cluster = new LinkedCores(members, waiting: 1);
        var request = cluster.Request(Replace, $"n{members + 1}") with { Replaces = old };
        Assert.Equal(Done, cluster.Ask(request).Status);
        cluster.Wait(1000);
        Assert.Equal(expected, cluster.Members);
        Assert.All(cluster.View.Roster!.Nodes, node => Assert.Null(node.Replaces));
        Assert.Equal(Done, cluster.Ask(request).Status);
    }

    [Fact]
    public void A_replacement_that_never_arrives_removes_nobody_and_can_be_cancelled()
    {
        var cluster = new LinkedCores(3);
        cluster.Ask(cluster.Request(Replace, "typo") with { Replaces = "n3" });
        cluster.Wait(3000);
        Assert.Equal(InUse, cluster.Ask(cluster.Request(Replace, "n4") with { Replaces = "n3" }).Status);
        Assert.Equal(Done, cluster.Ask(Remove, "typo").Status);
        Assert.Equal(("n1 n2 n3", "", 3), (cluster.Members, cluster.Learners, cluster.View.InSync.Length));
    }

    [Fact]
    public void A_late_cancellation_of_a_replacement_does_not_remove_the_new_member()
    {
        var cluster = new LinkedCores(3, waiting: 1) { CutOff = { 4 } };
        cluster.Ask(cluster.Request(Replace, "n4") with { Replaces = "n3" });
        var cancellation = cluster.Request(Remove, "n4");
        cluster.CutOff.Clear();
        cluster.Wait(500);
        Assert.Equal(Conflict, cluster.Ask(cancellation).Status);
        Assert.Equal("n1 n2 n4", cluster.Members);
    }

    [Fact]
    public void The_members_are_not_listed_while_a_previous_one_is_still_needed()
    {
        var cluster = new LinkedCores(3, change: LinkedCores.OfNode) { CutOff = { 3 } };
        cluster.Hold(packet => packet.Message is Canvass && cluster.View.IsJoint);
        cluster.AskOnce(cluster.Request(Remove, "n3"));
        cluster.Wait(500);
        Assert.True(cluster.View.IsJoint && cluster[1].Mode == NodeMode.Alive);
        Assert.Equal(Pending, cluster.AskOnce(cluster.Request(MembershipAction.List)).Status);
    }

    [Fact]
    public void A_member_that_lost_its_data_gets_the_view_from_any_node()
    {
        var cluster = new LinkedCores(3);
        cluster.Ask(Add, "n4");
        var wiped = CoreKit.Start(3, 3, [], _ => cluster[3].Core.Options with { Self = Member(3, incarnation: 1) });
        wiped.WaitFor(Sends<ViewWanted>);
        var relayed = cluster[2].Receive(wiped.Core.HeaderTo(Node(2)), new ViewWanted(E(0))).OfType<Effect.Send>();
        wiped.Receive(cluster[2].Core.HeaderTo(Node(3)), Assert.Single(relayed).Message);
        Assert.Equal(cluster.View.Roster, wiped.Core.View.Roster);
    }

    [Fact]
    public void The_new_members_of_a_joint_view_cannot_elect_without_the_old_ones()
    {
        // Only n1 and n4 accept the view in which n4 replaces n3, so n2 and n3 can still go on without it.
        var cluster = new LinkedCores(3, waiting: 1);
        cluster.Tamper = (header, message) =>
        {
            if (message is not InstallView { View.IsJoint: true }) return message;
            cluster.CutOff.UnionWith([2, 3]);
            return header.To == Node(4) ? message : null;
        };
        cluster.Ask(cluster.Request(Replace, "n4") with { Replaces = "n3" });
        cluster.Wait(1000);
        for (var i = 0; i < 500; i++, cluster.Wait(10))
            Assert.False(cluster[1].Core.IsSequencer || cluster[4].Core.IsSequencer);
        Assert.True(cluster[4].Core.View.IsJoint);
    }

    [Fact]
    public void A_member_that_missed_its_removal_does_not_keep_the_others_from_electing()
    {
        // n2 would be the first candidate. The sequencer fails before the view without n2 is active.
        var cluster = new LinkedCores(5);
        cluster.Tamper = (header, message) =>
        {
            if (message is AcceptedView) cluster.CutOff.Add(1);
            return message is InstallView && header.To == Node(2) ? null : message;
        };
        cluster.AskOnce(cluster.Request(Remove, "n2"));
        cluster.Wait(1500);
        Assert.Equal(("n1 n3 n4 n5", 3), (cluster.Members, cluster.Sequencer));
    }

    [Fact]
    public void A_node_in_service_gets_no_other_address()
    {
        var cluster = new LinkedCores(3);
        Assert.Equal(Unsafe, cluster.Ask(Update, "n3", "elsewhere:1").Status);
        cluster.CutOff.Add(3);
        cluster.Wait(2000);
        Assert.Equal(InUse, cluster.Ask(Update, "n3", "N2:1").Status);
        Assert.Equal(UnknownNode, cluster.Ask(Update, "n9", "elsewhere:1").Status);
        Assert.Equal(Done, cluster.Ask(Update, "n3", "elsewhere:1").Status);
        Assert.Equal("elsewhere:1", cluster.View.Roster!.Find(Node(3))!.Address);
    }

    [Fact]
    public void A_node_claims_the_address_that_was_reserved_without_a_name()
    {
        var cluster = new LinkedCores(3, waiting: 1);
        cluster.Ask(Add, "", "n4:1");
        Assert.Equal(Done, cluster.Ask(Add, "", "n4:1").Status);
        var reserved = Assert.Single(cluster.View.Learners);
        Assert.True(reserved.IsUnnamed);
        Assert.Equal(InUse, cluster.Ask(Add, "", "n2:1").Status);

        cluster.Ask(Add, "n4");
        cluster.Wait(500);
        Assert.Equal("n1 n2 n3 n4", cluster.Members);
        Assert.Equal(reserved.ReservedId, cluster.View.Roster!.Find(Node(4))!.ReservedId);
    }

    [Fact]
    public void A_cluster_has_at_most_nine_nodes_but_any_of_them_can_be_replaced()
    {
        var cluster = new LinkedCores(9, waiting: 1);
        Assert.Equal(Invalid, cluster.Ask(Add, "n10").Status);
        Assert.Equal(Done, cluster.Ask(cluster.Request(Replace, "n10") with { Replaces = "n9" }).Status);
    }

    [Fact]
    public void Limits_are_raised_on_all_nodes_and_learned_by_a_new_one_but_not_lowered()
    {
        var cluster = new LinkedCores(3, waiting: 1);
        var key = new string('k', 2000);
        Assert.Equal(ReadStatus.Invalid, StatusOfRead(cluster[2]));
        Assert.Equal(Done, cluster.Ask(cluster.Request(RaiseLimits) with { MaxKeyBytes = 2000 }).Status);
        cluster.Ask(Add, "n4");
        cluster.Wait(1000);
        Assert.All([cluster[2], cluster[4]], kit => Assert.Equal(ReadStatus.Done, StatusOfRead(kit)));
        Assert.Equal(2000, cluster[2].StartAgain().Core.Limits.Key);
        Assert.Equal(Invalid, cluster.Ask(cluster.Request(RaiseLimits) with { MaxKeyBytes = 1999 }).Status);
        Assert.Equal(Invalid, cluster.Ask(cluster.Request(RaiseLimits) with { MaxKeyBytes = 65537 }).Status);
        Assert.Equal(Invalid, cluster.Ask(cluster.Request(RaiseLimits) with { MaxValueBytes = 3 << 20 }).Status);

        ReadStatus StatusOfRead(CoreKit kit) => kit.Read(Ann, key).OfType<Effect.AnswerRead>().Single().Answer.Status;
    }

    [Fact]
    public void A_roster_survives_the_journal()
    {
        var roster = new Roster
        {
            Version = 3,
            BasedOn = E(7),
            Nodes = [new(Node(1), "a:1"), new(Node(4), "[::1]:2", Node(1), 99)],
            Previous = [Member(1), Member(2)],
            MaxKeyBytes = 10,
            MaxValueBytes = 20,
        };
        var bytes = FactCodec.Encode(new ViewAccepted(View1() with { Roster = roster }, [], U(0)));
        Assert.Equal(roster, ((ViewAccepted)FactCodec.Decode("V", bytes)).View.Roster);
    }
}
