using Akka.Actor;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Specs.ActorApi;

namespace RecoverKV.Specs.Spaces;

/// <summary>The remote actor API serves each key space at a path of its own.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class SpaceActorsSpec : ActorApiKit
{
    [Fact]
    public async Task Any_node_serves_a_space_until_it_is_deleted_and_never_the_default_one_instead()
    {
        await using var pool = await TestPool.StartAsync(1, 1, "actors.enabled = on");
        var client = await pool.CreateAsync("a", replicas: 1);
        foreach (var node in pool.Nodes)
        {
            await AskAsync<Written>(StoreOf(pool, "a", node.Name), new Put("k", node.Name));
            Assert.Equal(node.Name, (await client.GetAsync("k")).Text);
        }

        await RefusedAsync(StoreOf(pool, "b"), new Put("k", "v"), FailureReason.Unavailable, "no key space b");
        await RefusedAsync(StoreOf(pool, "B"), new Put("k", "v"), FailureReason.Invalid, "not a valid name");
        await RefusedAsync(StoreOf(pool, ""), new Put("k", "v"), FailureReason.Invalid, "not a valid name");
        // A wildcard would reveal the names.
        await Assert.ThrowsAsync<ActorNotFoundException>(() => StoreOf(pool, "*").ResolveOne(TimeSpan.FromSeconds(1)));
        Assert.Null((await AskAsync<ValueRead>(StoreOf(pool, "default"), new Get("k"))).Text);
        await AskAsync<Written>(StoreOf(pool, "default", "node2"), new Put("k", "at the spare"));
        Assert.Equal("at the spare", (await pool.Admin.GetAsync("k")).Text);

        var (store, probe) = (await StoreOf(pool, "a").ResolveOne(Poll.Limit), CreateTestProbe());
        await probe.WatchAsync(store);
        await pool.Admin.DeleteSpaceAsync("a", "a");
        await probe.ExpectTerminatedAsync(store, Poll.Limit);
        await pool.CreateAsync("a", replicas: 1);
        Assert.Null((await AskAsync<ValueRead>(StoreOf(pool, "a"), new Get("k"))).Text);
    }

    [Fact]
    public async Task Its_user_has_the_rights_that_the_space_gives_it_also_after_a_move()
    {
        await using var pool = await TestPool.StartAsync(1, 1, "actors { enabled = on, user = ann }");
        var options = new SpaceOptions { QuotaBytes = 16 * TestPool.MiB, Replicas = 1 };
        await pool.Admin.CreateSpaceAsync("anns", options, new("ann", "password of ann"));
        await pool.Admin.CreateSpaceAsync("bobs", options, new("bob", "password of bob"));

        foreach (var node in pool.Nodes) await AskAsync<Written>(StoreOf(pool, "anns", node.Name), new Put("k", "v"));
        await pool.Admin.MoveSpaceAsync("anns", (await pool.NodesOfAsync("anns"))[0]);
        await pool.NodesOfAsync("anns");
        foreach (var node in pool.Nodes) await AskAsync<Written>(StoreOf(pool, "anns", node.Name), new Put("k", "w"));
        var refusal = await AskAsync<NotApplied>(StoreOf(pool, "bobs"), new Put("k", "v"));
        Assert.True(refusal.Reason is FailureReason.Unauthenticated or FailureReason.PermissionDenied, $"{refusal}");
    }

    private ActorSelection StoreOf(TestPool pool, string space, string node = "node1") => Sys.ActorSelection(
        pool[node].Server.ActorPath!.Replace("/store", $"/spaces/{space}", StringComparison.Ordinal));
}
