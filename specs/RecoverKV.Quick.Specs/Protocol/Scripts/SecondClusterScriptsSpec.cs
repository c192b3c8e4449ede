using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Protocol.Membership;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Bugs;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol.Scripts;

/// <summary>R12: n1 has started with an empty disk, and a cluster with a roster lists it.</summary>
public sealed class SecondClusterScriptsSpec
{
    private static readonly Guid Own = new("11111111-0000-0000-0000-000000000000");
    private static readonly Guid Other = new("22222222-0000-0000-0000-000000000000");
    private static readonly View Alone = View(1, 1, 1, [1], (1, 1)) with { Cluster = Own };
    private static readonly Canvass WithoutQuorum = new(E(9), E(0), E(8));

    [Fact]
    [ScriptOf(InjectedBugs.SecondClusterServes)]
    public void A_founder_with_keys_stops_when_it_meets_the_cluster_that_lists_it()
    {
        var kit = Start(Journal(Alone, Batch(1, 1, 2)));
        Pass(kit, 3000);
        Assert.Equal((true, U(2)), (kit.Core.IsSequencer, kit.Core.Applied));

        var effects = kit.Receive(FromOther(kit), Beat(8));
        Pass(kit, 3000);

        Script.Forbid("two clusters have a sequencer", kit.Core.IsSequencer);
        Assert.Contains(new Effect.GiveWay(Node(4), Other, IsEmpty: false), effects);
    }

    [Fact]
    [ScriptOf(InjectedBugs.ListedNodeFounds)]
    public void A_node_that_has_heard_of_its_cluster_founds_none()
    {
        var host = new Host { MayFound = false };
        var kit = Start([], host);
        Pass(kit, 300);
        Assert.Single(kit.Receive(FromOther(kit), WithoutQuorum).SentTo(4).OfType<CanvassReply>());

        host.MayFound = true;
        Pass(kit, 3000);

        Script.Forbid("a listed node has founded a cluster", kit.Core.View.Epoch > Epoch.Zero);
        Assert.Contains("is waiting for a node that has the data of its cluster", kit.Trouble);
    }

    [Fact]
    public void A_node_that_hears_of_no_cluster_founds_one_when_its_host_allows_it()
    {
        var host = new Host { MayFound = false };
        var kit = Start([], host);
        Pass(kit, 3000);
        Assert.Equal(Epoch.Zero, kit.Core.PromisedEpoch);

        host.MayFound = true;
        Pass(kit, 100);

        Assert.True(kit.Core.IsSequencer);
    }

    [Fact]
    public void Founders_give_way_to_a_minority_only_while_their_cluster_is_new()
    {
        var three = Journal(View1() with { Cluster = Own });
        Assert.Equal(new(Node(4), Other, IsEmpty: true), GivesWay(Start(three, of: 3), WithoutQuorum));

        var established = new Host { Age = SecondCluster.EstablishedAfter };
        Assert.Null(GivesWay(Start(three, established, of: 3), WithoutQuorum));
        Assert.NotNull(GivesWay(Start(three, established, of: 3), Beat(8)));
    }

    [Fact]
    public void A_cluster_that_was_restored_has_a_roster_or_lists_the_sender_stays()
    {
        Assert.Null(GivesWay(Start(Journal(Alone), new Host { Age = null }), Beat(8)));

        var roster = new Roster
        {
            Version = 1,
            BasedOn = Epoch.Zero,
            Nodes = [new(Node(1), "a:1")],
            MaxKeyBytes = 1024,
            MaxValueBytes = 1024,
        };
        Assert.Null(GivesWay(Start(Journal(Alone with { Roster = roster })), Beat(8)));

        var five = View(1, 1, 5, [1, 2, 3], (1, 1)) with { Cluster = Own };
        Assert.Null(GivesWay(Start(Journal(five), of: 5), Beat(8)));
    }

    [Fact]
    public void A_message_for_another_node_or_without_a_roster_stops_nobody()
    {
        var kit = Start(Journal(Alone));
        Header[] headers = [FromOther(kit) with { To = Node(2) }, FromOther(kit) with { Version = 2 }];

        Assert.Empty(headers.SelectMany(header => kit.Receive(header, Beat(8))).OfType<Effect.GiveWay>());
    }

    [Fact]
    public void A_node_that_has_given_way_stays_out_of_service_after_a_restart()
    {
        var kit = Start(Journal(Alone, Batch(1, 1, 2)), new Host { Superseded = "the reason" });
        Pass(kit, 3000);

        Assert.Equal((NodeMode.Zombie, false, "the reason"), (kit.Mode, kit.Core.IsSequencer, kit.Trouble));
        Assert.Null(GivesWay(kit, Beat(8)));
    }

    private static CoreKit Start(Fact[] journal, Host? host = null, int of = 1) => CoreKit.Start(
        1, of, journal, options => options with { NewCluster = Own },
        before: core => core.Founding = host ?? new Host());

    private static void Pass(CoreKit kit, int milliseconds)
    {
        for (var passed = 0; passed < milliseconds; passed += 10)
        {
            kit.Wait(10);
            kit.DiskCatchesUp();
        }
    }

    private static Header FromOther(CoreKit kit) => new(
        Member(4, 9), Node(1), Other, PeerIdentity.Fingerprint(kit.Core.Options.AgreedWithRoster),
        Header.MembershipVersion);

    private static Effect.GiveWay? GivesWay(CoreKit kit, PeerMessage message) =>
        kit.Receive(FromOther(kit), message).OfType<Effect.GiveWay>().SingleOrDefault();

    private sealed class Host : IFounding
    {
        public bool MayFound { get; set; } = true;

        public string? Superseded { get; init; }

        public TimeSpan? Age { get; init; } = TimeSpan.Zero;

        public TimeSpan? AgeOf(Guid cluster) => Age;
    }
}
