using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Bugs;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol.Scripts;

/// <summary>R13: a client lease lasts as long as its holder was told.</summary>
public sealed class ClientLeaseScriptsSpec
{
    private const long Id = 7;
    private const int Ttl = 4500;

    [Fact]
    [ScriptOf(InjectedBugs.LeaseTimesKept, InjectedBugs.RenewalNotLogged)]
    public void A_lease_that_is_renewed_just_before_a_fail_over_has_its_full_time()
    {
        var cluster = WithLease();
        cluster.Wait(Ttl - 500);
        var end = cluster.Time + Ttl;
        Assert.True(IsRenewed(cluster));

        cluster.FailOver();
        Assert.True(cluster.Time < end);
        cluster.Until(() => !HasLease(cluster, 2), within: 3 * Ttl);
        Script.Forbid("an early expiry", cluster.Time < end);
    }

    [Fact]
    [ScriptOf(InjectedBugs.EndingKeptAlive)]
    public void A_lease_whose_expiry_is_on_its_way_to_the_disk_is_not_renewed()
    {
        var cluster = WithLease();
        Assert.True(IsRenewed(cluster));
        cluster.DiskDelay = _ => 400;
        cluster.Until(() => Commands(cluster[1].Journal).Any(command => command is EndLeases), within: 2 * Ttl);
        Assert.DoesNotContain(Commands(cluster[1].OnDisk), command => command is EndLeases);

        var isRenewed = IsRenewed(cluster);
        cluster.Until(() => !HasLease(cluster, 1), within: Ttl / 2);
        Script.Forbid("an early expiry", isRenewed);
    }

    [Fact]
    public void A_lease_is_shown_until_its_expiry_is_committed()
    {
        var cluster = WithLease();
        Assert.True(IsRenewed(cluster));
        cluster.DiskDelay = _ => 400;
        cluster.Until(() => Commands(cluster[1].Journal).Any(command => command is EndLeases), within: 2 * Ttl);

        var response = cluster.Begin(1, LeaseQuestion.Show, Id);
        cluster.Until(() => response() is not null);
        Assert.True(HasLease(cluster, 1));
        var shown = Assert.Single(response()!.Leases);
        Assert.Equal((Ttl, 0), (shown.TimeToLive, shown.Left));
    }

    [Fact]
    [ScriptOf(InjectedBugs.EndOfAnotherLease)]
    public void The_expiry_of_a_lease_spares_the_next_one_with_its_id()
    {
        var cluster = WithLease();
        var core = cluster[1].Core;
        cluster.Until(() => core.TimeLeft(core.State.Leases.Find(Id)!) < Ms(100));
        cluster.DiskDelay = _ => 300;
        var grant = cluster.ResponseTo(cluster.Begin(new RevokeLease(Id), new GrantLease(Id, 100 * Ttl)));
        Assert.Equal(WriteStatus.Done, grant.Status);

        cluster.Put("k");
        Assert.True(Commands(cluster[1].OnDisk) is [GrantLease, RevokeLease, GrantLease, EndLeases]);
        Script.Forbid("an early expiry", !HasLease(cluster, 1));
    }

    [Fact]
    [ScriptOf(InjectedBugs.LeaseAnswerBeforeCommit)]
    public void A_lease_that_a_follower_knows_to_be_revoked_is_not_renewed()
    {
        var cluster = WithLease();
        Assert.True(IsRenewed(cluster));
        cluster.Hold(packet => packet.Message is HeartbeatAck or Appended _);
        cluster.Begin(new RevokeLease(Id));
        cluster.Until(() => Enumerable.Range(1, 3).All(node => Commands(cluster[node].OnDisk) is [.., RevokeLease]));

        // These cores embed their sequencers, so the script sends the commit that reaches n2 before the replica of n1.
        var commit = new Commit(cluster.View.Epoch, cluster[1].Core.Contiguous);
        cluster.Deliver(new LinkedCores.Packet(1, 2, cluster[1].Core.HeaderTo(Node(2)), commit));
        Assert.Equal((true, false), (HasLease(cluster, 1), HasLease(cluster, 2)));
        Script.Forbid("the renewal of a revoked lease", IsRenewed(cluster));
    }

    private static LinkedCores WithLease()
    {
        var cluster = new LinkedCores(3);
        cluster.Execute(new GrantLease(Id, Ttl));
        cluster.Until(() => cluster[1].Core.State.Leases.Clock.Reading > 0);
        return cluster;
    }

    private static bool HasLease(LinkedCores cluster, int node) => cluster[node].Core.State.Leases.Find(Id) is not null;

    private static bool IsRenewed(LinkedCores cluster)
    {
        var response = cluster.BeginKeepAlive(1, Id);
        cluster.Until(() => response() is not null);
        return response() is { Status: ReadStatus.Done, Leases: [{ TimeToLive: > 0 }] };
    }

    private static Command[] Commands(IEnumerable<Fact> journal) =>
    [
        .. journal.OfType<EntriesAppended>().SelectMany(fact => fact.Batch.Requests).Select(request => request.Command)
            .OfType<Command>().Where(command => command is GrantLease or RevokeLease or EndLeases),
    ];
}
