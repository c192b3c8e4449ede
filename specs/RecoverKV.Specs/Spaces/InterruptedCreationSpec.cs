using RecoverKV.Client;
using RecoverKV.Server.Spaces.Control;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Specs.Spaces;

/// <summary>The client and the controller both end while a space is being created.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class InterruptedCreationSpec
{
    [Theory]
    [InlineData(5, 1)]
    [InlineData(Catalogue.RepairGap + 5, 0)]
    public void A_record_from_before_a_repair_of_the_catalogue_never_leads_to_a_deletion(long version, int deleted)
    {
        var space = new SpaceRecord(Guid.NewGuid(), "a", SpacePhase.Founding, 0, []) { Version = 5 };
        var survey = new PoolSurvey(Catalogue.Empty.With(new CatalogueDelta(default, 0, version, [space])), []);

        Assert.Equal(
            deleted, new Creations(TimeProvider.System).DeleteAbandoned(survey, "a").Count(r => r.Kept is null));
    }

    [Fact]
    public async Task The_first_space_waits_for_a_node_that_misses_a_survey()
    {
        await using var pool = await TestPool.StartAsync(3);
        await pool["node3"].StopAsync();

        var creating = pool.CreateAsync("first");
        await Poll.UntilAsync(() => pool.Admin.ListPoolNodesAsync(), nodes => nodes[2].Problem is not null);
        await pool["node3"].StartAsync();

        Assert.True((await (await creating).PutAsync("k", "v")).Applied);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_call_to_the_first_node_may_overtake_the_catalogue(bool restores)
    {
        await using var pool = await TestPool.StartAsync(1);
        var (host, id) = (pool.Nodes[0].Server.Spaces.Host, Guid.NewGuid());
        NodeCall call =
            restores ? new NodeCall.Upload(id, 0, [1]) : new NodeCall.Prepare(id, 0, null, null, false, null);
        var setup = new PoolCommand.Choices(new SpaceOptions { QuotaBytes = 16 * TestPool.MiB });
        PoolCommand command = restores
            ? new PoolCommand.BeginRestore("a", setup) { SpaceId = id }
            : new PoolCommand.Create("a", setup) { SpaceId = id };

        var early = host.CallAsync(host.Settings.Self, call, TimeSpan.FromMinutes(1), default);
        await pool.Admin.SendAsync(command, default);

        Assert.Null((await early).Failure);
    }

    [Fact]
    public async Task The_command_can_be_repeated_and_otherwise_the_space_is_deleted()
    {
        await using var pool = await TestPool.StartAsync(1);
        var (node, options) = (pool.Nodes[0], new SpaceOptions { QuotaBytes = 16 * TestPool.MiB });
        var (starts, client) = (node.Server.Spaces.Host.Starts, await pool.ConnectAsync(null));
        await Task.WhenAll(starts.WaitAsync(), starts.WaitAsync());
        var creating = Task.WhenAll(client.CreateSpaceAsync("a", options), client.CreateSpaceAsync("b", options));
        await Poll.UntilAsync(() => pool.Admin.ListSpacesAsync(), spaces => spaces.Count == 2);
        var refusal = await Assert.ThrowsAsync<SpaceException>(() => pool.CreateAsync("a"));
        await client.DisposeAsync();
        await Assert.ThrowsAnyAsync<Exception>(() => creating);
        await node.KillAsync();
        await node.StartAsync();

        Assert.Equal(2, (await (await pool.CreateAsync("a")).PutAsync("k", "v")).Revision);
        Assert.Contains("still being created", refusal.Message);
        await Poll.UntilAsync(() => pool.Admin.ListSpacesAsync(), spaces => spaces is [{ Name: "a" }]);
    }
}
