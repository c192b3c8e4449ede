using RecoverKV.Client;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Specs.Spaces;

/// <summary>The node n1 keeps the stores a and b, and n2 runs the space live. Each has 10 MiB of data.</summary>
public sealed class EvictionSpec
{
    private const long MiB = 1024 * 1024, Plenty = 100_000 * MiB;

    [Theory]
    [InlineData(0, -50, "")]
    [InlineData(1, -50, "1")]
    [InlineData(60, -50, "100")]
    [InlineData(101, -50, "1 100")]
    [InlineData(120, 10, "100 30")]
    [InlineData(132, -50, "")]
    [InlineData(132, 10, "100")]
    public void Only_what_reaches_a_goal_gives_way(long forAll, long forOne, string evicted) =>
        Assert.Equal(evicted, string.Join(' ', Eviction.Choose<long>([1, 100, 30], size => size, [forAll, forOne])));

    [Theory]
    [InlineData(6, 20, null)]
    [InlineData(5, 20, "without erasing the data of a/")]
    [InlineData(6, 19, "from a working copy")]
    public void An_undo_is_refused_if_it_would_evict(int surplus, int volume, string? refusal)
    {
        var (survey, undo) = (Survey(surplus, volume), new PoolCommand.Undo("b"));

        if (refusal is null) Assert.Empty(Revival.Begin(survey, undo).Plan(survey, undo).Disk.Evicted);
        else Assert.Contains(refusal, Assert.Throws<SpaceException>(() => Revival.Begin(survey, undo)).Message);
    }

    [Theory]
    [InlineData(21, "")]
    [InlineData(20, "a")]
    [InlineData(5, "a b")]
    public void A_move_names_what_may_give_way_at_its_target(int surplus, string evicted) =>
        Assert.Equal(evicted, Evicted(surplus, new PoolCommand.Move("live", "n2")));

    [Fact]
    public void A_deletion_or_a_replacement_names_its_own_store_unless_the_released_claim_suffices()
    {
        var delete = new PoolCommand.Delete("live");
        var replace = new PoolCommand.BeginRestore("live", Replaces: true) { FileBytes = 20 * MiB };

        Assert.Equal(("", "live"), (Evicted(-10, delete), Evicted(-11, delete)));
        Assert.Equal(("", "live"), (Evicted(31, replace), Evicted(30, replace)));
        Assert.Equal("", Evicted(30, replace with { Erases = true }));
    }

    private static string Evicted(int surplus, PoolCommand command)
    {
        var forecast = Plans.Of(Survey(surplus, 100), command).Disk;
        return string.Join(' ', forecast.Evicted.Select(store => store.Name));
    }

    private static PoolSurvey Survey(int surplus, int volume)
    {
        var live = new SpaceRecord(Guid.NewGuid(), "live", SpacePhase.Open, 64 * MiB, ["n2"]);
        var replica =
            new ReplicaReport(live.Id) { Epoch = 1, UsedBytes = 10 * MiB, FileBytes = 10 * MiB, Leads = true };
        var (a, b, n1, n2) = (Kept("a", 1), Kept("b", 2), Node("n1"), Node("n2"));
        var report =
            new NodeReport(1, "", Plenty, 0, [], []) { Free = new(Plenty, Plenty, surplus * MiB, volume * MiB) };
        SurveyedNode[] nodes =
        [
            new(n1, true, report with { Orphans = [new(b, false, 15 * MiB), new(a, false, 15 * MiB)] }),
            new(n2, true, report with { Replicas = [replica with { ClaimedBytes = 10 * MiB }] }),
        ];
        var catalogue = Catalogue.Empty.With(Catalogue.Empty.Next(Guid.NewGuid(), [n1, n2, a, b, live]));
        return new PoolSurvey(catalogue, nodes) { KeepFor = TimeSpan.FromDays(1) };

        static NodeRecord Node(string name) => new(name, $"{name}:1", "");

        SpaceRecord Kept(string name, int day)
        {
            var space = new SpaceRecord(Guid.NewGuid(), name, SpacePhase.Open, 64 * MiB, ["n1"]);
            var since = DateTimeOffset.UnixEpoch.AddDays(day);
            var kept = new KeptStore(space, StoreState.Deleted, since, since.AddDays(1)) { Figures = replica.Figures };
            return space.Delete() with { Kept = kept };
        }
    }
}
