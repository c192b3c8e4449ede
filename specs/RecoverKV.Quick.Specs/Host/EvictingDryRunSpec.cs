using System.Text.Json.Nodes;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Spaces;
using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

/// <summary>The sequencer reports that a new replica on n2 may cost the kept data of the space "old".</summary>
public sealed class EvictingDryRunSpec
{
    [Theory]
    [InlineData("space set team --replicas 2")]
    [InlineData("member remove n3")]
    [InlineData("member replace n3 n4 host:1")]
    public async Task A_dry_run_that_places_replicas_names_the_kept_data_at_risk(string line)
    {
        await using var cluster = new FakeCluster(3);
        var old = new StoreInfo("old", Guid.NewGuid(), StoreState.Deleted, ["n2"]);
        var result = new PoolResult
        {
            Spaces = [new() { Name = "team", Replicas = [new() { Node = "n3" }] }],
            Risks = [new("team", 1, 0, HasQuorum: true)],
            Moves = [new("team", "n3", "n2")],
            Plan = new(null, null, null) { Evicted = [old] },
        };
        cluster.Intercept = (node, message, reply) =>
        {
            if (message is AccessRequest access) reply(new AccessReply(access.Id, ReadStatus.Done));
            if (message is MembershipRequest list) reply(new MembershipReply(list.Id, default, null, cluster.View()));
            if (message is PoolRequest pool) reply(result.To(pool));
            if (message is NodeStatusRequest)
                reply((NodeStatus)node.Answer(message)! with { Figures = new() { HasSpaces = true } });
            return message is AccessRequest or MembershipRequest or PoolRequest or NodeStatusRequest;
        };

        var text = await CommandRun.OfAsync(cluster, $"{line} --dry-run");
        var json = await CommandRun.OfAsync(cluster, $"{line} --dry-run --json");

        Assert.Contains($"  evicts   old/{old.Id}: ", text.Output);
        var evicted = Assert.Single(JsonNode.Parse(json.Output)!["evicts"]!.AsArray());
        Assert.Equal($"{old.Id}", $"{evicted!["store"]}");
    }
}
