using RecoverKV.Client;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Specs;

namespace RecoverKV.MultiNode.Specs.Applications;

/// <summary>The option <c>singleCluster</c>, in processes whose bootstrap needs only one contact point.</summary>
public sealed class SingleClusterSpec : MultiNodeSpec
{
    private const string Refused = "The claim is held by another Akka cluster";

    private static readonly KeyRange Claims = KeyRange.Prefix("akka/clusters/shop/");

    [Fact]
    [Trait(Tier.Name, Tier.Slow)]
    public async Task An_instance_founds_only_when_all_members_have_died_and_not_after_an_outage()
    {
        var store = await StartClusterAsync(1, tls: false);
        await using var client = await ConnectAsync(store.Endpoints[0]);
        using var first = Start(store.Endpoints[0]);
        await first.LineAsync("members 1");
        var before = (await client.RangeAsync(KeyRange.All)).Items;
        var (claim, instance) = (before[0], before[1]);

        // The claim and the registration outlast an outage that is longer than their leases, without a gap.
        await store.Nodes[0].CrashAsync();
        await Poll.UntilAsync(() => first.Has("Lost the registration of akka/clusters/"));
        await Poll.UntilAsync(() => first.Has("Lost the registration of akka/services/"));
        await store.StartAsync(store.Nodes[0]);
        var after = await Poll.UntilAsync(
            async () => (await client.RangeAsync(KeyRange.All)).Items,
            keys => keys.Count == 2 && keys[0].Lease != claim.Lease && keys[1].Lease != instance.Lease);
        Assert.Equal(before.Select(key => key.CreateRevision), after.Select(key => key.CreateRevision));

        // Without the claim, an instance that discovers no member would found a cluster.
        var other = await client.GrantLeaseAsync(TimeSpan.FromHours(1));
        await client.PutAsync(instance.Key, "hidden", new PutOptions { Lease = other.Id });
        using var second = Start(store.Endpoints[0]);
        await Poll.UntilAsync(() => second.Has(Refused));
        Assert.Empty(second.Lines("members"));

        first.Kill();
        await second.LineAsync("members 1");
        Assert.NotEqual(claim.Key, Assert.Single((await client.RangeAsync(Claims)).Items).Key);
    }

    [LinuxFact]
    [Trait(Tier.Name, Tier.Full)]
    public async Task A_cluster_that_was_frozen_until_another_took_its_claim_downs_itself()
    {
        var store = (await StartClusterAsync(1, tls: false)).Endpoints[0];
        using var first = Start(store);
        await first.LineAsync("members 1");
        await first.SignalAsync("STOP");

        using var second = Start(store);
        await second.LineAsync("members 1");
        await first.SignalAsync("CONT");

        await first.LineAsync("terminated");
        Assert.True(first.Has("This member downs itself"));
        Assert.Empty(second.Lines("terminated"));
    }

    private static Task<RecoverKvClient> ConnectAsync(string node) =>
        RecoverKvClient.ConnectAsync(node, new() { Deadline = Poll.Limit });

    private static Application Start(string contact) => new("member", contact, $"{Ports.Next(2)}", "127.0.0.1", "1");
}
