using RecoverKV.Client.Spaces;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Specs.Spaces;

/// <summary>The sample of 0.4.0 is of a pool that was restored in place. It is replacing the space <c>a</c>, and
/// <c>b</c> uses more than its lowered quota.</summary>
public sealed class CatalogueFormatSpec
{
    [Fact]
    public void A_stored_catalogue_keeps_its_clusters_roles_replacements_and_overuse()
    {
        var (catalogue, cluster) = CatalogueFile.Read(
            Path.Combine(Repository.Root, "specs", "RecoverKV.Specs", "Spaces", "catalogue-0.4.0"));

        Assert.Equal((Id(1), Id(2)), (catalogue.Pool, cluster));
        Assert.Equal(
            [NodeRole.Member, NodeRole.Spare, NodeRole.Outside],
            catalogue.Nodes.Values.OrderBy(node => node.Name).Select(node => node.Role));
        var (a, b) = (catalogue.Spaces["a"], catalogue.Spaces["b"]);
        Assert.Equal((SpacePhase.Restoring, Id(3), Id(4)), (a.Phase, a.Replaces, catalogue.ById[a.Replaces].Cluster));
        Assert.Equal((16 * TestPool.MiB, 20 * TestPool.MiB), (b.Quota, b.Overuse));
    }

    // The space was replaced, and that was undone.
    [Fact]
    public void A_stored_catalogue_keeps_what_an_undo_needs()
    {
        var (catalogue, _) = CatalogueFile.Read(
            Path.Combine(Repository.Root, "specs", "RecoverKV.Specs", "Spaces", "catalogue-0.5.0"));

        var live = catalogue.Spaces["a"];
        var (source, undone) = (catalogue.ById[live.Source], catalogue.ById[live.Replaces]);
        Assert.Equal((true, false, source.Id), (catalogue.Decides(source), catalogue.Decides(undone), undone.Replaces));
        var kept = undone.Kept!;
        Assert.Equal((StoreState.Undone, TimeSpan.FromDays(1)), (kept.State, kept.Until - kept.Since));
        Assert.Equal((16 * TestPool.MiB, 500, 1), (kept.Space.Quota, kept.Space.RateLimit, kept.Figures!.Keys));
        Assert.True(live.Figures!.Revision > undone.Figures!.Revision);
    }

    // The node was killed after it had appended the founding and the opening of the last spaces.
    [Fact]
    public void A_stored_catalogue_keeps_its_appended_changes()
    {
        var (catalogue, _) = CatalogueFile.Read(
            Path.Combine(Repository.Root, "specs", "RecoverKV.Specs", "Spaces", "catalogue-0.7.0"));

        Assert.Equal(67, catalogue.Spaces.Values.Count(space => space.Phase == SpacePhase.Open));
    }

    // The space a was replaced, and is being replaced again. The name b is being used a second time.
    [Fact]
    public void A_stored_catalogue_keeps_whose_users_a_space_continues()
    {
        var (catalogue, _) = CatalogueFile.Read(
            Path.Combine(Repository.Root, "specs", "RecoverKV.Specs", "Spaces", "catalogue-0.8.0"));

        var (a, first) = (catalogue.Spaces["a"], catalogue.ById.Values.Single(space => space.Kept is not null));
        Assert.Equal((a.Replaces, true), (a.UsersOf, a.InheritsNoUsers));
        Assert.Equal(a.Replaces, catalogue.HeirOf(first).Id);
        Assert.True(catalogue.Spaces["b"] is { Phase: SpacePhase.Restoring, IsBeingFounded: true });
    }

    private static Guid Id(int digit) => new(new string((char)('0' + digit), 32));
}
